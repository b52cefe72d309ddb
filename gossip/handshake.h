// SPDX-License-Identifier: Apache-2.0
// The authenticated key exchange of a version 3 link, after the headers: a Noise XX handshake in
// which both hosts show their keys, then CPace for a password ("secret" here) that both accept. The
// session key is derived from both. Nothing in it lets anybody test guesses offline.
// docs/wire/link.md.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "crypto/host_key.h"
#include "crypto/noise_xx.h"
#include "crypto/stream_box.h"
#include "gossip/admission_wire.h"

namespace weft::gossip {

// The error at both ends when they have no secret in common, and one does not know the other's key.
inline constexpr const char* kNoCommonSecret =
    "no secret in common: the password differs from ours";
inline constexpr const char* kKeylessRefused =
    "peers without a host key are not admitted: it has no password, or runs Weave or an older "
    "Weft, which need: weave secret join-policy weave";
inline constexpr const char* kRevoked = "this host was revoked";

// Secrets that counted before, to be tried on a peer that has none which counts: those for the peer
// with this key, or for one that shows none. At most `room` of them are used.
using RetiredSecrets = std::function<std::vector<crypto::Password>(
    const std::optional<crypto::HostKey>& peer, std::size_t room)>;

// A peer that has no secret that counts.
struct Unproved {
  std::optional<crypto::HostKey> peer{};
  std::size_t tried = 0;  // secrets that counted before
  bool earlier = false;   // it has one of them
};

// States, each named after what it waits for; failed() can follow any of them:
//   dialler:   second ─▶ answer ─▶ agreed
//   acceptor:  first ─▶ third ─▶ share ─▶ permission, by answer() ─▶ proof ─▶ agreed
class Handshake {
 public:
  struct Options {
    bool outbound = false;
    Bytes headers;                              // of both ends, the dialler's first
    std::vector<crypto::Password> secrets;      // accepted, newest first; at least one
    const crypto::HostKeyPair* host = nullptr;  // outlives the handshake
    crypto::KeyPair ephemeral;                  // fresh for it
    Rng* rng = nullptr;                         // outlives it, too
    // Whether the owner of this key may go on without a secret in common; none: nobody may.
    std::function<bool(const crypto::HostKey&)> recognises{};
    // Of the dialler, whom alone the answer tells what the peer has. It admits nothing by them, and
    // says the same whether the peer has one or not: else strangers learnt which secrets were real.
    RetiredSecrets retired{};
  };
  struct Agreed {
    crypto::SessionKey key;  // for all that follows
    crypto::HostKey peer;
    std::optional<std::size_t> secret;  // index of the common one among ours
  };

  // Appends the dialler's first frame to `out`; later calls append their answers.
  Handshake(Options options, Bytes& out);

  // Takes the content of one frame from the peer.
  void on_frame(ByteView frame, Bytes& out);
  // Whether the peer has sent its share and waits for answer(). Each answer lets it test a guess
  // for each secret it named, so the caller bounds how many strangers get one.
  bool asked() const { return awaited_ == Awaited::permission; }
  void answer(Bytes& out);
  // Whether the host key that the peer has proved would admit it without a secret.
  bool knows_peer() const { return options_.recognises && options_.recognises(peer_); }

  const std::optional<Agreed>& agreed() const { return agreed_; }
  // Of a handshake that failed for want of a common secret.
  const std::optional<Unproved>& unproved() const { return unproved_; }
  bool failed() const { return !error_.empty(); }
  const std::string& error() const { return error_; }

 private:
  enum class Awaited : std::uint8_t {
    first,
    second,
    third,
    share,
    permission,
    answer,
    proof,
    nothing
  };

  void on_first(ByteView frame, Bytes& out);
  void on_second(ByteView frame, Bytes& out);
  void on_third(ByteView frame);
  void on_share(ByteView message);
  void on_answer(ByteView message, Bytes& out);
  void on_proof(ByteView message);
  // Reads the peer's key from its last handshake message; false: it failed.
  bool meet(ByteView frame);
  void begin_runs();
  void begin_run(const crypto::Password& secret);
  void agree(std::optional<std::size_t> secret);
  void go_on_without_secret();
  void fail(std::string why);
  void send_sealed(ByteView message, Bytes& out);

  Options options_;
  Awaited awaited_;
  std::string error_;
  crypto::NoiseXx noise_;
  crypto::HostKey peer_;
  std::optional<crypto::StreamBox> box_;  // seals the proofs
  std::vector<crypto::Cpace> runs_;       // one for each secret of ours
  Share share_;                           // the acceptor's copy
  std::vector<crypto::Secret<64>> keys_;  // for each point of the share, the key with each of our
                                          // secrets
  std::optional<Agreed> agreed_;
  Unproved found_;  // of the peer's secrets, so far
  std::optional<Unproved> unproved_;
};

// length 4 | message: the framing of everything on a link but headers and version 2's keys.
void append_frame(Bytes& out, ByteView message);

}  // namespace weft::gossip
