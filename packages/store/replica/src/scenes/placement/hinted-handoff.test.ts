import { describe, expect, it } from 'vitest';
import type { Answer, ControlOperation, Operation } from '@skerry/api';
import { nodeId, replicaId, utf8Encode } from '@skerry/base';
import { k0, k1, partitionCount, region } from '../../testing/spanning.ts';
import { get, set, swap, valueOf, type World, type WorldOptions } from '../../testing/world.ts';

const partition = 1;
const others = Array.from({ length: partitionCount - 1 }, (_, i) => i + 1);

/** A region of seven nodes, three of which host the partition of `k1`. */
function placed(options: WorldOptions = {}): { world: World; holders: string[]; rest: string[] } {
  const world = region({ nodeCount: 7, replication: 3, ...options });
  const holdersOf = (id: number): string[] =>
    world.names.filter((name) => world.core(name).replicasForTests[id]!.hasState);
  world.until(() => others.every((id) => holdersOf(id).length === 3 && world.leader(id) !== null), 60_000);
  world.run(1_500);
  const holders = holdersOf(partition);
  return { world, holders, rest: world.names.filter((name) => !holders.includes(name)) };
}

/** The number of hints that each node has in memory, which after a restart equals the number on its disk. */
function kept(world: World, names: readonly string[]): number[] {
  return names.map((name) => world.core(name).replicasForTests[partition]!.pending.count);
}

function crashAll(world: World, names: readonly string[]): void {
  for (const name of names) world.crash(name);
}

function startAll(world: World, names: readonly string[]): void {
  for (const name of names) world.start(name);
}

function receiptOf(answer: Answer): string {
  if (answer.kind !== 'key' || answer.receipt === undefined) throw new Error(`no receipt: ${JSON.stringify(answer)}`);
  return answer.receipt;
}

function receipt(text: string, wait: boolean): ControlOperation {
  return { kind: 'receipt', receipt: text, wait };
}

function add(key: string, amount: number): Operation {
  return { kind: 'update', key, change: { type: 'counter', action: 'add', amount }, consistent: false };
}

describe.each(['crash', 'pause'] as const)('after a %s of every replica, a quorum-less write', (fault) => {
  it.each([
    ['reports `behind` if its session has seen a write that the node may lack', 1, true],
    ['does not report `behind` if its session has seen only other partitions', 2, undefined],
  ])('%s', (_, seenIn, behind) => {
    const { world, holders, rest } = placed();
    for (const name of holders) world[fault](name);
    const positions = [{ origin: replicaId(999), sequence: 1 }];
    const after = { waitMs: 1_000, partitions: [{ partition: seenIn, positions, dots: [] }] };
    const answer = world.settle(world.call(rest[0]!, set(k1, 'v', false), { after }), 1_000);
    expect(answer).toMatchObject({ valid: true });
    expect('behind' in answer ? answer.behind : undefined).toBe(behind);
  });
});

describe('a region in which all replicas of a partition are down', () => {
  it('accepts and serves quorum-less writes at every other node, and promotes each once when the replicas are back', () => {
    const { world, holders, rest } = placed();
    const before = world.settle(world.call(rest[0]!, set(k1, 'before')));
    crashAll(world, holders);
    const receipts: string[] = [];
    for (const name of rest) {
      const answer = world.settle(world.call(name, set(k1, `of ${name}`, false), { timeoutMs: 1_000 }), 300);
      expect(answer).toMatchObject({ valid: true, timeout: false });
      receipts.push(receiptOf(answer));
      expect(world.settle(world.call(name, receipt(receipts.at(-1)!, false)))).toMatchObject({ state: 'accepted' });
      world.run(100);
      for (const other of rest) {
        const seen = world.settle(world.call(other, get(k1, false), { timeoutMs: 1_000 }), 300);
        expect(seen).toMatchObject({ valid: true, behind: true });
        expect(valueOf(seen)).toBe(`of ${name}`);
      }
    }
    startAll(world, holders);
    for (const [i, text] of receipts.entries())
      expect(world.settle(world.call(rest[i]!, receipt(text, true)))).toMatchObject({
        state: i === rest.length - 1 ? 'promoted' : expect.stringMatching(/promoted|superseded/),
      });
    for (const name of world.names) expect(valueOf(world.settle(world.call(name, get(k1))))).toBe(`of ${rest.at(-1)}`);
    expect(before).toMatchObject({ outcome: 'applied' });
    world.until(() => kept(world, world.names).every((count) => count === 0), 5_000, 'no hints');
    world.run(200);
    // The hints are gone from the disks too.
    crashAll(world, rest);
    startAll(world, rest);
    expect(kept(world, rest)).toEqual(rest.map(() => 0));
  });

  // Depending on the delay, the other nodes are about to leave the group, have not yet learned that they must, or have
  // just deleted their replicas.
  it.each([
    [10, 3],
    [60, 5],
    [150, 7],
    [250, 3],
    [400, 5],
  ])(
    'accepts and later promotes quorum-less writes if the replicas fail %i ms after the partition moved to them (seed %i)',
    (ms, seed) => {
      const world = region({ nodeCount: 7, replication: 3, seed });
      const voters = (): readonly string[] =>
        world.core(world.leader(partition) ?? nodeId('n1')).status.node().partitions[partition]?.voters ?? [];
      world.until(() => voters().length === 3, 60_000);
      world.run(ms);
      const holders = voters();
      const rest = world.names.filter((name) => !holders.includes(name));
      crashAll(world, holders);
      for (const name of rest)
        expect(world.settle(world.call(name, set(k1, `of ${name}`, false), { timeoutMs: 1_000 }))).toMatchObject({
          valid: true,
        });
      world.run(5_000);
      for (const name of rest)
        expect(valueOf(world.settle(world.call(name, get(k1, false), { timeoutMs: 1_000 })))).toBe(`of ${rest.at(-1)}`);
      expect(Math.min(...kept(world, rest))).toBeGreaterThan(0);
      startAll(world, holders);
      expect(valueOf(world.settle(world.call(rest[0]!, get(k1))))).toBe(`of ${rest.at(-1)}`);
      world.until(() => kept(world, world.names).every((count) => count === 0), 10_000, 'no hints');
    },
  );

  it('counts an increment once, whichever nodes receive its retries', () => {
    const { world, holders, rest } = placed();
    crashAll(world, holders);
    const [a, b, c] = rest as [string, string, string];
    const name = { client: 'adder', sequence: 1 };
    for (const [i, node] of [a, b, a, c].entries())
      expect(world.settle(world.call(node, add(k1, 5), { ...name, retry: i > 0 }))).toMatchObject({ valid: true });
    startAll(world, holders);
    world.until(() => kept(world, world.names).every((count) => count === 0), 10_000, 'no hints');
    const read: Operation = { kind: 'read', key: k1, type: 'counter', consistent: true };
    expect(world.settle(world.call(a, read))).toMatchObject({ view: { type: 'counter', total: '5' } });
  });

  it('keeps hinted writes if all remaining nodes crash and the accepting node never returns', () => {
    const { world, holders, rest } = placed();
    crashAll(world, holders);
    const [taker, ...keepers] = rest as [string, ...string[]];
    world.settle(world.call(taker, set(k1, 'kept', false)));
    world.run(100);
    crashAll(world, rest);
    startAll(world, keepers);
    world.run(300);
    startAll(world, holders);
    world.until(() => world.leader(partition) !== null, 10_000);
    world.run(1_000);
    expect(valueOf(world.settle(world.call(holders[0]!, get(k1))))).toBe('kept');
  });

  it("lists a node's hinted writes as soon as one replica is back, without a majority", () => {
    const { world, holders, rest } = placed();
    crashAll(world, holders);
    const [taker] = rest as [string];
    world.settle(world.call(taker, set(k1, 'kept', false)));
    world.start(holders[0]!);
    const list: Operation = { kind: 'list', prefix: k1, after: '', limit: 10, consistent: false, keysOnly: false };
    const first = world.settle(world.call(taker, list));
    expect(first).toMatchObject({ timeout: false, entries: [{ key: k1, value: utf8Encode('kept') }] });
    world.run(500);
    for (let i = 0; i < 3; i++) expect(world.settle(world.call(taker, list, { timeoutMs: 100 }), 50)).toEqual(first);
  });

  it('counts only replicas for `w` and `r`, so that the two always overlap', () => {
    const { world, holders, rest } = placed();
    const write = (w: number): Operation => ({ ...set(k1, `w${w}`, false), w }) as Operation;
    const read = (r: number): Operation => ({ ...get(k1, false), r }) as Operation;
    expect(world.settle(world.call(rest[0]!, write(9)), 300)).toMatchObject({ valid: true });
    expect(valueOf(world.settle(world.call(rest[1]!, read(9)), 300))).toBe('w9');
    crashAll(world, holders.slice(1));
    for (const operation of [write(2), read(2)])
      expect(world.settle(world.call(holders[0]!, operation, { timeoutMs: 300 }))).toMatchObject({ timeout: true });
    world.crash(holders[0]!);
    const hinted = world.call(rest[0]!, write(3));
    world.run(1_000);
    expect(hinted.answer).toBeUndefined();
    startAll(world, holders);
    expect(world.settle(hinted)).toMatchObject({ valid: true });
    world.until(() => kept(world, world.names).every((count) => count === 0), 10_000, 'no hints');
  });

  it('eventually drops every hint, even if only the replica that accepted the write confirms it', () => {
    const world = region({ nodeCount: 4, replication: 2 });
    const holders = (): string[] =>
      world.names.filter((name) => world.core(name).replicasForTests[partition]!.hasState);
    world.until(() => holders().length === 2 && world.leader(partition) !== null, 60_000);
    world.run(1_500);
    const [holder, other] = holders() as [string, string];
    const keepers = world.names.filter((name) => name !== holder && name !== other);
    world.passes = (_, __, message) => message.kind !== 'settled';
    world.crash(other);
    world.settle(world.call(holder, set(k1, 'two', false)));
    world.until(() => kept(world, keepers).every((count) => count === 1));
    // After a restart, the hint nodes know only which node accepted the write.
    crashAll(world, keepers);
    startAll(world, [...keepers, other]);
    world.passes = (_, to, { kind }) => kind !== 'push' || to !== other;
    world.until(() => kept(world, world.names).every((count) => count === 0), 10_000, 'no hints');
  });

  it('does not serve a key for which it has no hint, and responds once a replica is back', () => {
    const { world, holders, rest } = placed();
    world.settle(world.call(rest[0]!, set(k1, 'before')));
    // Wait until the applied state is saved.
    world.run(200);
    crashAll(world, holders);
    expect(world.settle(world.call(rest[0]!, get(k1, false), { timeoutMs: 500 }))).toMatchObject({
      valid: false,
      timeout: true,
    });
    const waiting = world.call(rest[1]!, get(k1, false));
    world.run(1_000);
    expect(waiting.answer).toBeUndefined();
    world.start(holders[0]!);
    expect(valueOf(world.settle(waiting))).toBe('before');
  });

  it("promotes a node's hinted write before serving a consistent call for that key at that node", () => {
    const { world, holders, rest } = placed();
    crashAll(world, holders);
    const [a] = rest as [string];
    world.settle(world.call(a, set(k1, 'first', false)));
    const read = world.call(a, get(k1));
    const swapped = world.call(a, swap(k1, 'second', 'first'), { client: 'b' });
    expect(world.settle(world.call(a, swap(k1, 'x', 'first'), { client: 'c', timeoutMs: 300 }))).toMatchObject({
      timeout: true,
      outcome: 'notApplied',
    });
    startAll(world, holders);
    expect(valueOf(world.settle(read))).toBe('first');
    expect(world.settle(swapped)).toMatchObject({ outcome: 'applied' });
  });

  it('accepts a write if the replica that it was forwarded to is paused, and applies it once', () => {
    const { world, holders, rest } = placed();
    for (const name of holders) world.pause(name);
    const answer = world.settle(world.call(rest[0]!, add(k1, 5), { timeoutMs: 1_000 }), 700);
    expect(answer).toMatchObject({ valid: true, timeout: false });
    for (const name of holders) world.resume(name);
    world.until(() => kept(world, world.names).every((count) => count === 0), 10_000, 'no hints');
    const read: Operation = { kind: 'read', key: k1, type: 'counter', consistent: true };
    expect(world.settle(world.call(rest[0]!, read))).toMatchObject({ view: { total: '5' } });
  });

  it('reports a write as undecided if a replica committed it but the response was lost', () => {
    const { world, holders, rest } = placed();
    world.passes = (from, to) => to !== rest[0] || !holders.includes(from);
    const answer = world.settle(world.call(rest[0]!, set(k1, 'handed'), { timeoutMs: 300 }));
    expect(answer).toMatchObject({ timeout: true, outcome: 'undecided' });
    expect(valueOf(world.settle(world.call(holders[0]!, get(k1))))).toBe('handed');
  });

  it('delays the removal of a set element until a replica is back', () => {
    const { world, holders, rest } = placed();
    const element = (action: 'add' | 'remove'): Operation => ({
      kind: 'update',
      key: k1,
      change: { type: 'set', action, element: utf8Encode('x') },
      consistent: false,
    });
    world.settle(world.call(rest[0]!, element('add')));
    world.run(500);
    crashAll(world, holders);
    const removed = world.call(rest[0]!, element('remove'));
    world.run(1_000);
    expect(removed.answer).toBeUndefined();
    startAll(world, holders);
    expect(world.settle(removed)).toMatchObject({ valid: true });
    const read: Operation = { kind: 'read', key: k1, type: 'set', consistent: true };
    expect(world.settle(world.call(rest[0]!, read))).toMatchObject({ view: { elements: [] } });
  });

  it('keeps serving the other partitions', () => {
    const { world, holders, rest } = placed();
    crashAll(world, holders);
    world.awaitLeader(0);
    expect(world.settle(world.call(rest[0]!, set(k0, 'x')))).toMatchObject({ outcome: 'applied' });
  });

  it('hands hinted writes off to the new replicas if the partition moves', () => {
    const { world, holders, rest } = placed({ timing: { replaceAfterMs: 1_000 } });
    crashAll(world, holders);
    world.settle(world.call(rest[0]!, set(k1, 'kept', false)));
    const [first, second, third] = holders as [string, string, string];
    // With two of three replicas, the group has a quorum and moves to available nodes.
    startAll(world, [first, second]);
    const voters = (): readonly string[] =>
      world.core(world.leader(partition) ?? first).status.node().partitions[partition]?.voters ?? [];
    world.until(() => voters().length === 3 && !voters().includes(nodeId(third)), 60_000, 'another holder');
    for (const name of [first, ...rest]) expect(valueOf(world.settle(world.call(name, get(k1))))).toBe('kept');
    world.until(() => kept(world, [first, second, ...rest]).every((count) => count === 0), 5_000, 'no hints');
  });
});
