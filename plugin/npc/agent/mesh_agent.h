// SPDX-License-Identifier: Apache-2.0
// Composition of `weave-npc --mesh`: waits at weaver.sock for access rules and the hosts' reports,
// and enforces them. weaver runs it while the mesh has rules, and removes its tables afterward.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "plugin/npc/agent/mesh_denials.h"
#include "plugin/npc/agent/mesh_session.h"
#include "router/io/http_caller.h"
#include "router/io/http_server.h"

namespace weft::npc {

class MeshAgent {
 public:
  // `loop` outlives this.
  MeshAgent(io::EventLoop& loop, Options options, kube::Log log);

 private:
  // mesh_agent.cc
  void ask();
  void on_answer(const HttpResponse& answer);
  void on_failure(const std::string& why);
  Result<> on_view(const rules::MeshView& view);
  Result<> start_session(const rules::MeshView& view, Mode mode);
  void open_log();
  void on_logged();
  void on_names_due();
  std::vector<std::string> problems() const;

  // mesh_pages.cc
  void listen();
  HttpResponse socket_page(const HttpRequest& request);
  HttpResponse public_page(const HttpRequest& request);
  std::uint64_t unrecorded();

  io::EventLoop& loop_;
  Options options_;
  kube::Log log_;
  io::HttpCaller weaver_;
  io::Timer again_, names_due_, listen_again_;
  std::string since_;  // the edition of the last view; empty: ask for it whatever it is
  std::string silent_ = "it has not answered yet";  // why weaver's view is not known
  std::string view_problem_, log_problem_, listen_problem_;
  std::shared_ptr<const MeshRules> mesh_;  // both are null before the first view
  std::unique_ptr<MeshSession> session_;
  MeshDenials denials_;
  BlockedPorts blocked_;
  std::uint64_t overflows_ = 0;  // of the log's socket
  std::optional<linux_net::PacketLog> packet_log_;
  std::unique_ptr<io::ReadableFd> logged_;
  std::unique_ptr<io::HttpServer> socket_, metrics_;
};

}  // namespace weft::npc
