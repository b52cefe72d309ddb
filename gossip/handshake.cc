// SPDX-License-Identifier: Apache-2.0
#include "gossip/handshake.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/ensure.h"
#include "crypto/hash.h"
#include "crypto/kdf.h"

namespace weft::gossip {
namespace {

constexpr std::string_view kPrologue = "weft link 3";
constexpr std::string_view kChannel = "weft admission 1";
constexpr std::string_view kAnswerLabel = "weft answer";
constexpr std::string_view kProofLabel = "weft proof";
constexpr std::string_view kFramesLabel = "weft frames 1";

Bytes prologue(ByteView headers) {
  Bytes text = to_bytes(as_bytes(kPrologue));
  append(text, headers);
  return text;
}

AdmissionTag admission_tag(const crypto::Secret<64>& key, std::string_view label) {
  const auto whole = crypto::hmac_sha256(key.reveal(), as_bytes(label));
  AdmissionTag tag;
  std::copy_n(whole.reveal().begin(), tag.size(), tag.begin());
  return tag;
}

crypto::NoiseXx::Role noise_role(bool outbound) {
  return outbound ? crypto::NoiseXx::Role::initiator : crypto::NoiseXx::Role::responder;
}

}  // namespace

void append_frame(Bytes& out, ByteView message) {
  Writer(out).u32(static_cast<std::uint32_t>(message.size())).bytes(message);
}

Handshake::Handshake(Options options, Bytes& out)
    : options_(std::move(options)),
      awaited_(options_.outbound ? Awaited::second : Awaited::first),
      noise_(noise_role(options_.outbound), prologue(options_.headers), options_.host->x25519(),
             std::move(options_.ephemeral)) {
  ensure(!options_.secrets.empty(), "a handshake proves a secret");
  if (options_.secrets.size() > kOfferedSecretsMax) {
    options_.secrets.erase(options_.secrets.begin() + kOfferedSecretsMax, options_.secrets.end());
  }
  if (options_.outbound) append_frame(out, *noise_.write({}));
}

void Handshake::on_frame(ByteView frame, Bytes& out) {
  switch (awaited_) {
    case Awaited::first:
      return on_first(frame, out);
    case Awaited::second:
      return on_second(frame, out);
    case Awaited::third:
      return on_third(frame);
    case Awaited::share:
    case Awaited::answer:
    case Awaited::proof:
      break;
    case Awaited::permission:
      return fail("the peer sent data before our handshake reply");
    case Awaited::nothing:
      return;
  }
  auto message = box_->open(frame);
  if (!message) return fail("cannot decrypt the handshake: corrupted or forged");
  if (awaited_ == Awaited::share) return on_share(*message);
  if (awaited_ == Awaited::answer) return on_answer(*message, out);
  return on_proof(*message);
}

void Handshake::on_first(ByteView frame, Bytes& out) {
  auto payload = noise_.read(frame);
  if (!payload || !payload->empty()) return fail("unreadable handshake: not a key");
  auto reply = noise_.write(options_.host->public_key().bytes);
  if (!reply) return fail("unusable handshake: " + to_string(reply.error()));
  append_frame(out, *reply);
  awaited_ = Awaited::third;
}

void Handshake::on_second(ByteView frame, Bytes& out) {
  if (!meet(frame)) return;
  auto reply = noise_.write(options_.host->public_key().bytes);
  if (!reply) return fail("unusable handshake: " + to_string(reply.error()));
  append_frame(out, *reply);
  box_.emplace(noise_.key(), options_.outbound);
  begin_runs();
  if (options_.retired && runs_.size() < kOfferedSecretsMax) {
    const std::size_t room = kOfferedSecretsMax - runs_.size();
    for (const auto& secret : options_.retired(peer_, room)) {
      if (found_.tried == room) break;
      begin_run(secret);
      ++found_.tried;
    }
  }
  Share share;
  for (const auto& run : runs_)
    share.points.push_back(run.point());
  send_sealed(write(share), out);
  awaited_ = Awaited::answer;
}

void Handshake::on_third(ByteView frame) {
  if (!meet(frame)) return;
  box_.emplace(noise_.key(), options_.outbound);
  awaited_ = Awaited::share;
}

bool Handshake::meet(ByteView frame) {
  auto payload = noise_.read(frame);
  if (!payload || payload->size() != crypto::HostKey::kSize) {
    fail("cannot decrypt the handshake: it was modified in transit");
    return false;
  }
  std::ranges::copy(*payload, peer_.bytes.begin());
  auto converted = peer_.to_x25519();
  if (converted && *converted == noise_.peer()) return true;
  fail("the peer presents a host key that is not its own");
  return false;
}

void Handshake::on_share(ByteView message) {
  auto share = parse_share(message);
  if (!share) return fail("unreadable share of a secret: " + to_string(share.error()));
  share_ = std::move(*share);
  awaited_ = Awaited::permission;
}

void Handshake::answer(Bytes& out) {
  ensure(asked(), "nobody waits for an answer");
  begin_runs();
  Answer answer;
  for (const auto& run : runs_)
    answer.points.push_back(run.point());
  for (const auto& point : share_.points) {
    for (const auto& run : runs_) {
      auto key = run.finish(crypto::Cpace::Role::responder, point);
      if (!key) return fail("unusable share of a secret: " + to_string(key.error()));
      answer.tags.push_back(admission_tag(*key, kAnswerLabel));
      keys_.push_back(std::move(*key));
    }
  }
  send_sealed(write(answer), out);
  awaited_ = Awaited::proof;
}

// Picks the newest of our secrets that the acceptor has, too.
void Handshake::on_answer(ByteView message, Bytes& out) {
  auto answer = parse_answer(message, runs_.size());
  if (!answer) return fail("unreadable answer to our secrets: " + to_string(answer.error()));
  for (std::size_t i = 0; i < runs_.size(); ++i) {
    for (std::size_t j = 0; j < answer->points.size(); ++j) {
      auto key = runs_[i].finish(crypto::Cpace::Role::initiator, answer->points[j]);
      if (!key) return fail("unusable answer to our secrets: " + to_string(key.error()));
      const auto& theirs = answer->tags[i * answer->points.size() + j];
      if (!crypto::equal_tags(admission_tag(*key, kAnswerLabel), theirs)) continue;
      if (i >= options_.secrets.size()) {
        found_.earlier = true;
        continue;
      }
      const Proof proof{.dialler = i, .acceptor = j, .tag = admission_tag(*key, kProofLabel)};
      send_sealed(write(std::optional(proof)), out);
      return agree(i);
    }
  }
  send_sealed(write(std::optional<Proof>()), out);
  go_on_without_secret();
}

void Handshake::on_proof(ByteView message) {
  auto proof = parse_proof(message);
  if (!proof) return fail("unreadable proof of a secret: " + to_string(proof.error()));
  if (!*proof) return go_on_without_secret();
  const auto& [dialler, acceptor, tag] = **proof;
  const bool known = dialler < share_.points.size() && acceptor < runs_.size();
  if (!known || !crypto::equal_tags(
                    admission_tag(keys_[dialler * runs_.size() + acceptor], kProofLabel), tag)) {
    return fail("a forged proof of a secret");
  }
  agree(acceptor);
}

void Handshake::begin_runs() {
  for (const auto& secret : options_.secrets)
    begin_run(secret);
}

void Handshake::begin_run(const crypto::Password& secret) {
  runs_.push_back(crypto::Cpace::begin(
      {.secret = secret.reveal(), .channel = as_bytes(kChannel), .session_id = noise_.hash()},
      *options_.rng));
}

// A host that was away while the secret changed is known by its key.
void Handshake::go_on_without_secret() {
  if (!knows_peer()) {
    unproved_ = found_;
    unproved_->peer = peer_;
    return fail(kNoCommonSecret);
  }
  agree(std::nullopt);
}

// Derives the session key (HKDF, RFC 5869) from the key of the Noise handshake and the password.
void Handshake::agree(std::optional<std::size_t> secret) {
  crypto::Secret<64> input;
  std::ranges::copy(noise_.key().reveal(), input.fill().begin());
  if (secret) {
    const auto digest = crypto::sha256(options_.secrets[*secret].reveal());
    std::ranges::copy(digest.reveal(), input.fill().begin() + 32);
  }
  crypto::Secret<32> key;
  crypto::hkdf_sha256(input.reveal(), noise_.hash(), as_bytes(kFramesLabel), key.fill());
  agreed_ = Agreed{.key = crypto::SessionKey(std::move(key)), .peer = peer_, .secret = secret};
  awaited_ = Awaited::nothing;
}

void Handshake::fail(std::string why) {
  error_ = std::move(why);
  awaited_ = Awaited::nothing;
}

void Handshake::send_sealed(ByteView message, Bytes& out) {
  append_frame(out, box_->seal(message));
}

}  // namespace weft::gossip
