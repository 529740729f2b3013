import { spawn, type ChildProcess } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { besideSources } from './beside-sources.ts';

const program = besideSources('busy-machine.mjs');
/** A stretch of work, and the pause behind it; each is drawn between half and one and a half of it. */
const [busyMs, idleMs] = [80, 160];
/** However the check ends, the processes end after so long. */
const forMsMax = 30 * 60_000;
/** The maximum length of a stall of this process, and how long it runs between stalls. */
const [stallMsMax, betweenStallsMs] = [400, 2_500];

/**
 * Simulates a busy machine: child processes occupy every core intermittently, and this process's event loop stalls
 * occasionally.
 */
export class BusyMachine {
  readonly #burners: readonly ChildProcess[];
  #stalling: NodeJS.Timeout | null = null;
  stalls = 0;

  constructor() {
    this.#burners = Array.from({ length: availableParallelism() }, () =>
      spawn(process.execPath, [program, ...[busyMs, idleMs, forMsMax].map(String)], {
        stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      }),
    );
    this.#plan();
  }

  stop(): void {
    if (this.#stalling !== null) clearTimeout(this.#stalling);
    for (const burner of this.#burners) burner.kill('SIGKILL');
  }

  #plan(): void {
    this.#stalling = setTimeout(
      () => {
        const untilMs = performance.now() + stallMsMax * Math.random();
        while (performance.now() < untilMs);
        this.stalls++;
        this.#plan();
      },
      betweenStallsMs * (0.5 + Math.random()),
    );
  }
}
