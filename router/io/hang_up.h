// SPDX-License-Identifier: Apache-2.0
// SIGHUP, which does not end us: logrotate sends it after it has renamed the log, and a terminal
// when it closes.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/result.h"
#include "router/io/readable_fd.h"

namespace weft::io {

// A descriptor that writes to a file, and the name the file had when we began.
class OutputFile {
 public:
  // No name if `fd` leads to something else: a terminal, a pipe, a socket, a deleted file.
  explicit OutputFile(int fd);

  const std::string& path() const { return path_; }
  // True if the file was renamed or removed, and `fd` now leads to a new one of the old name.
  Result<bool> reopen() const;

 private:
  int fd_;
  std::string path_;
};

// Holds SIGHUP back in this thread and in those it starts, so call it before there are others; a
// HangUp takes it. Notes where standard output and error lead.
void hold_hang_up();

// For a process that gets no SIGHUP, because it shares the log of another.
void follow_renamed_log();

// While this lives, each SIGHUP opens renamed logs again, and tells in a sentence what was done.
class HangUp {
 public:
  HangUp(EventLoop& loop, std::function<void(const std::string&)> tell);
  HangUp(const HangUp&) = delete;
  HangUp& operator=(const HangUp&) = delete;
  ~HangUp();

 private:
  void on_signal();

  std::function<void(const std::string&)> tell_;
  int fd_ = -1;
  std::unique_ptr<ReadableFd> readable_;
};

}  // namespace weft::io
