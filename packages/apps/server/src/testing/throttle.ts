import type { ChildProcess } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { setTimeout as delay } from 'node:timers/promises';

const workers: ChildProcess[] = [];
subscribe('child_process', (message) => workers.push((message as { process: ChildProcess }).process));

function signalWorkers(signal: NodeJS.Signals): void {
  for (const worker of workers) worker.kill(signal);
}

/** Runs `work` while the child processes of this test are stopped for `pauseMs` after every 5 ms. */
export async function withThrottledWorkers<Result>(pauseMs: number, work: () => Promise<Result>): Promise<Result> {
  const state = { isDone: false };
  const throttling = (async () => {
    while (!state.isDone) {
      signalWorkers('SIGSTOP');
      await delay(pauseMs);
      signalWorkers('SIGCONT');
      await delay(5);
    }
  })();
  try {
    return await work();
  } finally {
    state.isDone = true;
    await throttling;
  }
}
