// SPDX-License-Identifier: Apache-2.0
// An error result for the CNI runtime: a code of the specification, a sentence that people will
// grep for in the kubelet's journal, and advice on what to do.
#pragma once

#include <string>

#include "base/ensure.h"
#include "base/result.h"

namespace weft::cni {

// Codes up to 99 belong to the CNI specification ("Error", well-known codes), codes from 100 on to
// us. A delegate's own code is passed on unchanged, so a value without a name is legal.
enum class FaultCode : unsigned {
  incompatible_version = 1,
  unknown_container = 3,  // the runtime need not clean up
  bad_environment = 4,
  io_failure = 5,
  undecodable = 6,
  bad_config = 7,
  try_again = 11,
  not_available = 50,  // STATUS: no ADD can be served
  limited = 51,        // STATUS: and existing containers may be cut off, too
  plumbing = 100,      // the kernel refused a change to links, addresses or routes
  address = 101,       // the daemon refused an address
  delegate = 102,      // the IPAM plugin is missing or broke the protocol
  mismatch = 103,      // CHECK: the container is not connected as it should be
  conflict = 104,      // the name we need belongs to something that is not ours
};

struct Fault {
  FaultCode code = FaultCode::plumbing;
  std::string msg;
  std::string details;  // the cause, and what to do; may be empty

  friend bool operator==(const Fault&, const Fault&) = default;
};

// Boost calls this when the value of a failed Result is read. Every error type needs one.
[[noreturn]] inline void throw_exception_from_error(const Fault& fault,
                                                    const boost::source_location& where) {
  ensure_failed(fault.msg.c_str(), where.file_name(), static_cast<int>(where.line()));
}

}  // namespace weft::cni
