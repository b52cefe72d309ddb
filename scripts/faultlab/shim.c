// SPDX-License-Identifier: Apache-2.0
// Preloaded into weaver by the chaos test: its disk stalls or is full, or its clock is an hour
// ahead, or it leaks descriptors, for as long as a file of that name exists in $WEFT_FAULT_DIR.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static int faults = -1;

// While weaver is still root, because its user may be unable to reach the directory.
__attribute__((constructor)) static void open_faults(void) {
  const char* directory = getenv("WEFT_FAULT_DIR");
  if (directory != NULL) faults = open(directory, O_PATH | O_CLOEXEC);
}

static int is_set(const char* fault) {
  const int saved = errno;
  const int found = faccessat(faults, fault, F_OK, 0) == 0;
  errno = saved;
  return found;
}

static int sync_file(long call, int fd) {
  while (is_set("stalled-disk"))
    usleep(20000);
  return (int)syscall(call, fd);
}

int fsync(int fd) {
  return sync_file(SYS_fsync, fd);
}

int fdatasync(int fd) {
  return sync_file(SYS_fdatasync, fd);
}

// Only SQLite writes this way.
ssize_t pwrite64(int fd, const void* bytes, size_t size, off64_t offset) {
  if (!is_set("full-disk")) return syscall(SYS_pwrite64, fd, bytes, size, offset);
  errno = ENOSPC;
  return -1;
}

// Ten descriptors a second.
static void leak(time_t second) {
  static _Atomic time_t latest;
  if (atomic_exchange(&latest, second) == second || !is_set("leak")) return;
  for (int count = 0; count < 10; ++count)
    fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 0);
}

int clock_gettime(clockid_t clock, struct timespec* now) {
  const int failed = (int)syscall(SYS_clock_gettime, clock, now);
  if (!failed && clock == CLOCK_REALTIME && is_set("clock-jump")) now->tv_sec += 3600;
  if (!failed && clock == CLOCK_MONOTONIC) leak(now->tv_sec);
  return failed;
}
