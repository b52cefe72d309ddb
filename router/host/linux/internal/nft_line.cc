// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/internal/nft_line.h"

#include <algorithm>

#include "base/text.h"

namespace weft::linux_net {
namespace {

constexpr std::string_view kBlanks = " \t";
constexpr std::string_view kMarks = "{}();,";
constexpr std::string_view kWordEnds = " \t{}();,\"";
constexpr std::size_t kShownMax = 40;  // of a word, in a refusal

bool is_control(char c) {
  return (c >= 0 && c < ' ' && c != '\t') || c == 0x7f;
}

}  // namespace

NftLine::NftLine(std::string_view text) {
  if (std::any_of(text.begin(), text.end(), is_control)) refuse("a control character");
  while (refusal_.empty()) {
    text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
    if (text.empty()) return;
    const bool quoted = text.front() == '"';
    const bool mark = kMarks.contains(text.front());
    if (quoted) text.remove_prefix(1);
    const std::size_t end = quoted ? text.find('"') : text.find_first_of(kWordEnds);
    if (quoted && end == std::string_view::npos) {
      refuse("quotes without their end");
      return;
    }
    const std::size_t size = mark ? 1 : std::min(end, text.size());
    words_.push_back({.text = text.substr(0, size), .quoted = quoted});
    text.remove_prefix(size + (quoted ? 1 : 0));
  }
}

std::string_view NftLine::peek() const {
  return at_end() || words_[at_].quoted ? std::string_view() : words_[at_].text;
}

std::string_view NftLine::word() {
  if (!at_end()) return words_[at_++].text;
  refuse("something is missing at the end");
  return {};
}

std::uint64_t NftLine::number(std::uint64_t max) {
  const std::string_view text = word();
  const auto value = parse_u64(text);
  if (value && *value <= max) return *value;
  refuse("not a fitting number", text);
  return 0;
}

bool NftLine::accept(std::string_view words) {
  std::size_t at = at_;
  while (!words.empty()) {
    const std::string_view first = words.substr(0, words.find(' '));
    if (at == words_.size() || words_[at].quoted || words_[at].text != first) return false;
    ++at;
    words.remove_prefix(std::min(words.size(), first.size() + 1));
  }
  at_ = at;
  return true;
}

void NftLine::expect(std::string_view words) {
  if (accept(words)) return;
  refuse("no \"" + std::string(words) + "\" before", at_end() ? "the end" : words_[at_].text);
}

bool NftLine::inside(std::string_view closing) {
  if (accept(closing)) return false;
  if (at_end()) refuse("something is missing at the end");
  return !at_end();
}

void NftLine::refuse(std::string_view why, std::string_view word) {
  if (refusal_.empty()) {
    refusal_ = why;
    if (!word.empty()) refusal_ += ": " + std::string(word.substr(0, kShownMax));
  }
  at_ = words_.size();
}

}  // namespace weft::linux_net
