// SPDX-License-Identifier: Apache-2.0
#include "router/cli/ping/name_verdict.h"

#include <algorithm>

#include "base/printable.h"
#include "base/text.h"
#include "router/cli/api.h"
#include "router/cli/lookup.h"

namespace weft::cli {

bool explain_by_hosts(const Context& context, const std::string& name, trace::Finding& finding) {
  const Lookup known = look_up_name(context, name);
  if (const Match* offline = known.only_offline()) {
    finding = {trace::Place::overlay, offline->host,
               known.text() + "; weave ping " + offline->host + " shows why"};
    return true;
  }
  if (known.matches.empty()) {
    finding.problem += known.offline_note();
  } else if (std::ranges::all_of(known.matches, &Match::is_host)) {
    finding.problem = "the source cannot resolve that name: " + known.text();
  }
  return false;
}

void blame_upstream(const Context& context, const std::string& name, const IpAddr& client,
                    const std::string& host, trace::Finding& finding) {
  const auto servers = Api(context).ask(
      {.target = "/dns-upstream?client=" + client.text(), .timeout = std::chrono::seconds(1)});
  if (!servers || trim(*servers).empty()) return;
  finding = {trace::Place::outside, host,
             "Weft's DNS server on " + host + " works, but its upstream server (" +
                 printable(trim(*servers)) + ") does not answer for " + name +
                 ", or fails; check that server, and the path to it from " + host};
}

}  // namespace weft::cli
