// SPDX-License-Identifier: Apache-2.0
// Takes a simulated mesh through some phases, and prints each one's cost per host as a line of
// JSON. It exits with status 1 if the mesh misses a goal. `scripts/bench scale` runs it.
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <map>
#include <set>
#include <string_view>

#include "base/text.h"
#include "tests/sim/metered_mesh.h"

namespace {

using namespace weft;
using namespace weft::sim;
using namespace std::chrono_literals;

constexpr Duration kPatience = 300s;
constexpr std::size_t kHostsMin = 20;

std::uint64_t signature_checks = 0;

struct Outcome {
  double events = 1;  // what the costs are divided by
  Duration took{};    // until its goal; zero if it has none
};

[[noreturn]] void miss(const std::string& goal) {
  std::fprintf(stderr, "%s\n", goal.c_str());
  std::_Exit(1);
}

Duration await(MeteredMesh& mesh, const char* goal, const std::function<bool()>& is_reached) {
  const TimePoint since = mesh.world().now();
  while (!is_reached()) {
    if (mesh.world().now() > since + kPatience) miss(std::string("not in time: ") + goal);
    mesh.world().run_for(500ms);
  }
  return mesh.world().now() - since;
}

// Returns the time until the routes are complete. Hosts go on choosing their links after that.
Duration await_routes(MeteredMesh& mesh) {
  const Duration took =
      await(mesh, "every host has a route to every other", [&] { return mesh.all_have_routes(); });
  await(mesh, "all hosts know the same topology", [&] { return mesh.world().converged(); });
  return took;
}

void check_addresses(MeteredMesh& mesh) {
  await(mesh, "all hosts have the same ring", [&] { return mesh.rings_agree(); });
  if (mesh.duplicate_addresses() != 0) miss("two containers have the same address");
}

// Includes the minute in which the hosts close the connections that they do not need.
Outcome start(MeteredMesh& mesh) {
  mesh.world().run_for(1s);
  for (std::size_t id = 0; id < mesh.world().size(); ++id)
    mesh.configure(id);
  const Duration took = 1s + await_routes(mesh);
  mesh.world().run_for(60s);
  await_routes(mesh);
  return {.took = took};
}

Outcome add(MeteredMesh& mesh) {
  for (std::size_t id = 0; id < mesh.world().size(); ++id)
    mesh.allocate(id);
  const Duration took =
      await(mesh, "every host has an address", [&] { return mesh.all_have_an_address(); });
  check_addresses(mesh);
  mesh.world().run_for(120s);  // The ring's free counts spread only by periodic gossip.
  return {.took = took};
}

Outcome idle(MeteredMesh& mesh) {
  mesh.world().run_for(60s);
  return {.events = 60};
}

// Each host replaces a container every 100 s.
Outcome churn(MeteredMesh& mesh) {
  const std::size_t hosts = mesh.world().size();
  const std::size_t count = hosts / 2;
  for (std::size_t i = 0; i < count; ++i) {
    mesh.replace_container();
    mesh.world().run_for(Duration(100s) / hosts);
  }
  check_addresses(mesh);
  return {.events = static_cast<double>(count)};
}

Outcome join(MeteredMesh& mesh) {
  const std::size_t id = mesh.world().size();
  mesh.start(id);
  const Duration took = await_routes(mesh);
  mesh.allocate(id);
  await(mesh, "the new host has an address", [&] { return mesh.all_have_an_address(); });
  check_addresses(mesh);
  return {.took = took};
}

Outcome restart(MeteredMesh& mesh) {
  for (std::size_t id = 0; id < mesh.world().size(); id += 10)
    mesh.world().kill(id);
  mesh.world().run_for(2s);
  for (std::size_t id = 0; id < mesh.world().size(); id += 10)
    mesh.start(id);
  const Duration took = await_routes(mesh);
  check_addresses(mesh);
  return {.took = took};
}

// A third of the hosts is cut off for half a minute, and all hosts allocate meanwhile.
Outcome heal(MeteredMesh& mesh) {
  std::set<std::size_t> apart;
  for (std::size_t id = 0; id < mesh.world().size(); id += 3)
    apart.insert(id);
  mesh.world().partition(apart);
  mesh.world().run_for(15s);
  for (std::size_t id = 0; id < mesh.world().size(); ++id)
    mesh.allocate(id);
  mesh.world().run_for(15s);
  if (mesh.all_have_routes()) miss("the partition had no effect");
  mesh.world().partition({});
  const Duration took = await_routes(mesh);
  check_addresses(mesh);
  return {.took = took};
}

void measure(MeteredMesh& mesh, std::string_view name, Outcome (*phase)(MeteredMesh&)) {
  signature_checks = 0;
  const std::clock_t before = std::clock();
  const Outcome outcome = phase(mesh);
  const double cpu_ms = 1e3 * static_cast<double>(std::clock() - before) / CLOCKS_PER_SEC;
  const std::vector<HostCost> costs = mesh.take_costs();
  const double shares = static_cast<double>(costs.size()) * outcome.events;
  const auto mean = [&](std::uint64_t HostCost::*field) {
    std::uint64_t sum = 0;
    for (const HostCost& cost : costs)
      sum += cost.*field;
    return static_cast<double>(sum) / shares;
  };
  const auto busiest = static_cast<double>(std::ranges::max(costs, {}, &HostCost::bytes).bytes);
  std::printf(R"({"phase": "%s", "s": %g, "cpu_ms": %g, "kb": %g, "busiest_kb": %g, )"
              R"("messages": %g, "signatures": %g, "commits": %g, "route_changes": %g})"
              "\n",
              std::string(name).c_str(), std::chrono::duration<double>(outcome.took).count(),
              cpu_ms / shares, mean(&HostCost::bytes) / 1e3, busiest / 1e3 / outcome.events,
              mean(&HostCost::messages), static_cast<double>(signature_checks) / shares,
              mean(&HostCost::commits), mean(&HostCost::route_changes));
  std::fflush(stdout);
}

int usage() {
  std::fputs("usage: weft-scale HOSTS cluster|standalone SEED start [add [PHASE]...]\n", stderr);
  return 2;
}

}  // namespace

// The curves are replaced by fast ones (lifecycle/toy_curves.cc), so signature checks are counted
// instead of timed. The linker's option --wrap defines these names.
// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" int __real_crypto_sign_ed25519_verify_detached(const unsigned char*,
                                                          const unsigned char*, unsigned long long,
                                                          const unsigned char*);
extern "C" int __wrap_crypto_sign_ed25519_verify_detached(const unsigned char* signature,
                                                          const unsigned char* message,
                                                          unsigned long long size,
                                                          const unsigned char* key) {
  ++signature_checks;
  return __real_crypto_sign_ed25519_verify_detached(signature, message, size, key);
}
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)

int main(int argc, char** argv) {
  const std::map<std::string_view, Outcome (*)(MeteredMesh&)> phases{
      {"start", start}, {"add", add},         {"idle", idle}, {"churn", churn},
      {"join", join},   {"restart", restart}, {"heal", heal}};
  const std::vector<std::string_view> words(argv + 1, argv + argc);
  if (words.size() < 4) return usage();
  const std::uint64_t hosts = parse_u64(words[0]).value_or(0);
  const auto seed = parse_u64(words[2]);
  const bool is_cluster = words[1] == "cluster";
  if (hosts < kHostsMin || !seed || (!is_cluster && words[1] != "standalone")) return usage();
  const auto wanted = std::span(words).subspan(3);
  if (!std::ranges::all_of(wanted, [&](auto name) { return phases.contains(name); }))
    return usage();
  MeteredMesh mesh(hosts, is_cluster ? MeteredMesh::Kind::cluster : MeteredMesh::Kind::standalone,
                   *seed);
  for (const std::string_view name : wanted)
    measure(mesh, name, phases.at(name));
  std::_Exit(0);  // Destroying a thousand peers would take seconds.
}
