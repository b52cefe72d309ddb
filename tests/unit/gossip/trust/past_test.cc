// SPDX-License-Identifier: Apache-2.0
// Which secrets a host knows its mesh to have had, and what others can make it believe.
#include "gossip/trust/past.h"

#include <doctest/doctest.h>

#include "tests/unit/gossip/trust/hosts.h"

namespace past_test {

using namespace weft;
using namespace weft::trust;
using namespace weft::trust::testing;

namespace {

Members host(std::string_view password, StoredTrust stored = {}) {
  return Members({.name = name_of(1),
                  .host = &dialler(),
                  .given = {crypto::Password(password)},
                  .stored = std::move(stored)});
}

StoredTrust kept(Members& members) {
  StoredTrust stored;
  for (Change& change : members.take_changes()) {
    if (auto* document = std::get_if<StoreDocument>(&change))
      stored.document = std::move(*document);
  }
  return stored;
}

Traces numbered(unsigned first, unsigned count) {
  Traces out;
  for (unsigned i = first; i < first + count; ++i)
    out.all.push_back({static_cast<Byte>(i), static_cast<Byte>(i >> 8), Byte{1}});
  return out;
}

}  // namespace

TEST_CASE("trace: the worked example; another mesh's is another one") {
  const auto trace = trace_of(digest("s3cr3t"), admin().public_key());
  REQUIRE(trace);
  CHECK(to_hex(*trace) == "2d3ef4f7dc930e9525568d6e863a6e92869ef92426b2cf7a1783a69eec64d093");
  CHECK(trace != trace_of(digest("s3cr3t"), dialler().public_key()));
}

TEST_CASE("past: who came after a change knows the mesh by a password of before") {
  Members old = host("s0");
  REQUIRE(old.offer(document(1, {"s1", "s0"})));
  CHECK(old.traces().all.empty());  // who is given the document sees them
  REQUIRE(old.offer(document(2, {"s1"})));
  const Traces traces = old.traces();
  CHECK(traces.all.size() == 1);

  Members late = host("s1");
  REQUIRE(late.offer(document(2, {"s1"})));
  CHECK(late.offer(traces));
  CHECK_FALSE(late.offer(traces));
  const StoredTrust stored = kept(late);
  CHECK(host("s0", stored).document().number == 2);
  CHECK(host("the way out", stored).document().number == 0);
  // It passes on what it was told, and what it has lived through itself.
  REQUIRE(late.offer(document(3, {"s2"})));
  CHECK(late.traces().all.size() == 2);
  CHECK_FALSE(old.offer(Traces{}));
}

TEST_CASE("past: an older weaver that went on with the state file takes nothing away") {
  Members late = host("s1");
  REQUIRE(late.offer(document(2, {"s1"})));
  REQUIRE(late.offer(document(3, {"s2"})));
  CHECK(late.traces().all.size() == 1);
  StoredTrust stored = kept(late);
  stored.document->earlier = {digest("s3")};  // it knows of no traces, and leaves them as they were
  for (const char* known : {"s1", "s2", "s3"})
    CHECK(host(known, stored).document().number == 3);
}

TEST_CASE("past: traces without end cost a host neither memory nor what it knows itself") {
  Members one = host("s0");
  CHECK_FALSE(one.offer(numbered(0, 3)));  // no document, no mesh to speak of
  REQUIRE(one.offer(document(1, {"s1"})));
  for (unsigned first = 0; first < 1000; first += 200)
    one.offer(numbered(first, 200));
  CHECK(one.traces().all.size() == Past::kToldMax + 1);
  REQUIRE(one.offer(document(2, {"s2"})));
  CHECK(one.traces().all.size() == Past::kToldMax + 2);
  const StoredTrust stored = kept(one);
  for (const char* known : {"s0", "s1", "s2"})
    CHECK(host(known, stored).document().number == 2);
}

TEST_CASE("past: after a hundred changes the first secret is still known") {
  Past past;
  for (unsigned i = 0; i < 150; ++i)
    past.add(digest(std::to_string(i)));
  CHECK(past.secrets().size() == Past::kSecretsMax);
  CHECK(past.has_seen(digest("0")));
  CHECK_FALSE(past.has_seen(digest("1")));
  CHECK(past.has_seen(digest("149")));
}

TEST_CASE("past: texts of earlier secrets: those in the files and those of this run") {
  Members one = host("s0");
  CHECK(one.remembers_all());
  REQUIRE(one.offer(document(1, {"s1", "s0"})));
  CHECK(one.retired().empty());
  REQUIRE(one.offer(document(2, {"s2"})));
  CHECK(one.retired().size() == 2);
  CHECK(one.remembers_all());
  const Members again = host("s0", kept(one));
  REQUIRE(again.retired().size() == 1);
  CHECK(as_text(again.retired().front().reveal()) == "s0");
  CHECK_FALSE(again.remembers_all());
}

TEST_CASE("traces: the message comes back as it was, and longer ones are refused") {
  const Bytes bytes = write_message(numbered(0, 200));
  CHECK(bytes.size() == 2 + 200 * 32);
  const auto read = parse_message(bytes);
  REQUIRE(read);
  CHECK(write_message(*read) == bytes);
  CHECK_FALSE(parse_message(ByteView(bytes).first(bytes.size() - 1)));
  CHECK_FALSE(parse_message(write_message(numbered(0, 201))));
}

}  // namespace past_test
