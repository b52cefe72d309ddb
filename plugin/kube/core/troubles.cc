// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/troubles.h"

#include <algorithm>

#include "base/text.h"

namespace weft::kube {

namespace {

// Removes numbers, so that a sentence with a counter stays the same as it counts.
std::string without_numbers(const std::string& sentence) {
  std::vector<std::string> words;
  for (std::string_view word : split(sentence, ' '))
    words.emplace_back(parse_u64(word) ? "#" : word);
  return join(words, " ");
}

// "direct peer 10.0.0.9 is not connected: dial 10.0.0.9:6783: connection refused"
bool is_about(const std::string& sentence, const std::set<IpAddr>& addresses) {
  const auto names_ipv6 = [&](const IpAddr& address) {
    return !address.is_ipv4() && sentence.find("[" + address.text() + "]") != std::string::npos;
  };
  if (std::ranges::any_of(addresses, names_ipv6)) return true;
  constexpr std::string_view kOfAddress = "0123456789.";
  for (std::size_t at = 0; (at = sentence.find_first_of(kOfAddress, at)) != std::string::npos;) {
    const std::size_t end = std::min(sentence.find_first_not_of(kOfAddress, at), sentence.size());
    const auto address = IpAddr::parse(std::string_view(sentence).substr(at, end - at));
    if (address && addresses.contains(*address)) return true;
    at = end;
  }
  return false;
}

}  // namespace

std::vector<std::string> Troubles::on_report(TimePoint now,
                                             const std::vector<std::string>& sentences,
                                             const std::set<IpAddr>& starting) {
  std::erase_if(told_at_, [&](TimePoint at) { return now >= at + kTroublesPeriod; });
  std::map<std::string, Standing> before;
  standing_.swap(before);
  std::vector<std::string> out;
  for (const std::string& sentence : sentences) {
    if (sentence.starts_with(kOwnPrefix) || is_about(sentence, starting)) continue;
    const std::string key = without_numbers(sentence);
    const auto known = before.find(key);
    Standing& standing =
        standing_.emplace(key, known == before.end() ? Standing{.since = now} : known->second)
            .first->second;
    const bool due = !standing.told && now >= standing.since + kTroublePatience;
    if (!due || told_at_.size() >= kTroublesTold) continue;
    standing.told = true;
    told_at_.push_back(now);
    out.push_back(sentence);
  }
  return out;
}

}  // namespace weft::kube
