// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/password_source.h"

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <unistd.h>

#include "base/rng.h"

namespace weft::kube::password_source_test {
namespace {

using Texts = std::vector<std::string>;

// The kubelet's directory with the Secret's keys, and what comes of it.
struct Bench {
  Bench() { std::filesystem::create_directory(directory); }
  Bench(const Bench&) = delete;
  Bench& operator=(const Bench&) = delete;
  ~Bench() { std::filesystem::remove_all(directory); }

  void write(const char* key, const char* text) const {
    std::ofstream(directory + "/" + key) << text;
  }
  // Restarts, with `config` and the directory's file.
  PasswordSource& start(PasswordSource::Config config) {
    config.file = directory + "/weave-passwd";
    config.history_file = directory + "/history";
    source.emplace(loop, machines, rng, std::move(config),
                   PasswordSource::Handlers{.on_passwords = [this](Texts found) { files = found; },
                                            .on_known = [] {},
                                            .log =
                                                [](const LogLine&) {
                                                }});
    source->start();
    return *source;
  }

  std::string directory = "/tmp/wf-passwords" + std::to_string(::getpid());
  io::EventLoop loop;
  SeededRng rng{1};
  Machines machines{loop, Cluster{}, [](const LogLine&) {},
                    [](const Effect&) {
                    }};
  Texts files;
  std::optional<PasswordSource> source;
};

}  // namespace

TEST_CASE("password source: the files override the environment, and tell the older password") {
  Bench b;
  b.write("weave-passwd", "new");
  b.write("weave-passwd-old", "old");
  PasswordSource& source = b.start({.secret = "weave-passwd", .given = true});
  CHECK(source.known());
  CHECK(b.files == Texts{"new", "old"});
  Texts environment{"A=1", "WEAVE_PASSWORD=stale", "WEAVE_PASSWORD_OLD=staler"};
  source.put_into(environment);
  CHECK(environment == Texts{"A=1", "WEAVE_PASSWORD=new", "WEAVE_PASSWORD_OLD=old"});
}

TEST_CASE("password source: a restart keeps the Secret's passwords, unless others are configured") {
  Bench b;
  b.write("weave-passwd", "one");
  b.start({.secret = "weave-passwd"});
  b.write("weave-passwd", "two");
  b.start({.secret = "weave-passwd"});
  std::filesystem::remove(b.directory + "/weave-passwd");
  Texts environment;
  b.start({.secret = ""}).put_into(environment);
  b.start({.secret = "weave-passwd", .given = true}).put_into(environment);
  CHECK(environment.empty());
  CHECK(b.start({.secret = "weave-passwd"}).known());
  b.source->put_into(environment);
  CHECK(environment == Texts{"WEAVE_PASSWORD=two", "WEAVE_PASSWORD_OLD=one"});
}

TEST_CASE("password source: without files the environment counts, or that none is wanted") {
  Bench b;
  b.write("weave-passwd-old", "old");  // alone it is none
  Texts environment{"WEAVE_PASSWORD=given"};
  PasswordSource& given = b.start({.secret = "weave-passwd", .given = true});
  CHECK(given.known());
  given.put_into(environment);
  CHECK(environment == Texts{"WEAVE_PASSWORD=given"});
  CHECK(b.files.empty());
  CHECK(b.start({.secret = ""}).known());
  CHECK_FALSE(b.start({.secret = "weave-passwd"}).known());
  b.source->do_without();
  CHECK(b.source->known());
}

}  // namespace weft::kube::password_source_test
