import type { Hold } from '@skerry/recipes';
import { until } from '../../support/harness/until.ts';

export interface Contender {
  readonly name: string;
  /** Resolves to null if the attempt has failed in an expected way. */
  readonly acquire: (signal: AbortSignal) => Promise<Hold | null>;
  /** Runs while the contender holds the lock. */
  readonly work: (hold: Hold) => Promise<unknown>;
  /** Runs between two attempts, so that the other contenders get their turns. */
  readonly rest: () => Promise<unknown>;
}

/** Contenders that take and release one lock until {@link stop}, and record each violation of I20. */
export class LockContest {
  readonly violations: string[] = [];
  /** The name of each holder so far, in order. */
  readonly holders: string[] = [];
  readonly #holds = new Map<string, Hold>();
  readonly #stopped = new AbortController();
  readonly #loops: readonly Promise<void>[];
  #lastToken = '';

  constructor(contenders: readonly Contender[]) {
    this.#loops = contenders.map((one) =>
      this.#contend(one).catch((error: unknown) => {
        if (!this.#stopped.signal.aborted) this.violations.push(`${one.name} failed: ${String(error)}`);
      }),
    );
  }

  /** Waits until the lock has been acquired twice more, by contenders whose names begin with `prefix`. */
  async progress(prefix = ''): Promise<void> {
    const from = this.holders.length;
    const count = (): number => this.holders.slice(from).filter((name) => name.startsWith(prefix)).length;
    await until(`two more holds ${prefix}`, () => count() >= 2 || this.violations.length > 0, 60_000);
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await Promise.all(this.#loops);
  }

  async #contend({ name, acquire, work, rest }: Contender): Promise<void> {
    const { signal } = this.#stopped;
    for (; !signal.aborted; await rest()) {
      const hold = await acquire(signal);
      if (hold === null) continue;
      for (const [other, { held }] of this.#holds)
        if (held && hold.held) this.violations.push(`I20, ${name} got the lock while ${other} held it`);
      if (hold.held && hold.token <= this.#lastToken)
        this.violations.push(`I20, ${name} got the token ${hold.token} after ${this.#lastToken}`);
      if (hold.held) this.#lastToken = hold.token;
      this.#holds.set(name, hold);
      this.holders.push(name);
      await work(hold);
      await hold.release();
    }
  }
}
