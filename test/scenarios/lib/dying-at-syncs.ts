import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Steps count from 1: before the first sync of the process, after it, before the second, and so on. */
const source = `
#define _GNU_SOURCE
#include <signal.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>
static int steps;
static void step(void) {
  if (__sync_add_and_fetch(&steps, 1) == atoi(getenv("KILL_STEP"))) kill(getpid(), SIGKILL);
}
static int between_steps(long call, int fd) { step(); int result = (int)syscall(call, fd); step(); return result; }
int fdatasync(int fd) { return between_steps(SYS_fdatasync, fd); }
int fsync(int fd) { return between_steps(SYS_fsync, fd); }
`;

/** Builds a library in `folder` with `cc`, and gives the environment of a process that it kills at a step. */
export function dyingAtSyncs(folder: string): (step: number) => Record<string, string> {
  const library = join(folder, 'dying.so');
  writeFileSync(join(folder, 'dying.c'), source);
  execFileSync('cc', ['-shared', '-fPIC', '-o', library, join(folder, 'dying.c')]);
  return (step) => ({ LD_PRELOAD: library, KILL_STEP: String(step) });
}
