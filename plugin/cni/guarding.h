// SPDX-License-Identifier: Apache-2.0
// Anti-spoofing rules, kept in step with the recorded attachments. A container may use each of its
// addresses on each of its interfaces, since that is how Linux answers when several are in one
// subnet.
#pragma once

#include "plugin/cni/verbs.h"

namespace weft::cni {

// Sets the rules of all recorded interfaces of this call's container, and of `own`, whose record is
// missing if the state directory cannot be written.
Result<void, Fault> guard_container(const Call& call, const AttachmentRecord* own = nullptr);
// Removes the rules for this host's end.
Result<void, Fault> leave_unguarded(const std::string& host_link);
// Removes the rules of an interface that is gone. A kernel without support for such rules is a
// success: it has none.
Result<void, Fault> drop_guard(const std::string& host_link);
// CHECK: verifies that the rules exist, and allow these addresses and no others.
Result<void, Fault> check_guard(const Call& call, const AttachmentRecord& record, MacAddr mac);

}  // namespace weft::cni
