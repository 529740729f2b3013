import { SkerryError, type CallOptions, type Client } from '@skerry/client';
import { pause } from '../../../support/harness/until.ts';

export const keyPrefix = 'load/';
export const majority = { regions: 'majority' } as const;

const plainWriters = 4;
/** Unpaced plain writers would saturate the CPUs that all nodes share. */
const plainPauseMs = 20;

export interface Write {
  readonly key: string;
  readonly startMs: number;
  readonly acknowledgedMs: number;
}

/** The application in one datacenter. It writes new keys with and without `regions`, and records the acknowledgements. */
export class Application {
  readonly region: string;
  readonly db: Client;
  readonly majorityWrites: Write[] = [];
  readonly plainWrites: Write[] = [];
  readonly errors: string[] = [];
  readonly #loops: Promise<void>[] = [];
  readonly #stop = new AbortController();
  readonly stopped: AbortSignal = this.#stop.signal;
  #nextKey = 0;

  constructor(region: string, db: Client) {
    this.region = region;
    this.db = db;
  }

  write(majorityWriters: number): void {
    for (let count = 0; count < majorityWriters; count++) this.repeat(() => this.#set(this.majorityWrites, majority));
    for (let count = 0; count < plainWriters; count++)
      this.repeat(() => this.#set(this.plainWrites, {}).then(() => pause(plainPauseMs)));
  }

  /** Runs `step` in a loop until the application stops. */
  repeat(step: () => Promise<void>): void {
    const loop = async (): Promise<void> => {
      while (!this.stopped.aborted) await step();
    };
    this.#loops.push(
      loop().catch((error: unknown) => {
        if (!this.stopped.aborted || !(error instanceof SkerryError))
          this.errors.push(`a call in ${this.region} failed: ${String(error)}`);
      }),
    );
  }

  /** Abandons the open calls, as a crash would. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await this.db.close();
    await Promise.all(this.#loops);
  }

  async #set(writes: Write[], options: CallOptions): Promise<void> {
    const key = `${keyPrefix}${this.region}/${this.#nextKey++}`;
    const startMs = performance.now();
    const { valid } = await this.db.set(key, key, options);
    if (valid) writes.push({ key, startMs, acknowledgedMs: performance.now() });
  }
}
