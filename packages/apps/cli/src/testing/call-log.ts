import type { Client } from '@skerry/client';
import type { VirtualCluster } from '@skerry/testing/internal';

/** The methods that return a handle. A document's handle is left out, because it also waits for Automerge to load. */
const handles: ReadonlySet<string> = new Set(['counter', 'boundedCounter', 'setOf', 'map', 'flag', 'multi', 'receipt']);

/** Records the calls that commands make, and lets the cluster's time pass while one is open. */
export class CallLog {
  readonly #cluster: VirtualCluster;
  readonly #calls: { readonly name: string; readonly args: readonly unknown[] }[] = [];
  /** The current and the highest number of open calls, by name. */
  readonly #open = new Map<string, { now: number; max: number }>();

  constructor(cluster: VirtualCluster) {
    this.#cluster = cluster;
  }

  /** The names of all calls, such as `get` or `counter.add`. */
  get names(): string[] {
    return this.#calls.map(({ name }) => name);
  }

  /** Returns the arguments of each call with this name, without the signal in its options. */
  argumentsOf(name: string): unknown[][] {
    return this.#calls.filter((call) => call.name === name).map(({ args }) => args.map(withoutSignal));
  }

  openMax(name: string): number {
    return this.#open.get(name)?.max ?? 0;
  }

  recording(db: Client): Client {
    return this.#recording(db, '');
  }

  #recording<T extends object>(real: T, prefix: string): T {
    return new Proxy(real, {
      get: (_, property): unknown => {
        const member: unknown = Reflect.get(real, property);
        if (typeof member !== 'function') return member;
        const name = prefix + String(property);
        return (...args: unknown[]): unknown => {
          this.#calls.push({ name, args });
          const result: unknown = Reflect.apply(member, real, args);
          if (handles.has(name)) return this.#recording(result as object, `${name}.`);
          return result instanceof Promise ? this.#finish(name, result) : result;
        };
      },
    });
  }

  #finish(name: string, call: Promise<unknown>): Promise<unknown> {
    const open = this.#open.get(name) ?? { now: 0, max: 0 };
    this.#open.set(name, open);
    open.max = Math.max(open.max, ++open.now);
    return this.#cluster.finish(call).finally(() => open.now--);
  }
}

function withoutSignal(argument: unknown): unknown {
  if (typeof argument !== 'object' || argument === null || !('signal' in argument)) return argument;
  const { signal: _, ...options } = argument;
  return options;
}
