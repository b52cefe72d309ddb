// SPDX-License-Identifier: Apache-2.0
// The names' gossip as Weave writes it, in both directions; and the questions that dig has put to
// Weave's DNS server, put to ours.
#include <algorithm>
#include <map>
#include <optional>
#include <sstream>

#include "base/text.h"
#include "router/dns/core/domain_name.h"
#include "router/dns/core/table_wire.h"
#include "router/dns/core/zone.h"
#include "tests/golden/golden.h"

namespace names_golden_test {

using namespace weft;
using namespace weft::dns;

namespace {

const PeerName kRecorded = PeerName::from_u48(134140418588673);

Entry entry_of(const nlohmann::json& e) {
  golden::require_known(e, {"ContainerID", "Origin", "Addr", "Hostname", "Version", "Tombstone"});
  return {.container = e["ContainerID"],
          .origin = PeerName::from_u48(e["Origin"].get<std::uint64_t>()),
          .address = *Ipv4Addr::parse(e["Addr"].get<std::string>()),
          .name = e["Hostname"],
          .version = e["Version"],
          .tombstone = e["Tombstone"]};
}

// One question of the recording: what dig was asked, and what it printed.
struct Recorded {
  std::string question;
  std::string status;
  std::string flags;
  std::vector<std::string> data;  // of the answer's records
};

// Nothing if there are no recordings.
std::optional<std::vector<Recorded>> recorded_questions() {
  const auto text = golden::read("http-api/09-dns-queries.txt");
  if (!text) return std::nullopt;
  std::istringstream in(*text);
  std::vector<Recorded> out;
  for (std::string line; std::getline(in, line);) {
    if (line.starts_with("### ")) out.push_back({.question = line.substr(4)});
    const auto after = [&](std::string_view mark, std::string_view end) {
      const std::size_t from = line.find(mark) + mark.size();
      return line.substr(from, line.find(end, from) - from);
    };
    if (line.contains("status: ")) out.back().status = after("status: ", ",");
    if (line.starts_with(";; flags: ")) out.back().flags = after(";; flags: ", ";");
    if (line.empty() || line.starts_with(";") || line.starts_with("###")) continue;
    out.back().data.push_back(line.substr(line.find_last_of("\t ") + 1));
  }
  for (Recorded& one : out)
    std::sort(one.data.begin(), one.data.end());
  return out;
}

Question question_of(const std::string& asked) {
  const std::map<std::string, std::uint16_t> types{
      {"A", 1}, {"AAAA", 28}, {"MX", 15}, {"ANY", 255}, {"SOA", 6}};
  const auto words = split(asked, ' ');
  if (words[0] != "-x") {
    return {.name = lower_case(with_dot(words[0])),
            .type = types.at(std::string(words[1])),
            .of_class = kClassIn,
            .section = {}};
  }
  std::string name = "in-addr.arpa.";
  for (std::string_view octet : split(words[1], '.'))
    name = std::string(octet) + "." + name;
  return {.name = name, .type = kTypePtr, .of_class = kClassIn, .section = {}};
}

// What ours answers differently, and why.
std::string ours_differs(const std::string& question) {
  if (question == "-x 10.32.9.9") return "NXDOMAIN";  // an address of the range is asked nowhere
  if (question == "weave.local SOA")
    return "NOERROR";  // the domain exists, though it has no address
  return "";
}

std::string text_of(Rcode rcode) {
  return rcode == Rcode::ok ? "NOERROR" : rcode == Rcode::no_such_name ? "NXDOMAIN" : "other";
}

}  // namespace

TEST_CASE("golden: names: gossip is read and written as Weave does it") {
  const auto file = golden::load("nameserver_gossip.json");
  if (!file) return;
  golden::require_known(*file, {"cases", "note"});
  for (const auto& c : (*file)["cases"]) {
    golden::require_known(c, {"decoded_case_insensitive_order", "gob", "timestamp", "what"});
    CAPTURE(c["what"]);
    const auto message = parse_table(golden::hex(c["gob"]));
    REQUIRE(message.has_value());
    CHECK(message->sent == c["timestamp"].get<std::int64_t>());
    std::vector<Entry> expected;
    for (const auto& entry : c["decoded_case_insensitive_order"])
      expected.push_back(entry_of(entry));
    Table table(PeerName::from_u48(9));
    table.merge(message->sent, message->entries, [](PeerName) { return true; });
    CHECK(table.entries() == expected);
    CHECK(to_hex(write_table({.sent = message->sent, .entries = expected})) ==
          c["gob"].get<std::string>());
  }
}

TEST_CASE("golden: names: questions get the answers that Weave gave") {
  Table table(kRecorded);
  for (const auto& [container, number, name] :
       {std::tuple("c3", 3U, "db"), {"c2", 2U, "web"}, {"c3", 3U, "web"}}) {
    const Ipv4Addr address{0x0a200000 + number};
    REQUIRE(table.add(container, address, std::string(name) + ".weave.local.").has_value());
  }
  SeededRng rng(1);
  const Zone zone({.domain = "weave.local.", .ttl = 1, .range = Cidr::parse("10.32.0.0/12")},
                  table.living(), rng);
  const auto all = recorded_questions();
  if (!all) return;
  CHECK(all->size() == 13);
  for (const Recorded& one : *all) {
    CAPTURE(one.question);
    const auto records = zone.answer(question_of(one.question));
    if (!records) {
      CHECK(one.status == "SERVFAIL");  // there was no upstream server
      continue;
    }
    const std::string differs = ours_differs(one.question);
    CHECK(text_of(records->rcode) == (differs.empty() ? one.status : differs));
    std::vector<std::string> data;
    for (const IpAddr& address : records->addresses)
      data.push_back(address.text());
    if (!records->pointer.empty()) data.push_back(records->pointer);
    std::sort(data.begin(), data.end());
    CHECK(data == one.data);
    if (one.flags.contains("aa")) CHECK(records->authoritative);
  }
}

}  // namespace names_golden_test
