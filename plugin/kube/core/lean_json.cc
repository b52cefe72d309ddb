// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/lean_json.h"

#include <algorithm>
#include <optional>
#include <string>

#include "base/json/parse.h"

namespace weft::kube {

namespace {

// Cuts the unwanted members out of a text before the parser sees it: that would decode every
// token only to find where they end. Here only strings and brackets are looked at; whether the rest
// is JSON the parser decides.
class Cutter {
 public:
  Cutter(std::string_view text, const LeaveOut& out) : text_(text), out_(out) {}

  Result<std::string> cut() {
    while (at_ < text_.size()) {
      const char c = text_[at_++];
      if (c == '"') {
        on_string();
      } else if (c == '{' || c == '[') {
        if (closers_.size() == kDeepest && !cut_from_) deep_from_ = at_ - 1;
        closers_.push_back(c == '{' ? '}' : ']');
      } else if (c == '}' || c == ']') {
        if (closers_.empty() || closers_.back() != c) break;
        on_member_end();
        closers_.pop_back();
        on_closed();
        if (closers_.empty()) break;  // what may follow is for the parser to judge
      } else if (c == ',') {
        on_member_end();
      } else if (c == ':') {
        on_key();
      }
    }
    if (!closers_.empty()) return Error{Errc::bad_value, 0, "is not valid JSON"};
    return kept_.append(text_.substr(copied_));
  }

 private:
  static constexpr std::size_t kDeepest = kJsonDepthMax + 1;  // open brackets

  bool among_fields() const { return closers_.size() == out_.around + 2; }

  void on_string() {
    const std::size_t begin = at_;
    while (at_ < text_.size() && text_[at_] != '"')
      at_ += text_[at_] == '\\' ? 2U : 1U;
    string_ = text_.substr(begin, at_ - begin);
    ++at_;
  }

  void on_key() {
    if (closers_.size() == out_.around + 1) part_ = string_;
    if (among_fields() && !cut_from_ && unwanted(string_)) cut_from_ = at_;
  }

  void on_member_end() {
    if (!cut_from_ || !among_fields()) return;
    kept_.append(text_.substr(copied_, *cut_from_ - copied_)).append("null");
    copied_ = at_ - 1;
    cut_from_.reset();
  }

  void on_closed() {
    if (!deep_from_ || closers_.size() != kDeepest) return;
    kept_.append(text_.substr(copied_, *deep_from_ - copied_)).append(R"("nested too deeply")");
    copied_ = at_;
    deep_from_.reset();
  }

  bool unwanted(std::string_view name) const {
    return std::ranges::any_of(out_.fields, [&](std::string_view field) {
      return field.size() == part_.size() + 1 + name.size() && field.starts_with(part_) &&
             field[part_.size()] == '.' && field.ends_with(name);
    });
  }

  std::string_view text_;
  const LeaveOut& out_;
  std::size_t at_ = 0;
  std::string closers_;                   // of the open objects and arrays, from the outermost
  std::string_view string_;               // the last one, as it is written
  std::string_view part_;                 // of the API object: "metadata", "spec", …
  std::optional<std::size_t> cut_from_;   // where the unwanted value that we are in begins
  std::optional<std::size_t> deep_from_;  // likewise of one that is nested too deeply
  std::string kept_;                      // of the text before copied_
  std::size_t copied_ = 0;
};

}  // namespace

Result<Json> parse_lean(std::string_view text, std::size_t size_max, const LeaveOut& out) {
  if (text.size() > size_max) return Error{Errc::too_large, 0, "is too long"};
  const auto kept = Cutter(text, out).cut();
  if (!kept) return kept.error();
  return parse_json_object(*kept);  // the Cutter has limited its depth
}

}  // namespace weft::kube
