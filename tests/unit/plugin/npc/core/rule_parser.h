// SPDX-License-Identifier: Apache-2.0
// The rules of nftables that weft's policies are written in, as functions over packets.
#pragma once

#include <optional>

#include "tests/unit/plugin/npc/core/kernel_model.h"

namespace weft::npc::test {

std::vector<std::string> words_of(const std::string& text);
std::string key_of_address(const IpAddr& address);
std::string key_of_port(std::uint16_t port);

class RuleParser {
 public:
  explicit RuleParser(const std::string& text) : words_(words_of(text)) { rule_.text = text; }
  // nullopt: some word of it is unknown.
  std::optional<KernelModel::Rule> parse();

 private:
  // Whether the next words are these; if so, they are taken. "*" is any word, kept in taken_.
  bool next(const std::string& pattern);
  bool addresses(Family family);
  bool one_address(const std::string& field, bool source);
  bool icmp6();
  bool ports();
  bool metadata();
  bool statements();
  bool verdicts();
  void require(Family family);
  void require(KernelModel::Match match) { rule_.matches.push_back(std::move(match)); }

  std::vector<std::string> words_;
  std::size_t at_ = 0;
  std::vector<std::string> taken_;
  KernelModel::Rule rule_;
};

}  // namespace weft::npc::test
