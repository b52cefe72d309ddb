// SPDX-License-Identifier: Apache-2.0
// The one way to fail: Result<T, E> holds a T or an error, and ignoring it is a compiler warning.
// E is an Error by default, which never allocates, so a peer's bad bytes cost nothing. It is a
// Failure where people read the message.
#pragma once

#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <boost/system/result.hpp>

namespace weft {

enum class Errc {
  truncated,    // the input ended too early
  trailing,     // bytes are left over after a complete value
  bad_value,    // a field has an invalid value
  too_large,    // a limit is exceeded
  unsupported,  // valid, but we do not support it
  refused,      // understood and declined
  not_found,
  conflict,  // contradicts what is already there
  system,    // a system call failed; sys_errno says how
};

std::string_view to_string(Errc code);

// `what` must have static storage (a literal): errors are passed around by value, never freed.
struct Error {
  Errc code = Errc::bad_value;
  int sys_errno = 0;
  std::string_view what;

  friend bool operator==(const Error&, const Error&) = default;
};

std::string to_string(const Error& error);

[[noreturn]] void throw_exception_from_error(const Error& error,
                                             const boost::source_location& where);

// An error with a message that is composed at run time: what failed, why, and what to do.
struct Failure {
  std::string text;
  unsigned status = 0;  // of the HTTP reply that caused it; 0: there was none
  Error cause{};        // for callers that decide by it

  // "subject: cause (hint)"; subject and hint may be empty.
  static Failure of(const Error& cause, const std::string& subject, const std::string& hint = "");
};

[[noreturn]] void throw_exception_from_error(const Failure& failure,
                                             const boost::source_location& where);

template <class T = void, class E = Error>
class [[nodiscard]] Result : public boost::system::result<T, E> {
 public:
  using boost::system::result<T, E>::result;
  Result() = default;
  // Boost 1.81 refuses a value from which E could be constructed, as a Failure can from a string.
  // By value: for clang 14, A&& would hide the inherited constructors.
  template <class A, std::enable_if_t<std::is_convertible_v<A, T> &&
                                          !std::is_convertible_v<A, boost::system::result<T, E>> &&
                                          !std::is_convertible_v<A, E>,
                                      bool> = true>
  // NOLINTNEXTLINE(google-explicit-constructor)
  Result(A value) : boost::system::result<T, E>(boost::system::in_place_value, std::move(value)) {}
};

}  // namespace weft
