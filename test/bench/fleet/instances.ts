import { inParallel } from '../../scenarios/lib/in-parallel.ts';
import { pause } from '../../support/harness/until.ts';
import { keyOf } from '../lib/keys.ts';
import { valuesOf } from '../lib/workloads.ts';
import type { FleetLoad, JoinOutcome, PublishOutcome } from './orders.ts';

export interface InstanceHandlers {
  /** Aborted when the join has failed. */
  readonly signal: AbortSignal;
  readonly onValue: (value: string) => void;
  readonly onFailure: (error: unknown) => void;
}

/** Starts the instance with this index. Resolves to the number of values that it loaded, once its watch is established. */
export type Joiner = (index: number, handlers: InstanceHandlers) => Promise<number>;

type Writer = (key: string, value: string) => Promise<unknown>;

/** The instances of a fleet in the Node generator. `go-generator/fleet.go` is the counterpart in Go. */
export class Instances {
  #joined = 0;
  #delivered = 0;
  #failed = 0;
  #firstError: string | null = null;
  /** The number of the current write, and the number of instances that lack it. */
  #write = 0;
  #waiting = 0;
  #onReachedAll = (): void => {};

  async join(load: FleetLoad, joiner: Joiner): Promise<JoinOutcome> {
    await inParallel({ count: load.instances, open: load.starting }, async (index) => {
      const failure = new AbortController();
      const onFailure = (error: unknown): void => {
        if (!failure.signal.aborted) this.#fail(error);
        failure.abort();
      };
      try {
        const joining = joiner(index, { signal: failure.signal, onValue: this.#receiver(), onFailure });
        const loaded = await within(joining, load.joinTimeoutMs, 'the join timed out');
        if (loaded !== load.keys) throw new Error(`loaded ${loaded} of ${load.keys} values`);
        this.#joined++;
      } catch (error) {
        onFailure(error);
      }
    });
    return { joined: this.#joined };
  }

  async publish(load: FleetLoad, set: Writer): Promise<PublishOutcome> {
    const values = valuesOf({ valueBytes: load.valueBytes, seed: 1 });
    const lastWatcherMs: number[] = [];
    try {
      while (this.#write < load.writes && this.#joined > 0) {
        const write = ++this.#write;
        this.#waiting = this.#joined;
        const value = `${write} ${values[write % values.length]}`.slice(0, load.valueBytes);
        const startMs = performance.now();
        const reachedAll = new Promise<number>((resolve) => {
          this.#onReachedAll = () => resolve(performance.now() - startMs);
        });
        const done = Promise.all([reachedAll, set(load.prefix + keyOf(write % load.keys), value)]);
        const [ms] = await within(done, load.deliveryTimeoutMs, `write ${write} did not reach every instance in time`);
        lastWatcherMs.push(ms);
        await pause(load.pauseMs);
      }
    } catch (error) {
      this.#fail(error);
    }
    const firstError = this.#firstError === null ? {} : { firstError: this.#firstError };
    return { lastWatcherMs, delivered: this.#delivered, missed: this.#waiting, failed: this.#failed, ...firstError };
  }

  /** Returns the event handler of one instance. Each value begins with the number of its write. */
  #receiver(): (value: string) => void {
    let last = 0;
    return (value) => {
      const write = Number.parseInt(value, 10);
      if (write !== last + 1) {
        this.#fail(new Error(`received write ${write} after write ${last}`));
        return;
      }
      last = write;
      if (write !== this.#write) return;
      this.#delivered++;
      if (--this.#waiting === 0) this.#onReachedAll();
    };
  }

  #fail(error: unknown): void {
    this.#failed++;
    this.#firstError ??= error instanceof Error ? error.message : String(error);
  }
}

async function within<T>(work: Promise<T>, timeoutMs: number, problem: string): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const expired = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(problem)), timeoutMs);
  });
  return Promise.race([work, expired]).finally(() => clearTimeout(timer));
}
