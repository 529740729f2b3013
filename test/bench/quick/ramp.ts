import { goodputsOf, measureOverload, measureRamp, withFiveNodes, type Ramp } from '../experiments/ramp.ts';
import type { Finding, Findings } from '../figures.ts';
import type { Collected, QuickOptions } from './part.ts';

/** The fixed ramp on Skerry and etcd, and Skerry under multiples of its own saturation rate. */
export async function measureFiveNodes(options: QuickOptions, { findings, ramps }: Collected): Promise<void> {
  const { skerry, systems, stepMs, say } = options;
  say('Ramp: Skerry on five nodes…');
  const ours = await withFiveNodes(skerry, options, async (measured) => {
    // This comes first, because a backlog of the ramp's blocking calls would lower the measured saturation rate.
    Object.assign(findings, overloadFindings(await measureOverload(measured, stepMs)));
    const ramp = await measureRamp(measured, stepMs);
    ramps.push(ramp);
    return ramp;
  });
  const etcd = systems.find(({ id }) => id === 'etcd');
  if (etcd === undefined) {
    findings['ramp-vs-etcd'] = { value: null, note: 'etcd is not available' };
    return;
  }
  say('Ramp: etcd on five nodes…');
  const theirs = await withFiveNodes(etcd, options, (measured) => measureRamp(measured, stepMs));
  ramps.push(theirs);
  findings['ramp-vs-etcd'] = topStepRatio(ours, theirs);
}

function topStepRatio(...ramps: readonly [ours: Ramp, theirs: Ramp]): Finding {
  // A system that works off a backlog can exceed the offered rate, which is no merit.
  const [ours = 0, theirs = 0] = ramps.map((ramp) =>
    Math.min(goodputsOf(ramp).at(-1) ?? 0, ramp.steps.at(-1)?.offeredPerSecond ?? 0),
  );
  const note = `skerry ${Math.round(ours)}/s; etcd ${Math.round(theirs)}/s; one run of each`;
  return { value: theirs === 0 ? null : ours / theirs, note };
}

/** The first step offers the saturation rate, and the others overload the cluster. */
export function overloadFindings(ramp: Ramp): Findings {
  const goodputs = goodputsOf(ramp);
  const overloaded = ramp.steps.slice(1).map(({ measurement }) => measurement);
  const peak = Math.max(ramp.steps[0]?.offeredPerSecond ?? 0, ...goodputs);
  const listOf = (values: readonly number[]): string => values.map((value) => Math.round(value)).join(', ');
  const offered = listOf(ramp.steps.map(({ offeredPerSecond }) => offeredPerSecond));
  const lateMs = Math.max(...overloaded.map(({ latenessP99Ms }) => latenessP99Ms ?? 0));
  const p99Ms = Math.max(...overloaded.map(({ latency }) => latency.p99Ms));
  const note = `offered ${offered} non-blocking sets/s; succeeded ${listOf(goodputs)}`;
  // A step cannot deliver more than it offers.
  const shares = ramp.steps.map(
    ({ offeredPerSecond }, step) => (goodputs[step] ?? 0) / Math.min(offeredPerSecond, peak),
  );
  if (peak > 0.9 * (ramp.steps.at(-1)?.offeredPerSecond ?? 0)) {
    const unloaded = {
      value: null,
      note: `the cluster was not overloaded, because saturation was underestimated: ${note}`,
    };
    return { 'ramp-success': unloaded, 'ramp-p99': unloaded };
  }
  return {
    'ramp-success': { value: Math.min(...shares.slice(1)), note },
    'ramp-p99': Number.isNaN(p99Ms)
      ? { value: null, note: 'no call of an overloaded step succeeded' }
      : { value: p99Ms, note: `from the due time; the generator itself was ${Math.round(lateMs)} ms late at p99` },
  };
}
