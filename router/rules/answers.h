// SPDX-License-Identifier: Apache-2.0
// Answers to `weave policy test` and `weave policy show NAME` for access rules.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "router/rules/verdict.h"

namespace weft::rules {

struct Question {
  std::string from, to;  // NAME, NAME@HOST, *@HOST, @HOST or an address
  std::string port;      // "tcp/80", "icmp"
};

struct Answer {
  bool allowed = false;  // for all containers that the question means, in both families
  std::size_t line = 0;  // that allows the first of them; 0: none
  std::string reason;
};

// Parses Question::port.
Result<Ports, Failure> one_port(const std::string& text);

// A name that no container has now stands for one that will, on some other host.
Result<Answer, Failure> test_connection(const RuleSet& rules, const Directory& directory,
                                        const Question& question);

struct Rights {
  std::vector<std::string> addresses;
  std::vector<const Rule*> incoming, outgoing;  // of `rules`
};
Result<Rights, Failure> rights_of(const RuleSet& rules, const Directory& directory,
                                  std::string_view who);

}  // namespace weft::rules
