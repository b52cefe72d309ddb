// SPDX-License-Identifier: Apache-2.0
// Replays a fuzz corpus without libFuzzer: each file, and the same damaged copies of it in every
// run.
#include <cstdint>
#include <cstdio>
#include <span>
#include <string>
#include <vector>

#include "base/os/file.h"
#include "base/rng.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

namespace {

constexpr std::size_t kFileBytesMax = 1UL << 20;
constexpr int kDamagedCopies = 40;

void run(const std::string& input) {
  // An allocation of the exact size lets ASan see a read past its end.
  const std::vector<std::uint8_t> bytes(input.begin(), input.end());
  LLVMFuzzerTestOneInput(bytes.data(), bytes.size());
}

std::string damaged(std::string input, weft::Rng& rng) {
  const std::size_t position = rng.below(input.size());
  if (rng.below(4) == 0) return input.substr(0, position);
  input[position] = static_cast<char>(rng.next());
  return input;
}

}  // namespace

int main(int argc, char** argv) {
  for (const char* path : std::span(argv + 1, argv + argc)) {
    std::fprintf(stderr, "replaying %s\n", path);
    const auto input = weft::os::read_file(path, kFileBytesMax);
    if (!input) {
      std::fprintf(stderr, "error: cannot read %s\n", path);
      return 1;
    }
    run(*input);
    weft::SeededRng rng(input->size());
    for (int i = 0; i < kDamagedCopies && !input->empty(); ++i)
      run(damaged(*input, rng));
  }
  return 0;
}
