import type { Client } from '@skerry/client';
import { withRegion, type Region } from '../../support/harness/region.ts';
import { pause } from '../../support/harness/until.ts';
import { percentiles, type Figure, type Report, type Scenario, type ScenarioContext } from '../lib/scenario.ts';

const clientCount = 8;
const factors = [2, 4] as const;
/** Calls in flight, from all clients together, while saturation is measured. */
const saturatingCalls = 1_024;
const keyCount = 10_000;
const value = 'v'.repeat(256);
const leaseTtlMs = 2_000;
const goodputMin = 0.9;
const p99MsMax = 500;
const shareMin = 0.5;

/** What the clients got during one step. */
interface Step {
  /** Sets applied per second, by client. */
  readonly goodputs: readonly number[];
  /** Of the applied sets, from when each was due. */
  readonly latenciesMs: readonly number[];
  readonly rejected: number;
  /** Any other end of a call: undecided, or an error. */
  readonly failures: readonly string[];
}

/** One trial measures saturation and then each overload, so that a change in the machine's speed affects all of them alike. */
export const overload: Scenario = {
  name: 'overload',
  summary:
    'eight clients offer five nodes 2 and 4 times the sets that they can apply: goodput, latency, fairness, stability',
  trials: 5,
  run: (context) => withRegion({ nodes: 5 }, (region) => run(region, context)),
};

async function run(region: Region, { trials, short = false, say }: ScenarioContext): Promise<Report> {
  const stepMs = short ? 1_500 : 3_000;
  const clients = await Promise.all(
    Array.from({ length: clientCount }, (_, index) => {
      const first = index % region.nodes.length;
      return region.client([...region.nodes.slice(first), ...region.nodes.slice(0, first)]);
    }),
  );
  // The warm-up compiles the hot code, and connects the clients to the leader.
  const warm = sum((await measure(clients, { perSecond: null, stepMs: 3 * stepMs })).goodputs);
  const leases = await Promise.all(clients.map((client, index) => client.lease(leaseTtlMs, { key: `lease/${index}` })));
  const nodesOfClients = (): unknown[] => clients.map(({ connection }) => connection?.node);
  const [termBefore, nodesBefore] = [await region.term(), nodesOfClients()];
  await measure(clients, { perSecond: 4 * warm, stepMs });
  const saturations: number[] = [];
  const steps = factors.map((): Step[] => []);
  let switches = 0;
  for (let trial = 0; trial < trials; trial++) {
    saturations.push(sum((await measure(clients, { perSecond: null, stepMs })).goodputs));
    for (const [index, factor] of factors.entries()) {
      const step = await measure(clients, { perSecond: factor * median(saturations), stepMs });
      steps[index]?.push(step);
      switches = Math.max(switches, nodesOfClients().filter((node, at) => node !== nodesBefore[at]).length);
    }
    const goodputs = steps.map((list) => sum(list.at(-1)?.goodputs ?? []).toFixed(0));
    say(`sets per second at saturation: ${saturations.at(-1)?.toFixed(0)}; under overload: ${goodputs.join(', ')}`);
  }
  const series = [saturations, ...steps.map(goodputsOf)];
  const reports = factors.map((factor, index) =>
    judge(`${factor} times saturation`, steps[index] ?? [], { series, short }),
  );
  const figures: Figure[] = [
    { name: 'saturation', value: median(saturations), unit: 'per second' },
    ...reports.flatMap((report) => report.figures),
    { name: 'elections', value: (await region.term()) - termBefore, unit: 'count', max: 0 },
    { name: 'clients that switched nodes', value: switches, unit: 'count', max: 0 },
    { name: 'leases lost', value: leases.filter(({ lost }) => lost.aborted).length, unit: 'count', max: 0 },
  ];
  return { figures, violations: reports.flatMap((report) => report.violations) };
}

/**
 * `series` has the goodput of every load in each trial. Loads are compared within a trial, and the best one is the peak. A short
 * run shares the machine with other tests, so its rates are only reported.
 */
function judge(
  name: string,
  steps: readonly Step[],
  { series, short }: { series: readonly (readonly number[])[]; short: boolean },
): Report {
  const own = goodputsOf(steps);
  const goodput = Math.min(...series.map((other) => median(own.map((each, trial) => each / (other[trial] ?? 0)))));
  const share = Math.min(...steps.map(({ goodputs }) => (clientCount * Math.min(...goodputs)) / sum(goodputs)));
  const failures = steps.flatMap((step) => step.failures);
  const rejected = sum(steps.map((step) => step.rejected));
  const violations: string[] = [];
  if (!short && !(goodput >= goodputMin))
    violations.push(`${name}: goodput is ${goodput.toFixed(2)} of the peak, below ${goodputMin}`);
  if (!short && !(share >= shareMin))
    violations.push(`${name}: a client got ${share.toFixed(2)} of its share, below ${shareMin}`);
  if (!short && rejected === 0) violations.push(`${name}: no call was rejected, so the nodes were not overloaded`);
  if (failures.length > 0) violations.push(`${name}: ${failures.length} calls failed, the first with ${failures[0]}`);
  const latenciesMs = steps.flatMap((step) => step.latenciesMs);
  const figures: Figure[] = [
    { name: `${name}: goodput`, value: median(own), unit: 'per second' },
    { name: `${name}: goodput, percent of the peak`, value: Math.round(100 * goodput), unit: 'count' },
    ...percentiles(`${name}: applied set`, latenciesMs, { p99: p99MsMax }),
    { name: `${name}: smallest share of a client, percent`, value: Math.round(100 * share), unit: 'count' },
    { name: `${name}: rejected as notApplied`, value: rejected, unit: 'count' },
  ];
  return { figures, violations };
}

/** Offers `perSecond` non-blocking sets, whatever becomes of them. With null, it keeps a fixed number of blocking sets in flight. */
async function measure(
  clients: readonly Client[],
  { perSecond, stepMs }: { readonly perSecond: number | null; readonly stepMs: number },
): Promise<Step> {
  const goodputs = clients.map(() => 0);
  const latenciesMs: number[] = [];
  const failures: string[] = [];
  const options = { blocking: perSecond === null };
  const startMs = performance.now();
  const endMs = startMs + stepMs;
  let [made, open, rejected] = [0, 0, 0];
  const onError = (error: unknown): void => {
    open--;
    failures.push(String(error));
  };
  const set = (index: number, dueMs: number): void => {
    open++;
    clients[index]?.set(`key/${made++ % keyCount}`, value, options).then(({ outcome }) => {
      open--;
      if (outcome === 'notApplied') return void rejected++;
      if (outcome !== 'applied') return void failures.push(String(outcome));
      const nowMs = performance.now();
      latenciesMs.push(nowMs - dueMs);
      if (nowMs > endMs) return;
      goodputs[index] = (goodputs[index] ?? 0) + 1_000 / stepMs;
      if (perSecond === null) set(index, nowMs);
    }, onError);
  };
  if (perSecond === null) while (made < saturatingCalls) set(made % clientCount, startMs);
  const isOver = (): boolean => open === 0 && performance.now() >= endMs;
  while (!isOver()) {
    const due = ((Math.min(performance.now(), endMs) - startMs) * (perSecond ?? 0)) / 1_000;
    for (let next = made; next < due; next++) set(next % clientCount, startMs + (1_000 * next) / (perSecond ?? 1));
    await pause(10);
  }
  return { goodputs, latenciesMs, rejected, failures };
}

function goodputsOf(steps: readonly Step[]): number[] {
  return steps.map(({ goodputs }) => sum(goodputs));
}

function sum(values: readonly number[]): number {
  return values.reduce((total, each) => total + each, 0);
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN;
}
