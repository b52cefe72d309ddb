// SPDX-License-Identifier: Apache-2.0
// What the machines and the client of the Kubernetes API agree on. The client knows host, TLS and
// token; it decides nothing and repeats nothing.
//
// A machine that speaks HTTP has these inputs. The last argument of each is the list for its
// effects:
//
//   on_response(now, id, response, out)              the whole answer to a plain request
//   on_stream_open(now, id, head, out)               a stream's status and headers are here;
//                                                    whatever the status, its body follows
//   on_stream_bytes(now, id, bytes, out)             a part of the body, cut anywhere
//   on_stream_end(now, id, why, out)                 the body ended as HTTP says it should, or not
//   on_failure(now, id, error, out)                  no answer, or only a part of one
//   on_deadline(now, out), next_deadline()           the driver arms one timer
//
// For each Send there is exactly one on_response, on_stream_end or on_failure, unless a Cancel came
// first; after a Cancel there is none. A machine ignores ids that it does not wait for, so a driver
// may hand every answer to every machine.
#pragma once

#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/http/http.h"
#include "base/result.h"
#include "base/time_point.h"

namespace weft::kube {

inline constexpr unsigned kOk = 200;
inline constexpr unsigned kNotFound = 404;
inline constexpr unsigned kConflict = 409;
inline constexpr unsigned kInvalid = 422;
inline constexpr unsigned kUnavailable = 503;

struct RequestId {
  std::uint64_t value = 0;  // 0: none
  explicit operator bool() const { return value != 0; }
  friend constexpr auto operator<=>(RequestId, RequestId) = default;
};

// Numbers requests; all machines that share a client share one.
class RequestIds {
 public:
  RequestId next() { return {++last_}; }

 private:
  std::uint64_t last_ = 0;
};

// Time limit of a plain answer. An API server gives up on its own requests after 60 s; a healthy
// one needs less than a tenth of that for ours.
inline constexpr std::chrono::milliseconds kRequestTimeout{15'000};
// A machine gives up by itself this long after the client should have, in case the client's answer
// is lost.
inline constexpr std::chrono::seconds kAnswerGrace{5};
// Longest body of a plain answer that a client accepts: room for the largest object. A
// longer one is on_failure with Errc::too_large, after which lists ask for smaller pages.
inline constexpr std::size_t kResponseBodyMax = std::size_t{24} * 1024 * 1024;
// The longest Retry-After that is heeded: after that time asking again is always worth it.
inline constexpr std::chrono::seconds kRetryAfterMax{300};

// Fills in what all requests to an API server have in common: the limits, and that text is JSON,
// unless `headers` say otherwise. The timeout is for the whole answer; for a stream, for silence
// before the headers and between parts of the body. The client then closes the connection and calls
// on_failure, or on_stream_end.
HttpCall api_request(HttpCall call, Duration timeout = kRequestTimeout);

// The header Retry-After, if it is a number of seconds.
std::optional<std::chrono::seconds> retry_after_of(const HttpResponse& response);

// Why a stream's body ended.
enum class StreamEnd : std::uint8_t {
  complete,   // last chunk, or the announced length
  cut_short,  // the connection closed in the middle of the body
  silent,     // no data for as long as the request allows, so it was closed
};

struct Send {
  RequestId id;
  HttpCall request;     // of api_request()
  bool stream = false;  // the body is passed on as it arrives
};
// The machine does not need the answer any more; closes the stream.
struct Cancel {
  RequestId id;
};

}  // namespace weft::kube
