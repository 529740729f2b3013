import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { besideSources } from './beside-sources.ts';

/** What a process of `loud-caller.mjs` is told. */
export interface LoudSpec {
  readonly endpoints: readonly string[];
  /** One of {@link loudRows}. */
  readonly row: string;
  readonly count: number;
}

/** What a loud client can do; `loud-caller.mjs` has a function for each. */
export const loudRows = [
  'set additions',
  'quorum-less additions',
  'counter additions',
  'values side by side',
  'documents',
  'watches',
  'leases',
  'deletes, then lists',
  'large reads',
  'large transactions',
  'unread answers',
] as const;

interface Told {
  readonly done?: number;
  readonly failed?: Readonly<Record<string, number>>;
  readonly ended?: true;
}

/** A process with a client that does one thing very often. It ends with this one. */
export class LoudCaller {
  /** The number of calls that received a response. */
  done = 0;
  /** By code: how many were not. */
  failed: Readonly<Record<string, number>> = {};
  /** Resolves when all calls have completed, or the process has exited. */
  readonly ended: Promise<void>;
  readonly #child: ChildProcess;

  private constructor(spec: LoudSpec) {
    this.#child = spawn(process.execPath, [besideSources('loud-caller.mjs'), JSON.stringify(spec)], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    });
    this.ended = new Promise((resolve) => {
      this.#child.on('exit', () => resolve());
      this.#child.on('message', (told: Told | 'ready') => {
        if (told === 'ready') return;
        this.done = told.done ?? this.done;
        this.failed = told.failed ?? this.failed;
        if (told.ended === true) resolve();
      });
    });
  }

  /** Resolves when it has prepared all that it needs. */
  static async prepare(spec: LoudSpec): Promise<LoudCaller> {
    const caller = new LoudCaller(spec);
    const first = await Promise.race([once(caller.#child, 'message'), caller.ended]);
    if (first === undefined) throw new Error(`the loud client ended before it began: ${spec.row}`);
    return caller;
  }

  begin(): void {
    this.#child.send('go');
  }

  async stop(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    this.#child.kill('SIGKILL');
    await once(this.#child, 'exit');
  }
}
