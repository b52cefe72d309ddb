// SPDX-License-Identifier: Apache-2.0
// Shell completion, generated from the same commands and options that are parsed, so that it cannot
// drift from them.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's
class App;
}

namespace weft::cli {

// The type name of an argument that is completed with the hosts of the mesh.
inline constexpr const char* kHostArgument = "HOST";

struct CompletionWord {
  std::string word;
  std::string help;  // one line
  bool takes_value = false;
  std::vector<std::string> values;  // allowed values; empty: any
};

struct CompletionNode {
  std::string path;  // commands so far: "", "status", "ipam check"
  std::vector<CompletionWord> words;
  std::vector<std::string> commands;  // subcommands, whose help texts are among the words
  bool takes_hosts = false;           // its arguments are hosts of the mesh
};

// Nodes of the root and of every command below it, except those that the help does not list. The
// root's options may stand anywhere, so each node has them.
std::vector<CompletionNode> completion_nodes(const CLI::App& root);

// The hosts in the JSON of /report, one a line: by nickname, or by name if a shell would need the
// nickname quoted. Other hosts choose their nicknames, and bash expands what it is offered.
std::string completion_hosts(const std::string& report);

// nullopt: no such shell; there are bash, zsh and fish.
std::optional<std::string> completion_script(const std::vector<CompletionNode>& nodes,
                                             std::string_view shell);

}  // namespace weft::cli
