import type { Client, Runtime } from '@skerry/client';
import type { Binding } from './entries.ts';
import { StoreState, type Bound, type LayerState } from './store-state.ts';
import { systemRuntime } from './timing.ts';

/** The parts of a client that a binding reads through. `home` is needed only for `{region}`. */
export type Watcher = Pick<Client, 'watch'> & { readonly home?: string };

/** The overlaid entries of a binding, and the layers that they come from. */
export interface Layered extends Bound {
  readonly layers: readonly (readonly [target: string, state: LayerState])[];
  /** False if the target is a single key. */
  readonly isPrefix: boolean;
}

const regionPlaceholder = '{region}';
/** The client has no event for `setHome()`, and its watches need not move when the home changes. */
const homeCheckMs = 1_000;

/** Validates the options `key` and `prefix`. */
export function bindingOf(key: string | undefined, prefix: string | readonly string[] | undefined): Binding {
  if ((key === undefined) === (prefix === undefined)) throw new TypeError('specify exactly one of key and prefix');
  if (key !== undefined) return { key };
  const prefixes: readonly unknown[] = Array.isArray(prefix) ? [...prefix] : [prefix];
  const [first] = prefixes;
  if (typeof first !== 'string' || !prefixes.every((each) => typeof each === 'string'))
    throw new TypeError('prefix must be a string or a list of at least one string');
  return prefixes.length === 1 ? { prefix: first } : { prefixes };
}

/** Watches each key or prefix of a binding, and overlays their entries by name: a later prefix overrides an earlier one. */
export class Layers {
  readonly #templates: readonly string[];
  readonly #isPrefix: boolean;
  readonly #runtime: Runtime;
  /** By key or prefix. A state outlives its watch, so that values do not go back after a reconnect. */
  readonly #states = new Map<string, StoreState>();
  /** The region that `{region}` stands for. It is null before the first connection, and if the binding has no `{region}`. */
  region: string | null = null;

  constructor(binding: Binding, runtime: Runtime = systemRuntime) {
    this.#runtime = runtime;
    this.#templates = 'prefixes' in binding ? binding.prefixes : ['key' in binding ? binding.key : binding.prefix];
    this.#isPrefix = !('key' in binding);
  }

  /** Calls `onState` for each complete state, one call at a time, until a watch ends or fails. */
  async follow(client: Watcher, signal: AbortSignal, onState: (state: Layered) => Promise<void>): Promise<void> {
    const isRegional = this.#templates.some((template) => template.includes(regionPlaceholder));
    if (!isRegional) return this.#watchAll(client, signal, onState);
    do {
      if (!client.home) throw new TypeError(`${regionPlaceholder} requires a client with a home region`);
      this.region = client.home;
      const moved = new AbortController();
      const checkHome = (): void => {
        if (client.home === this.region) cancel = this.#runtime.setTimer(homeCheckMs, checkHome);
        else moved.abort();
      };
      let cancel = this.#runtime.setTimer(homeCheckMs, checkHome);
      try {
        await this.#watchAll(client, AbortSignal.any([signal, moved.signal]), onState);
      } catch (error) {
        if (!moved.signal.aborted) throw error;
      } finally {
        cancel();
      }
    } while (client.home !== this.region && !signal.aborted);
  }

  async #watchAll(client: Watcher, signal: AbortSignal, onState: (state: Layered) => Promise<void>): Promise<void> {
    const { region } = this;
    const resolved = this.#templates.map((template) => template.split(regionPlaceholder).join(region ?? ''));
    const targets = new Set(resolved);
    for (const target of this.#states.keys()) if (!targets.has(target)) this.#states.delete(target);
    const latest = new Map<string, LayerState>();
    const stop = new AbortController();
    const options = { prefix: this.#isPrefix, cursor: '', as: 'bytes' as const };
    let delivered = Promise.resolve();
    const watch = async (target: string): Promise<void> => {
      const store = this.#states.get(target) ?? new StoreState();
      this.#states.set(target, store);
      for await (const batch of client.watch(target, { ...options, signal: AbortSignal.any([signal, stop.signal]) })) {
        const state = await store.take(batch);
        if (state === null) continue;
        latest.set(target, state);
        // Defaults without their overrides are a configuration that nobody stored.
        if (latest.size < targets.size) continue;
        const layers = (): Layered['layers'] => resolved.map((each) => [each, latest.get(each) as LayerState]);
        delivered = delivered.then(() => onState(overlay(layers(), this.#isPrefix)));
        await delivered;
      }
    };
    const watches = [...targets].map(watch);
    try {
      await Promise.race(watches);
    } finally {
      stop.abort();
      await Promise.allSettled(watches);
    }
  }
}

/** The resulting entries are keyed by name: the key without its prefix. */
function overlay(layers: Layered['layers'], isPrefix: boolean): Layered {
  const states = layers.map(([, state]) => state);
  const lagging = states.find(({ isBehind, olderKeys }) => isBehind || olderKeys.length > 0);
  return {
    entries: new Map(
      layers.flatMap(([prefix, { entries }]) => [...entries].map(([key, raw]) => [key.slice(prefix.length), raw])),
    ),
    olderKeys: [...new Set(states.flatMap(({ olderKeys }) => olderKeys))],
    isBehind: states.some(({ isBehind }) => isBehind),
    region: (lagging ?? states[0])?.region ?? '',
    layers,
    isPrefix,
  };
}
