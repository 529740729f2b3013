import { subscribe } from 'node:diagnostics_channel';
import { setFlagsFromString } from 'node:v8';

/**
 * V8's flags for a node.
 *
 * A node has deadlines from its first second, when nearly all code runs for the first time. Compiling that code
 * immediately, without optimization, is faster than interpreting it until it becomes hot. Baseline code that has not
 * run for a long time is flushed, which saves about 25 MiB per process.
 *
 * After an idle minute, V8 lets the heap grow by only a tenth to a third between full collections, and keeps that limit
 * under load. The result is four full collections a second, and a third fewer writes. The flag always allows 2.5 times
 * the live heap (docs/internals/performance.md).
 *
 * Little survives a young collection, so helper threads cost more CPU time than they save, and the event loop waits for
 * them when the cores are busy.
 *
 * If a young collection falls into a large log entry, V8 finds all of that entry's changes alive, and allocates later ones
 * in the old generation. There they keep everything alive that they refer to, and young collections take four times as long.
 *
 * V8 forgets the shape of a class after two full collections that find no instance, and discards all optimized code
 * that uses it. Byte readers and writers exist only within a turn, so nearly every hot function would be recompiled
 * repeatedly.
 */
const serverFlags: readonly string[] = [
  '--always-sparkplug',
  '--flush-baseline-code',
  '--heap-growing-percent=150',
  '--no-allocation-site-pretenuring',
  '--no-parallel-scavenge',
  '--retain-maps-for-n-gc=1000000',
];

/** Flags that delay optimization, with V8's default and the value during a burst. */
type BurstFlags = Readonly<Record<string, { readonly usual: number; readonly duringBurst: number }>>;

/**
 * The flags that only some major versions of Node.js have. V8 prints an error for an unknown flag, and a later version may have other
 * defaults, so it gets none until it has been checked.
 *
 * The collections of V8's memory reducer discard optimized code on a node that has rested, which must then be compiled again.
 */
export function flagsOfVersion(major: number): { readonly always: readonly string[]; readonly bursts: BurstFlags } {
  if (major === 20) return { always: [], bursts: { '--interrupt-budget': { usual: 67_584, duringBurst: 400_000 } } };
  if (major < 22 || major > 26) return { always: [], bursts: {} };
  return {
    always: ['--memory-reducer-gc-count=0'],
    bursts: {
      '--invocation-count-for-maglev': { usual: 400, duringBurst: 3_000 },
      '--invocation-count-for-turbofan': { usual: 3_000, duringBurst: 30_000 },
    },
  };
}

/** A burst starts with this many connections in one window, and ends with the first window that has fewer. */
const burst = { connectionsMin: 20, windowMs: 1_000 };

/** The large built-in modules that every node loads. Node ships their compiled code, which V8 rejects once a flag has changed. */
const builtInModules = [
  'assert',
  'child_process',
  'crypto',
  'dns/promises',
  'fs/promises',
  'http2',
  'https',
  'perf_hooks',
  'stream/promises',
  'worker_threads',
];

export function setServerFlags(): void {
  for (const name of builtInModules) process.getBuiltinModule(name);
  const { always, bursts } = flagsOfVersion(Number.parseInt(process.versions.node, 10));
  for (const flag of [...serverFlags, ...always]) setFlagsFromString(flag);
  subscribe('net.server.socket', budgetForBursts(bursts, setFlagsFromString));
}

/**
 * Returns a listener for accepted connections that delays optimization while a fleet connects. A fleet calls hundreds of functions just
 * often enough for V8 to optimize them, and then no more, which took a fifth of the node's CPU time. A permanently higher budget costs
 * a tenth of the write throughput.
 */
export function budgetForBursts(flags: BurstFlags, setFlag: (flag: string) => void): () => void {
  let connections = 0;
  let isRaised = false;
  const raise = (isBurst: boolean): void => {
    if (isBurst === isRaised) return;
    for (const [name, { usual, duringBurst }] of Object.entries(flags))
      setFlag(`${name}=${isBurst ? duringBurst : usual}`);
    isRaised = isBurst;
  };
  const endWindow = (): void => {
    raise(connections >= burst.connectionsMin);
    connections = 0;
    if (isRaised) setTimeout(endWindow, burst.windowMs).unref();
  };
  return () => {
    if (++connections === 1 && !isRaised) setTimeout(endWindow, burst.windowMs).unref();
    if (connections === burst.connectionsMin) raise(true);
  };
}
