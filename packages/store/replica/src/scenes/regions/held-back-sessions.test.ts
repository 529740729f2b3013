import { describe, expect, it } from 'vitest';
import { regionId } from '@skerry/base';
import { partitionOf, type After, type Answer, type ClientRequest } from '@skerry/api';
import { evict } from '../../testing/evictions.ts';
import { RegionsWorld, type RegionsOptions } from '../../testing/regions-world.ts';
import { k0, k1, k2, partitionCount, put, read, txn } from '../../testing/spanning.ts';
import { isSplit } from '../../testing/splits.ts';
import { get, set, swap, valueOf, type Call } from '../../testing/world.ts';

type Operation = ClientRequest['operation'];

const list: Operation = { kind: 'list', prefix: '', after: '', limit: 10, consistent: false, keysOnly: false };
const watch = (key: string): Operation => ({ kind: 'watch', key, prefix: false, cursor: '' });
/** A second key in the partition of `k1`. */
const other = Array.from({ length: 20 }, (_, i) => `other${i}`).find((key) => partitionOf(key, partitionCount) === 1)!;

/** Like the clients of every release, a session names only the positions that the node has not reported. */
class Session {
  readonly #world: RegionsWorld;
  readonly #token: Map<number, Map<After['partitions'][number]['positions'][number]['origin'], number>> = new Map();

  constructor(world: RegionsWorld) {
    this.#world = world;
  }

  /** `at` is a region and a node, as in `r2/n1`. */
  call(at: string, operation: Operation, wait: Omit<After, 'partitions'> = { waitMs: 20 }): Call {
    const [region = '', node = ''] = at.split('/');
    const partitions = this.#reportOf(at).flatMap(({ partition, positions: reported }) => {
      const positions = Array.from(this.#token.get(partition) ?? [], ([origin, sequence]) => ({
        origin,
        sequence,
      })).filter(({ origin, sequence }) => (reported.find((one) => one.origin === origin)?.sequence ?? 0) < sequence);
      return positions.length === 0 ? [] : { partition, positions, dots: [] };
    });
    const after = partitions.length > 0 && { after: { ...wait, partitions } };
    return this.#world.call(region, operation, { node, ...after });
  }

  ask(at: string, operation: Operation, wait?: Omit<After, 'partitions'>): Answer {
    const answer = this.#world.settle(this.call(at, operation, wait));
    for (const { partition, positions } of this.#reportOf(at)) {
      const known = this.#token.get(partition) ?? new Map();
      this.#token.set(partition, known);
      for (const { origin, sequence } of positions) known.set(origin, Math.max(sequence, known.get(origin) ?? 0));
    }
    return answer;
  }

  #reportOf(at: string) {
    const [region = '', node = ''] = at.split('/');
    return this.#world.world(region).core(node).status.seen().partitions;
  }
}

function regions(options: RegionsOptions): RegionsWorld {
  const world = new RegionsWorld({ partitionCount, ...options });
  world.awaitLeaders();
  world.run(options.replication === undefined ? 2_500 : 4_000);
  return world;
}

/** The session writes `k1` and `k2` twice in r1. The other regions hold back the second write of `k1`, because they lack that of `k2`. */
function writeHalfReplicated(world: RegionsWorld): Session {
  const session = new Session(world);
  session.ask('r1/n1', txn([put(k1, 'old'), put(k2, 'old')]));
  world.run(500);
  world.passes = (_, __, { kind }, partition) => kind !== 'entries' || partition !== 2;
  session.ask('r1/n1', txn([put(k1, 'new'), put(k2, 'new')]));
  world.run(300);
  return session;
}

describe('a session whose write another region has received but holds back (I13)', () => {
  it.each<[string, RegionsOptions]>([
    ['every node hosts every partition', { nodes: [1, 2] }],
    ['partitions are placed', { nodes: [1, 3], replication: 2 }],
    ['the link has a log', { nodes: [1, 1], linkHasLog: true }],
  ])('gets `behind` from every call at every node there, until the write is applied: %s', (_, options) => {
    const world = regions(options);
    const session = new Session(world);
    // A link's log would bypass the filter of frames.
    world.logsStall = true;
    world.passes = (_from, _to, { kind }, partition) => kind !== 'entries' || partition !== 2;
    session.ask('r1/n1', txn([put(k1, 'new'), put(k2, 'new')]));
    const there = world.world('r2');
    world.until(() => !there.core(there.leader(1)!).replicasForTests[1]!.state.regions.arrivals.isEmpty);
    const operations = [get(k1, false), get(k1), list, watch(k1), read(k1, k0), swap(k1, 'v', 'neither')];
    for (const node of there.names)
      for (const operation of [...operations, ...operations])
        expect(session.ask(`r2/${node}`, operation), `${operation.kind} at ${node}`).toMatchObject({ behind: true });
    world.passes = () => true;
    world.logsStall = false;
    for (const node of there.names) {
      const answer = session.ask(`r2/${node}`, get(k1, false), { waitMs: 5_000 });
      expect([valueOf(answer), 'behind' in answer]).toEqual(['new', false]);
    }
  });

  it('gets `behind` after the partitions have split', () => {
    const world = regions({ nodes: [1, 1] });
    world.ask('r1', { kind: 'splitPartitions', count: 2 * partitionCount }, { client: 'operator' });
    world.until(() => world.regions.every((region) => isSplit(world.world(region), 2 * partitionCount)));
    const late = world
      .world('r1')
      .core('n1')
      .replicasForTests.find(({ state }) => state.owns(k2))!;
    const number = late.nodeContext.slices.numberOf(late.id);
    const session = new Session(world);
    world.passes = (_, __, { kind }, partition) => kind !== 'entries' || partition !== number;
    session.ask('r1/n1', txn([put(k1, 'new'), put(k2, 'new')]));
    world.run(1_000);
    for (const operation of [get(k1, false), get(k1), watch(k1)])
      expect(session.ask('r2/n1', operation)).toMatchObject({ behind: true });
  });

  it('reads other keys of the partition without `behind`, and with `once` waits for the held key only the first time', () => {
    const world = regions({ nodes: [1, 1] });
    const session = writeHalfReplicated(world);
    expect(session.ask('r2/n1', get(other))).not.toHaveProperty('behind');
    const waitedMs = (): number => {
      const startMs = world.nowMs;
      expect(session.ask('r2/n1', get(k1, false), { waitMs: 500, once: true })).toMatchObject({ behind: true });
      return world.nowMs - startMs;
    };
    expect(waitedMs()).toBeGreaterThanOrEqual(500);
    expect(waitedMs()).toBeLessThan(10);
  });
});

it('once held-back entries of a lost region are discarded, only the sessions that had seen them get `behind`, and at once', () => {
  const world = regions({ nodes: [1, 1] });
  const writer = writeHalfReplicated(world);
  const [early, late] = [new Session(world), new Session(world)];
  early.ask('r2/n1', get(k1));
  world.stopRegion('r1');
  evict(world, 'r2', 'r1');
  world.ask('r2', { kind: 'forceVoters', region: regionId('r1'), voting: false });
  expect(world.ask('r2', { kind: 'removeRegion', region: regionId('r1') })).toEqual({ kind: 'done' });
  const { state } = world.world('r2').core('n1').replicasForTests[1]!;
  for (const isReached of [() => state.regions.arrivals.isEmpty, () => state.header.retired !== undefined]) {
    world.until(isReached, 45_000);
    const startMs = world.nowMs;
    for (const operation of [get(k1, false), get(k1), get(k1, false)]) {
      const answers = [writer, early, late].map((session) => session.ask('r2/n1', operation, { waitMs: 5_000 }));
      expect(answers.map(valueOf)).toEqual(['old', 'old', 'old']);
      expect(answers.map((answer) => 'behind' in answer)).toEqual([true, false, false]);
    }
    expect(world.nowMs - startMs).toBeLessThan(1_000);
  }
});

describe('a session that began in a region which holds back entries', () => {
  it('never waits for them in that region', () => {
    const world = regions({ nodes: [1, 3], replication: 2 });
    writeHalfReplicated(world);
    const session = new Session(world);
    for (const node of world.world('r2').names) {
      const answer = session.ask(`r2/${node}`, get(k1, false));
      expect([valueOf(answer), 'behind' in answer]).toEqual(['old', false]);
      for (const operation of [list, watch(k1)])
        expect(session.ask(`r2/${node}`, operation)).not.toHaveProperty('behind');
    }
  });

  it('does not lose a write that overtook them when it moves to another region', () => {
    const world = regions({ nodes: [1, 1, 1] });
    writeHalfReplicated(world);
    world.passes = (_, to, { kind }, partition) => kind !== 'entries' || (partition !== 2 && to !== 'r3');
    world.ask('r1', set(other, 'v'));
    const session = new Session(world);
    world.until(() => valueOf(session.ask('r2/n1', get(other))) === 'v');
    expect(session.ask('r3/n1', get(other))).toMatchObject({ value: null, behind: true });
  });

  it('is told by a read of any key that another region holds back one of its entries, unless it is stateless', () => {
    const world = regions({ nodes: [1, 1, 1] });
    writeHalfReplicated(world);
    const session = new Session(world);
    session.ask('r2/n1', get(k1));
    // Without `behind`, a client would take r2's mark for confirmed, and never name it to this node again.
    expect(session.ask('r3/n1', get(other))).toMatchObject({ behind: true });
    expect(session.ask('r3/n1', get(other), { waitMs: 20, once: true })).not.toHaveProperty('behind');
  });

  it('does not read backwards at a replica that has received the same entries, but applied fewer', () => {
    const world = regions({ nodes: [1, 3] });
    writeHalfReplicated(world);
    world.passes = (_, __, { kind }, partition) => kind !== 'entries' || partition === 1;
    world.ask('r1', txn([put(other, 'new'), put(k0, 'new')]));
    world.run(300);
    const there = world.world('r2');
    const lagging = there.names.find((name) => name !== there.leader(0) && name !== there.leader(1))!;
    there.passes = (_, to, message) => to !== lagging || !('partition' in message) || message.partition !== 1;
    world.passes = (_, __, { kind }, partition) => kind !== 'entries' || partition !== 2;
    const session = new Session(world);
    world.until(() => valueOf(session.ask(`r2/${there.leader(1)}`, get(other))) === 'new');
    expect(session.ask(`r2/${lagging}`, get(other, false))).toMatchObject({ value: null, behind: true });
  });
});

it('a forwarded watch does not send an older state than its node has reported, without `behind`', () => {
  const world = regions({ nodes: [4], replication: 3 });
  const region = world.world('r1');
  const hosts = (name: string): boolean => region.core(name).replicasForTests[1]!.hasState;
  world.until(() => !region.names.every(hosts));
  const [outsider, leader] = [region.names.find((name) => !hosts(name))!, region.leader(1)!];
  const [lagging, current] = region.names.filter((name) => hosts(name) && name !== leader);
  region.passes = (_, to, message) => to !== lagging || !('partition' in message) || message.partition !== 1;
  const session = new Session(world);
  session.ask(`r1/${outsider}`, set(k1, 'new'));
  for (const name of [leader, current!]) region.cut(outsider, name);
  const watching = session.call(`r1/${outsider}`, watch(k1));
  expect(world.settle(watching)).toMatchObject({ reset: 'last', events: [], behind: true });
  region.passes = () => true;
  world.until(() => watching.answer?.kind === 'watch' && watching.answer.behind !== true);
  expect(watching.answer).toMatchObject({ reset: 'last', events: [{ key: k1 }] });
});

it.each<[string, (i: number) => string[]]>([
  ['the same keys', () => [k0, k1, k2]],
  [
    'changing pairs of keys',
    (i: number) =>
      [
        [k0, k2],
        [k0, k2],
        [k0, k2],
        [k1, k2],
      ][i % 4]!,
  ],
])(
  'a region with placed partitions and slow disks applies a backlog of transactions on %s with few attempts',
  (_, keysOf) => {
    const world = regions({ nodes: [1, 3], replication: 1 });
    const there = world.world('r2');
    const count = 20;
    world.passes = (_from, _to, { kind }) => kind !== 'entries';
    for (let i = 0; i < count; i++) world.ask('r1', txn(keysOf(i).map((key) => put(key, `${i}`))));
    there.syncEveryMs = 20;
    world.passes = () => true;
    const { state } = there.core(there.leader(2)!).replicasForTests[2]!;
    world.until(() => !state.regions.arrivals.isEmpty);
    const attempts = new Set<string>();
    world.until(() => {
      for (const name of state.crossPartition.prepared.keys()) attempts.add(name);
      return state.regions.arrivals.isEmpty;
    }, 250 * count);
    expect(attempts.size).toBeGreaterThanOrEqual(count);
    // An attempt can be too early once for each transaction.
    expect(attempts.size).toBeLessThanOrEqual(2 * count);
  },
);
