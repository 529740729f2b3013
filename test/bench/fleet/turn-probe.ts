import { appendFileSync, openSync, readSync, writeFileSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

// Preloaded into each measured process. It appends a line with the end time and the CPU time of each long iteration of the
// event loop to a file in the directory that the query of this module's URL names. The kernel updates a running thread's
// CPU time once per scheduler tick, so a figure can be off by a few milliseconds.

const recordedMsMin = 1;

function recordTurns(): void {
  const file = `${new URL(import.meta.url).searchParams.get('directory')}/${process.pid}.turns`;
  const statistics = openSync('/proc/thread-self/schedstat', 'r');
  const buffer = Buffer.alloc(64);
  const cpuMs = (): number =>
    Number.parseInt(buffer.toString('latin1', 0, readSync(statistics, buffer, 0, buffer.length, 0)), 10) / 1e6;
  let beforeMs = cpuMs();
  const onTurn = (): void => {
    const afterMs = cpuMs();
    if (afterMs - beforeMs >= recordedMsMin) appendFileSync(file, `${Date.now()} ${afterMs - beforeMs}\n`);
    beforeMs = afterMs;
    // An unreferenced immediate runs once in each iteration, and does not keep the loop from sleeping.
    setImmediate(onTurn).unref();
  };
  writeFileSync(file, '');
  onTurn();
}

if (isMainThread) recordTurns();
