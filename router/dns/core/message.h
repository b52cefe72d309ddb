// SPDX-License-Identifier: Apache-2.0
// DNS messages (RFC 1035) as far as a server with few kinds of records needs them: it reads a
// header, one question and the extension EDNS (RFC 6891), and writes A, PTR and SOA records.
// Answers of other servers are passed on unread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ip_addr.h"
#include "base/result.h"

namespace weft::dns {

inline constexpr std::size_t kMessageMax = 65'535;
inline constexpr std::size_t kHeaderSize = 12;
// Records that a query may bring along: EDNS and a signature are two.
inline constexpr unsigned kRecordsMax = 16;
// Without EDNS a client takes no more over UDP. With it, only local clients get datagrams that may
// be cut into fragments (RFC 9715).
inline constexpr std::size_t kPlainUdpMax = 512;
inline constexpr std::size_t kUdpMax = 1232;
inline constexpr std::size_t kLocalUdpMax = 65'507;

// Numbers of the types that we know; a query may have any other.
inline constexpr std::uint16_t kTypeA = 1, kTypeSoa = 6, kTypePtr = 12, kTypeAaaa = 28,
                               kTypeOpt = 41;
inline constexpr std::uint16_t kClassIn = 1;

enum class Rcode : std::uint16_t {
  ok = 0,
  malformed = 1,
  server_failure = 2,
  no_such_name = 3,
  not_implemented = 4,
  refused = 5,
  bad_version = 16,  // of EDNS
};

struct Question {
  std::uint16_t id = 0;
  std::uint16_t flags = 0;
  std::string name;  // in lower case, with a dot at the end; a dot inside a label is "\."
  std::uint16_t type = 0;
  std::uint16_t of_class = 0;
  ByteView section;  // the question as it was asked
  struct Edns {
    std::uint16_t size = 0;  // of the datagrams that the client takes
    std::uint8_t version = 0;
    bool dnssec_ok = false;
  };
  std::optional<Edns> edns;
};

// Errors: truncated, refused: no answer is due, for it is no request; unsupported: another opcode;
// bad_value: malformed. `message` outlives the result.
Result<Question> parse_question(ByteView message);

struct Records {
  Rcode rcode = Rcode::ok;
  bool authoritative = true;
  std::vector<IpAddr> addresses;  // A or AAAA, all of one family
  std::string pointer;            // PTR; empty: none
  std::string zone;               // whose SOA record tells for how long "no" holds; empty: none
  std::uint32_t ttl = 0;
};

// Appends the answer, with as many addresses as fit `size_max`; that some are missing is marked.
void write_answer(const Question& question, const Records& records, std::size_t size_max,
                  Bytes& out);
// Appends an answer to a query that could not be read, or that nobody has answered; the message
// has a whole header.
void write_refusal(ByteView message, Rcode rcode, Bytes& out);

// Whether `answer` replies to `question`: it has its id, and asks the same.
bool answers(ByteView question, ByteView answer);
Rcode rcode_of(ByteView answer);

}  // namespace weft::dns
