import { connect, type Client } from '@skerry/client';
import { pause, until } from '../../support/harness/until.ts';
import { within } from '../lib/expect.ts';
import { readProcFile } from './cluster/processes.ts';

export type ClientOptions = Parameters<typeof connect>[0];

export interface Gap {
  readonly ms: number;
  readonly began: Date;
  /** The longest time within the gap that the client or one node was runnable but had no CPU. It explains a gap, and never excuses it. */
  readonly starvedMs: number;
}

const writeEveryMs = 50;
const outageMsMax = 300_000;

/** One client that makes consistent writes in sequence, each to a new key. */
export class Load {
  readonly #db: Client;
  readonly #prefix: string;
  readonly #pids: () => readonly number[];
  readonly #acknowledged: string[] = [];
  readonly #failures: string[] = [];
  readonly #writing: Promise<void>;
  #longest: Gap | null = null;
  #isStopped = false;

  private constructor(db: Client, prefix: string, pids: () => readonly number[]) {
    this.#db = db;
    this.#prefix = prefix;
    this.#pids = pids;
    this.#writing = this.#write();
  }

  /** `pids` lists the nodes' processes. */
  static async start(options: ClientOptions, pids: () => readonly number[]): Promise<Load> {
    const db = await within('connecting', outageMsMax, connect({ ...options, failover: false }));
    const load = new Load(db, `load/${Date.now()}/`, pids);
    await load.longestGap();
    return load;
  }

  /** The longest time between two acknowledgements since the previous call. It first waits for one more, so an open gap counts. */
  async longestGap(): Promise<Gap> {
    const count = this.#acknowledged.length;
    await until('writes to succeed', () => this.#acknowledged.length > count + 1, outageMsMax);
    const gap = this.#longest as Gap;
    this.#longest = null;
    return gap;
  }

  async stop(): Promise<void> {
    if (this.#isStopped) return;
    this.#isStopped = true;
    await this.#db.close();
    await this.#writing;
  }

  get count(): number {
    return this.#acknowledged.length;
  }

  /** The writes that failed, and the acknowledged writes that a consistent listing through `options` lacks. */
  async problems(options: ClientOptions): Promise<string[]> {
    const db = await within('connecting', outageMsMax, connect({ ...options, failover: false }));
    const found = new Set<string>();
    try {
      for await (const { key } of db.entries(this.#prefix)) found.add(key);
    } finally {
      await db.close();
    }
    const lost = this.#acknowledged.filter((key) => !found.has(key));
    return [
      ...this.#failures,
      ...(lost.length === 0 ? [] : [`${lost.length} acknowledged writes are lost, such as ${lost[0]}`]),
    ];
  }

  async #write(): Promise<void> {
    let [lastMs, waitedBefore] = [performance.now(), this.#cpuWaits()];
    for (let number = 0; !this.#isStopped; number++) {
      const key = this.#prefix + number;
      const outcome = await this.#db.set(key, 'x').then((result) => result.outcome, String);
      if (outcome === 'applied') {
        this.#acknowledged.push(key);
        const [ms, waited] = [performance.now() - lastMs, this.#cpuWaits()];
        const starvedMs = Math.max(...Array.from(waited, ([pid, total]) => total - (waitedBefore.get(pid) ?? total)));
        if (ms > (this.#longest?.ms ?? 0)) this.#longest = { ms, began: new Date(Date.now() - ms), starvedMs };
        [lastMs, waitedBefore] = [lastMs + ms, waited];
      } else if (!this.#isStopped && this.#failures.length < 3) this.#failures.push(`a write failed: ${outcome}`);
      await pause(writeEveryMs);
    }
  }

  /** Milliseconds that each process has spent in the run queue so far. */
  #cpuWaits(): Map<number, number> {
    const waitedMs = (pid: number): number => Number(readProcFile(pid, 'schedstat').split(' ')[1] ?? 0) / 1e6;
    return new Map([process.pid, ...this.#pids()].map((pid) => [pid, waitedMs(pid)]));
  }
}
