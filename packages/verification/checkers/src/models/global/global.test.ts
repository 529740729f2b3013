import { env } from 'node:process';
import { expect, test } from 'vitest';
import { rules, type Rule } from './region.ts';
import { runSeed } from './search.ts';
import { retention, Violation, World, type Write, type WriteCall } from './world.ts';

// GLOBAL_FIRST=S GLOBAL_SEEDS=1 runs only seed S. A larger GLOBAL_SEEDS also runs the seeds that follow it.
const first = Number(env['GLOBAL_FIRST'] ?? 1);
const seedCount = Number(env['GLOBAL_SEEDS'] ?? 1_500);
const [a, b, c, d, e] = [0, 1, 2, 3, 4] as const;

function violationOf(run: () => unknown): Violation | null {
  try {
    run();
    return null;
  } catch (error) {
    if (error instanceof Violation) return error;
    throw error;
  }
}

/** The first region of the group decides the write. Only that region has the commit afterwards. */
function decide(world: World, group: readonly [number, ...number[]], write: Write): WriteCall {
  const [at] = group;
  const call = world.write(at, write);
  world.takeOver(at);
  const { outcomes } = world.region(at);
  world.connect(group, () => outcomes.has(call.request.id));
  return call;
}

function complete(world: World, group: readonly [number, ...number[]], write: Write): WriteCall {
  const call = decide(world, group, write);
  world.connect(group);
  return call;
}

/** Delivers a region's own log, and none of its copies of other logs. */
function sendLog(world: World, from: number, to: number): void {
  while (world.deliver(from, to, from));
}

/** The third step of anti-entropy merges the first key, and the fifth adopts the context. */
function repair(world: World, { from, to, steps }: { from: number; to: number; steps: number }): void {
  for (let step = 0; step < steps; step++) world.repair(from, to);
}

/** B's read gets its reports, then learns of A's last commit through `arrive`. C then reads without A and B. */
function readTwice(world: World, arrive: () => void): void {
  world.read(b);
  for (const voter of [b, c, d]) world.report(voter, b);
  arrive();
  world.connect([b]);
  world.read(c);
  world.connect([c, d, e]);
}

/** B takes over, and proposes the second write. Only A and B have the commit of the first. */
function proposeAfterUnsharedCommit(world: World): void {
  decide(world, [a, b, c, d, e], { value: 'first' });
  world.write(b, { value: 'second' });
  world.takeOver(b);
  for (const to of [c, d]) sendLog(world, b, to);
  for (const voter of [b, c, d]) world.report(voter, b);
  sendLog(world, a, b);
  world.connect([b]);
}

interface Need {
  /** The guarantee that breaks without the rule. */
  readonly breaks: Violation['kind'];
  /** A history among five regions, where the random search rarely finds one. */
  readonly script?: (world: World) => unknown;
}

const needs: Record<Rule, Need> = {
  'a voter reports only once it covers the mark': { breaks: 'undecided' },
  'a quorum confirms each report': { breaks: 'linearizability' },
  'a holder prepares': { breaks: 'agreement' },
  'a region defers a proposal that leaves a gap': {
    breaks: 'stall',
    script(world) {
      proposeAfterUnsharedCommit(world);
      // B's proposal would replace A's in all remaining regions.
      for (const to of [c, d, e]) sendLog(world, b, to);
      world.lose(a);
      world.lose(b);
      world.write(c, { value: 'third' });
    },
  },
  'a holder proposes an open proposal again': { breaks: 'agreement' },
  'a leader finishes an open proposal without a request': {
    breaks: 'stall',
    script(world) {
      decide(world, [a, b, c, d, e], { value: 'first' });
      for (const at of [b, c, d, e]) world.changeLeader(at);
      // No leader remembers the request, and a read in B must wait for the dot of this value.
      repair(world, { from: a, to: b, steps: 3 });
      world.lose(a);
    },
  },
  'a proposal is decided only under its promise': { breaks: 'undecided' },
  'timestamps are above all in the partition': { breaks: 'linearizability' },
  'a known dot writes nothing': {
    breaks: 'linearizability',
    script(world) {
      // A's commit arrives only after the others have finished the write, deleted it and collected the tombstone.
      decide(world, [a, b, c], { value: 'first' });
      complete(world, [b, c, d], { value: null });
      world.region(b).collect('a');
    },
  },
  'a write responds once a majority has its dot': { breaks: 'linearizability' },
  'a read exchanges': { breaks: 'linearizability' },
  'a read responds once a majority has its dot': {
    breaks: 'linearizability',
    script(world) {
      decide(world, [a, b, c, d, e], { value: 'first' });
      readTwice(world, () => sendLog(world, a, b));
    },
  },
  'a missing key reflects the collected deletes': {
    breaks: 'linearizability',
    script(world) {
      complete(world, [a, b, c, d, e], { value: 'first' });
      decide(world, [a, b, c, d, e], { value: null });
      readTwice(world, () => {
        sendLog(world, a, b);
        world.region(b).collect('a');
      });
    },
  },
  'a tombstone stays until the prefix covers it': {
    breaks: 'linearizability',
    script(world) {
      complete(world, [a, b, c], { value: 'first' });
      complete(world, [b, a, c], { value: null });
      sendLog(world, b, e);
      world.region(e).collect('a');
    },
  },
  'a holder skips a request that has an outcome': { breaks: 'twice' },
  'a holder skips an ID below its horizon': { breaks: 'twice' },
  'an outcome is kept by the time of its ID': { breaks: 'twice' },
  'a retry with an idempotency key must not wait for long': { breaks: 'twice' },
  'a refusal deletes an expired value': { breaks: 'linearizability' },
  'a read requests the deletion of an expired value': { breaks: 'linearizability' },
  'a region fetches a mark that the logs do not deliver': {
    breaks: 'stall',
    script(world) {
      proposeAfterUnsharedCommit(world);
      // C defers B's proposal, and D adopts C's position in B's log without it.
      sendLog(world, b, c);
      repair(world, { from: c, to: d, steps: 5 });
    },
  },
  'anti-entropy adopts the record': { breaks: 'stall' },
  'anti-entropy fetches the outcomes': { breaks: 'twice' },
  'pages of outcomes carry the horizon': {
    breaks: 'twice',
    script(world) {
      const call = complete(world, [a, b, c], { value: 'first' });
      // A drops the outcome between its digests and its page of outcomes.
      repair(world, { from: a, to: d, steps: 1 });
      world.now += 2 * retention;
      world.raiseHorizon(a);
      repair(world, { from: a, to: d, steps: 4 });
      world.retry(d, call);
      world.takeOver(d);
      world.connect([c, d, e]);
    },
  },
  'pages of values carry the collected deletes': {
    breaks: 'linearizability',
    script(world) {
      complete(world, [a, b, c, d, e], { value: 'first' });
      decide(world, [a, b, c, d, e], { value: null });
      world.region(a).collect('a');
      readTwice(world, () => repair(world, { from: a, to: b, steps: 3 }));
    },
  },
  'a commit does not pass a running anti-entropy': {
    breaks: 'linearizability',
    script(world) {
      // A has the reports that decide its write, but commits it only after anti-entropy has passed the key.
      world.write(a, { value: 'first' });
      world.takeOver(a);
      world.connect([a, b, c], () => world.chosenCount > 0);
      for (const voter of [a, b, c]) world.report(voter, a);
      complete(world, [b, c, d], { value: null });
      world.region(b).collect('a');
      repair(world, { from: b, to: a, steps: 4 });
      world.connect([a]);
      repair(world, { from: b, to: a, steps: 1 });
    },
  },
};

test(
  'in random runs of the model, global calls agree, take effect once, are linearizable and complete',
  () => {
    let [chosenCount, uncheckedCount] = [0, 0];
    for (let seed = first; seed < first + seedCount; seed++) {
      const violation = violationOf(() => {
        const world = runSeed(seed, null);
        chosenCount += world.chosenCount;
        uncheckedCount += world.uncheckedCount;
      });
      expect(violation?.message, `rerun: GLOBAL_FIRST=${seed} GLOBAL_SEEDS=1`).toBeUndefined();
    }
    if (seedCount >= 100) expect(chosenCount / seedCount).toBeGreaterThan(5);
    // The checker can give up on a history with many writes of unknown outcome.
    expect(uncheckedCount).toBeLessThanOrEqual(seedCount / 1_000);
  },
  Math.max(60_000, 10 * seedCount),
);

test.each(rules)('the model breaks a guarantee without the rule "%s"', (rule) => {
  const { breaks, script } = needs[rule];
  if (script === undefined) {
    const seeds = Array.from({ length: 2_000 }, (_, index) => index + 1);
    expect(seeds.some((seed) => violationOf(() => runSeed(seed, rule))?.kind === breaks)).toBe(true);
    return;
  }
  const outcomes = [null, rule].map((without) =>
    violationOf(() => {
      const world = new World([0, 0, 0, 0, 0], without);
      script(world);
      world.finish();
      expect(world.uncheckedCount).toBe(0);
    }),
  );
  expect(outcomes.map((violation) => violation?.kind)).toEqual([undefined, breaks]);
});
