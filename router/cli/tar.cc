// SPDX-License-Identifier: Apache-2.0
#include "router/cli/tar.h"

#include <string_view>

#include "base/ensure.h"

namespace weft::cli {
namespace {

constexpr std::size_t kTarBlock = 512;

struct TarField {
  std::size_t at, size;
};
constexpr TarField kTarName{0, 100}, kTarMode{100, 8}, kTarUser{108, 8}, kTarGroup{116, 8},
    kTarSize{124, 12}, kTarTime{136, 12}, kTarSum{148, 8}, kTarType{156, 1}, kTarMagic{257, 8};

std::string tar_header(const std::string& path, std::size_t size, std::uint32_t unix_time) {
  ensure(path.size() < kTarName.size, "a path that is too long for tar");
  std::string header(kTarBlock, '\0');
  const auto text = [&header](TarField field, std::string_view value) {
    header.replace(field.at, value.size(), value);
  };
  const auto octal = [&text](TarField field, std::uint64_t value) {
    std::string digits(field.size, '\0');
    for (std::size_t at = field.size - 1; at > 0; --at, value /= 8)
      digits[at - 1] = static_cast<char>('0' + value % 8);
    text(field, digits);
  };
  text(kTarName, path);
  octal(kTarMode, 0600);
  octal(kTarUser, 0);
  octal(kTarGroup, 0);
  octal(kTarSize, size);
  octal(kTarTime, unix_time);
  text(kTarType, "0");
  text(kTarMagic, std::string("ustar") + '\0' + "00");
  text(kTarSum, std::string(kTarSum.size, ' '));
  std::uint64_t sum = 0;
  for (const char byte : header)
    sum += static_cast<unsigned char>(byte);
  octal(kTarSum, sum);
  return header;
}

}  // namespace

std::string tar_of(const std::map<std::string, std::string>& files, std::uint32_t unix_time) {
  std::string out;
  for (const auto& [path, content] : files) {
    out.append(tar_header(path, content.size(), unix_time)).append(content);
    out.append((kTarBlock - content.size() % kTarBlock) % kTarBlock, '\0');
  }
  return out.append(2 * kTarBlock, '\0');
}

}  // namespace weft::cli
