// The thread of the watchdog. It imports little, because a node starts it again after each idle period.
import { isSameEntry, markedEntry, type EntryId } from './mark.ts';
import type { WatchdogThreadData } from './watchdog.ts';

// An `import` of a built-in module evaluates all its lazy exports.
const fs = process.getBuiltinModule('node:fs');
const { node, cpuMsMax, markerPath, mark, activity } = process.getBuiltinModule('node:worker_threads')
  .workerData as WatchdogThreadData;

const pollMs = Math.min(1_000, cpuMsMax / 4);
/** A stalled disk or reader of the log must not keep the process alive. */
const reportMsMax = 1_000;

let watched: EntryId | null = null;
let usedMs = 0;
let previousCpuMs = 0;

const timer = setInterval(() => {
  const entry = markedEntry(mark);
  if (entry === null) {
    watched = null;
    if (Atomics.exchange(activity, 0, 0) === 0) Atomics.wait(activity, 0, 0);
    return;
  }
  const { user, system } = process.cpuUsage();
  const cpuMs = (user + system) / 1_000;
  // A sample counts for at most one interval. It includes other threads, and a guest may count a pause of its VM as CPU time.
  usedMs = isSameEntry(entry, watched) ? usedMs + Math.min(cpuMs - previousCpuMs, pollMs) : 0;
  watched = entry;
  previousCpuMs = cpuMs;
  if (usedMs < cpuMsMax) return;
  clearInterval(timer);
  setTimeout(endProcess, reportMsMax);
  void report(entry).then(endProcess);
}, pollMs);

/** Logs the cause, and marks the entry, so that this death counts even if it is not part of a replay. */
function report({ partition, index }: EntryId): Promise<unknown> {
  const msg =
    `ending the process, because entry ${index} of partition ${partition} has not finished after ${cpuMsMax} ms of CPU time. ` +
    'Start the node again: it halts the partition if that repeats. To allow more time, raise applyCpuMsMax (docs/bad-writes.md)';
  const line = JSON.stringify({ level: 'fatal', time: new Date().toISOString(), node, partition, index, msg });
  const print = (descriptor: number, text: string): Promise<unknown> =>
    new Promise((resolve) => fs.write(descriptor, `${text}\n`, resolve));
  const flag = fs.constants.O_WRONLY | fs.constants.O_CREAT;
  return Promise.allSettled([
    print(1, line),
    print(2, `${node}: ${msg}`),
    fs.promises.writeFile(markerPath, Float64Array.of(partition, index), { flag, mode: 0o600 }),
  ]);
}

function endProcess(): void {
  process.kill(process.pid, 'SIGKILL');
  // The first process of a container ignores its own SIGKILL. Only the inspector can interrupt its main thread.
  const session = new (process.getBuiltinModule('node:inspector').Session)();
  session.connectToMainThread();
  session.post('Runtime.evaluate', { expression: 'process.exit(137)' });
  session.disconnect();
}
