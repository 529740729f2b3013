import { performance } from 'node:perf_hooks';
import type { RangeOrder } from './experiments/paging.ts';
import { Instances } from './fleet/instances.ts';
import type { FleetOrder, RegistrationOrder } from './fleet/orders.ts';
import { keyOf } from './lib/keys.ts';
import { closedLoop, openLoops, withOpenMax, type Call, type LoadResult } from './lib/load.ts';
import { callOf, valuesOf, type WorkloadName, type WorkloadOptions } from './lib/workloads.ts';
import { openSession } from './sessions/open.ts';
import type { Session, Target } from './sessions/session.ts';

/** What a generator is told, one at a time. */
export type Order =
  | { readonly order: 'open'; readonly target: Target }
  | FillOrder
  | { readonly order: 'run'; readonly run: Run }
  | { readonly order: 'close' }
  | Query;

/** An order that ends with an `outcome`. */
export type Query = FleetOrder | RegistrationOrder | RangeOrder;

interface FillOrder {
  readonly order: 'fill';
  readonly prefix: string;
  readonly keys: number;
  readonly valueBytes: number;
  readonly seed: number;
  readonly batch: number;
  readonly inFlight: number;
}

/** A load on the open target. */
export type Run = WorkloadOptions & { readonly workload: WorkloadName } & (
    | {
        readonly kind: 'closed';
        readonly inFlight: number;
        readonly warmUpMs: number;
        readonly measureMs: number;
        /** Each caller rests this long after a response. Default 0. */
        readonly pauseMs?: number;
      }
    | { readonly kind: 'open'; readonly steps: readonly Step[]; readonly drainMs: number }
  );

export type ClosedRun = Extract<Run, { kind: 'closed' }>;

/** An offered load for a while. */
export interface Step {
  readonly callsPerSecond: number;
  readonly durationMs: number;
}

/** A message from a load generator. `edge` is sent during a run. Each order ends with `done`, `outcome` or `failed`. */
export type Report =
  | { readonly report: 'edge'; readonly edge: 'open' | 'close' }
  | { readonly report: 'done'; readonly result: readonly GeneratorResult[] | null }
  | { readonly report: 'outcome'; readonly outcome: unknown }
  | { readonly report: 'failed'; readonly why: string };

export interface GeneratorResult extends LoadResult {
  /** The generator's CPU time during the window, in milliseconds. */
  readonly processorMs: number;
  /** Share of the window in which its event loop had work; near 1: the generator was the bottleneck. */
  readonly busy: number;
}

let sessions: Session[] = [];
const instances = new Instances();

process.on('message', (order: Order) => {
  respond(order).then(say, (error: unknown) =>
    say({ report: 'failed', why: error instanceof Error ? (error.stack ?? '') : String(error) }),
  );
});
// Exit when the parent process is gone.
process.on('disconnect', () => process.exit(1));

function say(report: Report): void {
  // The parent may already be gone, in which case this process is about to exit.
  if (process.connected) process.send?.(report);
}

async function respond(order: Order): Promise<Report> {
  switch (order.order) {
    case 'open':
    case 'fill':
    case 'run':
    case 'close':
      return { report: 'done', result: await obey(order) };
    default:
      return { report: 'outcome', outcome: await outcomeOf(order) };
  }
}

async function outcomeOf(query: Query): Promise<unknown> {
  if (query.order === 'range' || ('target' in query && query.target.client !== 'skerry'))
    throw new Error('this system needs the Go load generator');
  if (query.order === 'publish') return instances.publish(query.fleet, (sessions[0] as Session).set);
  if (query.order !== 'join') return (await import('./fleet/native-registered.ts')).respond(query);
  const joiner = await (await import('./fleet/native.ts')).nativeJoiner(query.target, query.fleet.prefix);
  return instances.join(query.fleet, joiner);
}

async function obey(order: Exclude<Order, Query>): Promise<GeneratorResult[] | null> {
  switch (order.order) {
    case 'open': {
      const { target } = order;
      sessions = await Promise.all(Array.from({ length: target.connections }, () => openSession(target)));
      return null;
    }
    case 'fill':
      await fill(order);
      return null;
    case 'run':
      return run(order.run);
    case 'close':
      await Promise.all(sessions.map((session) => session.close()));
      sessions = [];
      return null;
  }
}

async function fill(order: FillOrder): Promise<void> {
  const { keys, batch, inFlight } = order;
  const values = valuesOf(order);
  const session = sessions[0] as Session;
  let next = 0;
  const filler = async (): Promise<void> => {
    while (next < keys) {
      const from = next;
      next = Math.min(keys, next + batch);
      const entries = Array.from({ length: next - from }, (_, i): [string, string] => [
        order.prefix + keyOf(from + i),
        values[(from + i) % values.length] as string,
      ]);
      await session.fill(entries);
    }
  };
  await Promise.all(Array.from({ length: inFlight }, filler));
}

/** Of an offered load: two seconds of the highest one that is measured. */
const openMax = 20_000;

/** One result of each step; null: the system has no such call. */
async function run(options: Run): Promise<GeneratorResult[] | null> {
  const calls = sessions.map((session, index) =>
    callOf(options.workload, session, { ...options, seed: options.seed + index }),
  );
  if (calls.includes(null)) return null;
  let turn = 0;
  const call: Call = calls.length === 1 ? (calls[0] as Call) : () => (calls[turn++ % calls.length] as Call)();
  if (options.kind === 'closed') {
    const usage = new Usage();
    return [{ ...(await closedLoop(call, { ...options, onEdge: usage.edge })), ...usage.used }];
  }
  const usages = options.steps.map(() => new Usage());
  const { drainMs } = options;
  const loads = options.steps.map((step, index) => ({ ...step, drainMs, onEdge: usages[index]?.edge }));
  // Non-blocking calls time out by themselves, and a generator that shed load would do the system's job.
  const results = await openLoops(options.workload === 'try-set' ? call : withOpenMax(call, openMax), loads);
  return results.map((result, index) => ({ ...result, ...(usages[index] as Usage).used }));
}

/** What this process uses within the window. */
class Usage {
  #cpu = process.cpuUsage();
  #loop = performance.eventLoopUtilization();
  used = { processorMs: 0, busy: 0 };

  readonly edge = (edge: 'open' | 'close'): void => {
    say({ report: 'edge', edge });
    const cpu = process.cpuUsage(this.#cpu);
    const loop = performance.eventLoopUtilization(this.#loop);
    if (edge === 'close') this.used = { processorMs: (cpu.user + cpu.system) / 1_000, busy: loop.utilization };
    this.#cpu = process.cpuUsage();
    this.#loop = performance.eventLoopUtilization();
  };
}
