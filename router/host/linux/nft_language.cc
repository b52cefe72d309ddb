// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/nft_language.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <optional>

#include <arpa/inet.h>  // must precede the kernel's headers
#include <linux/netfilter.h>

#include "router/host/linux/internal/nft_command.h"
#include "router/host/linux/internal/nft_rule.h"
#include "router/host/linux/internal/nft_sets.h"

namespace weft::linux_net {
namespace {

using std::string_view;

// `devices = { a, b }`
std::vector<string_view> read_hook_devices(NftLine& line) {
  std::vector<string_view> out;
  line.expect("devices = {");
  do {
    out.push_back(line.word());
  } while (line.accept(","));
  line.expect("}");
  return out;
}

// `{ type filter hook forward priority -10; policy drop; }`, or nothing.
void write_chain(const NftCommand& command) {
  constexpr std::array<string_view, 5> kHooks{"prerouting", "input", "forward", "output",
                                              "postrouting"};
  NftLine& line = command.line;
  NftAttributes out;
  out.text(NFTA_CHAIN_TABLE, command.table).text(NFTA_CHAIN_NAME, command.name);
  if (line.accept("{ type")) {
    const string_view type = line.word();
    line.expect("hook");
    const string_view name = line.word();
    const bool is_ingress = command.family == NFPROTO_NETDEV && name == "ingress";
    const auto devices = is_ingress ? read_hook_devices(line) : std::vector<string_view>();
    const auto* hook = is_ingress ? kHooks.begin() + NF_NETDEV_INGRESS
                                  : std::find(kHooks.begin(), kHooks.end(), name);
    if (hook == kHooks.end()) return line.refuse("an unknown hook", name);
    line.expect("priority");
    const string_view text = line.word();
    std::int32_t priority = 0;
    const auto [end, wrong] = std::from_chars(text.data(), text.data() + text.size(), priority);
    const bool whole = wrong == std::errc() && end == text.data() + text.size();
    if (!whole) return line.refuse("no priority", text);
    line.expect("; policy");
    const bool drops = line.accept("drop");
    if (!drops) line.expect("accept");
    line.expect("; }");
    out.nest(NFTA_CHAIN_HOOK, [&] {
      out.u32(NFTA_HOOK_HOOKNUM, static_cast<std::uint32_t>(hook - kHooks.begin()))
          .u32(NFTA_HOOK_PRIORITY, static_cast<std::uint32_t>(priority));
      if (!is_ingress) return;
      out.nest(NFTA_HOOK_DEVS, [&] {
        for (const string_view device : devices)
          out.text(NFTA_DEVICE_NAME, device);
      });
    });
    out.u32(NFTA_CHAIN_POLICY, drops ? NF_DROP : NF_ACCEPT).text(NFTA_CHAIN_TYPE, type);
  }
  command.out.add(command.type, command.flags, command.family, out);
}

// As nft does, with flags: so a table that somebody has put to sleep (the flag dormant) wakes up.
void write_table(const NftCommand& command) {
  NftAttributes out;
  const std::uint32_t flags = command.line.accept("{ flags owner ; }") ? NFT_TABLE_F_OWNER : 0;
  out.text(NFTA_TABLE_NAME, command.table).u32(NFTA_TABLE_FLAGS, flags);
  command.out.add(command.type, command.flags, command.family, out);
}

struct Form {
  string_view verb, object;
  int type;                                    // of the message
  int flags;                                   // of it
  int table;                                   // the attribute for the table's name
  int name;                                    // for the object's; 0: it is the table
  void (*write)(const NftCommand&) = nullptr;  // for more than the names
};
constexpr int kNew = NLM_F_CREATE;
constexpr std::array<Form, 17> kForms{{
    {"add", "table", NFT_MSG_NEWTABLE, kNew, 0, 0, write_table},
    {"delete", "table", NFT_MSG_DELTABLE, 0, NFTA_TABLE_NAME, 0},
    // Rules go; chains and sets stay.
    {"flush", "table", NFT_MSG_DELRULE, 0, NFTA_RULE_TABLE, 0},
    {"add", "chain", NFT_MSG_NEWCHAIN, kNew, 0, 0, write_chain},
    {"delete", "chain", NFT_MSG_DELCHAIN, 0, NFTA_CHAIN_TABLE, NFTA_CHAIN_NAME},
    {"flush", "chain", NFT_MSG_DELRULE, 0, NFTA_RULE_TABLE, NFTA_RULE_CHAIN},
    {"add", "rule", NFT_MSG_NEWRULE, kNew | NLM_F_APPEND, 0, 0, write_nft_rule},
    {"insert", "rule", NFT_MSG_NEWRULE, kNew, 0, 0, write_nft_rule},
    {"delete", "rule", NFT_MSG_DELRULE, 0, 0, 0, write_nft_rule_deletion},
    {"add", "set", NFT_MSG_NEWSET, kNew, 0, 0, write_nft_set},
    {"delete", "set", NFT_MSG_DELSET, 0, NFTA_SET_TABLE, NFTA_SET_NAME},
    {"flush", "set", NFT_MSG_DELSETELEM, 0, NFTA_SET_ELEM_LIST_TABLE, NFTA_SET_ELEM_LIST_SET},
    {"add", "map", NFT_MSG_NEWSET, kNew, 0, 0, write_nft_set},
    {"delete", "map", NFT_MSG_DELSET, 0, NFTA_SET_TABLE, NFTA_SET_NAME},
    {"flush", "map", NFT_MSG_DELSETELEM, 0, NFTA_SET_ELEM_LIST_TABLE, NFTA_SET_ELEM_LIST_SET},
    {"add", "element", NFT_MSG_NEWSETELEM, kNew, 0, 0, write_nft_elements},
    {"delete", "element", NFT_MSG_DELSETELEM, 0, 0, 0, write_nft_elements},
}};

std::optional<std::uint8_t> family_number(string_view name) {
  constexpr std::array<std::pair<string_view, std::uint8_t>, 5> kFamilies{
      {{"ip", NFPROTO_IPV4},
       {"ip6", NFPROTO_IPV6},
       {"inet", NFPROTO_INET},
       {"bridge", NFPROTO_BRIDGE},
       {"netdev", NFPROTO_NETDEV}}};
  for (const auto& [known, number] : kFamilies)
    if (known == name) return number;
  return std::nullopt;
}

void write_names(const Form& form, const NftCommand& command) {
  NftAttributes out;
  out.text(form.table, command.table);
  if (form.name != 0) out.text(form.name, command.name);
  command.out.add(command.type, command.flags, command.family, out);
}

void compile_line(NftLine& line, NftMessages& out) {
  const string_view verb = line.word(), object = line.word();
  const auto* form = std::find_if(kForms.begin(), kForms.end(), [&](const Form& known) {
    return known.verb == verb && known.object == object;
  });
  if (form == kForms.end()) return line.refuse("an unknown command", verb);
  const string_view family = line.word();
  const auto number = family_number(family);
  if (!number) return line.refuse("an unknown family", family);
  const string_view table = line.word();
  const NftCommand command{.type = form->type,
                           .flags = form->flags,
                           .family = *number,
                           .table = table,
                           .name = object == "table" ? string_view() : line.word(),
                           .line = line,
                           .out = out};
  if (!line.refusal().empty()) return;
  if (form->write != nullptr) {
    form->write(command);
  } else {
    write_names(*form, command);
  }
  if (!line.at_end()) line.refuse("unexpected", line.word());
}

}  // namespace

Result<NftScript, Failure> compile_nft(string_view text, std::uint32_t first) {
  NftMessages out(first);
  std::vector<std::uint32_t> line_of{0};
  for (std::uint32_t number = 1; !text.empty(); ++number) {
    const string_view command = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), command.size() + 1));
    NftLine line(command);
    if (line.at_end() && line.refusal().empty()) continue;
    if (line.refusal().empty()) compile_line(line, out);
    if (out.too_long()) line.refuse("too long for nftables");
    if (!line.refusal().empty()) {
      return Failure{.text = "line " + std::to_string(number) + ": " + line.refusal(),
                     .cause = {Errc::bad_value, EINVAL, "not a command for nftables that we know"}};
    }
    line_of.resize(out.next() - first, number);
  }
  return NftScript{.batch = out.finish(), .line_of = std::move(line_of)};
}

}  // namespace weft::linux_net
