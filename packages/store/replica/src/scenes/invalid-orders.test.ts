import { nodeId, regionId } from '@skerry/base';
import { partitionOf, type ControlOperation, type MemberSpec } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { commandBytes } from '../state/command.ts';
import type { DirectoryEntry } from '../node/core-api.ts';
import { World } from '../testing/world.ts';

const member = (change: Partial<MemberSpec> = {}): MemberSpec => ({
  node: nodeId('d'),
  peerUrl: 'ws://d:7141',
  clientUrl: 'ws://d:7140',
  adminUrl: 'http://d:7142',
  learner: true,
  replica: null,
  ...change,
});
const add = (...members: MemberSpec[]): ControlOperation => ({ kind: 'changeMembers', add: members, remove: [] });
const addRegion = (...urls: string[]): ControlOperation => ({ kind: 'addRegion', region: regionId('south'), urls });
const many = Array.from({ length: 65 }, (_, i) => `m${i}`);

function running(): World {
  const world = new World();
  world.awaitLeader();
  // Until the members have announced themselves.
  world.run(500);
  return world;
}

describe('a change of members or regions', () => {
  const unchanged = running();

  it.each<[string, ControlOperation, string]>([
    ['a peer address without a scheme', add(member({ peerUrl: '127.0.0.1:7141' })), '"127.0.0.1:7141" is not a valid'],
    ['a host name in place of the scheme', add(member({ peerUrl: 'localhost:7141' })), 'use ws://host:port'],
    ['a fragment', add(member({ peerUrl: 'ws://d:7141#x' })), 'valid peer address for d'],
    ['a port out of range', add(member({ peerUrl: 'ws://d:71410' })), 'valid peer address'],
    ['an overlong address', add(member({ peerUrl: `ws://d/${'x'.repeat(2_000)}` })), 'the limit is 1024'],
    ['an invalid client address', add(member({ clientUrl: 'ws//d' })), 'valid client address'],
    ['an invalid admin address', add(member({ adminUrl: 'ws://d:7142' })), 'use http://host:port'],
    ['one node twice', add(member(), member({ learner: false })), 'd is named more than once'],
    ['too many nodes', add(...many.map((name) => member({ node: nodeId(name) }))), 'at most 64'],
    [
      'one node both added and removed',
      { kind: 'changeMembers', add: [member({ node: nodeId('n2') })], remove: [nodeId('n2')] },
      'n2 is named more than once',
    ],
    ['no voter left', add(...['n1', 'n2', 'n3'].map((name) => member({ node: nodeId(name) }))), 'the last voter'],
    ['an invalid region address', addRegion('ws://a:1', '127.0.0.1:7211'), 'valid peer address for region south'],
    ['too many region addresses', addRegion(...many.map((name) => `ws://${name}`)), 'at most 64'],
  ])('is rejected with %s', (_, operation, detail) => {
    const answer = unchanged.settle(unchanged.call(unchanged.awaitLeader(), operation, { timeoutMs: 1_000 }));
    expect(answer).toMatchObject({ kind: 'error', code: 'BAD_REQUEST', detail: expect.stringContaining(detail) });
  });

  it.each<Partial<MemberSpec>>([
    { peerUrl: '', clientUrl: '', adminUrl: '' },
    { peerUrl: 'http://d:7141', clientUrl: 'd:7140' },
    { peerUrl: 'wss://[::1]:7141/path', adminUrl: 'https://d/admin' },
  ])('is accepted with unusual addresses that work: %o', (addresses) => {
    const world = running();
    expect(world.settle(world.call(world.awaitLeader(), add(member(addresses))))).toEqual({ kind: 'done' });
  });
});

it('invalid addresses that version 0.2 committed are never dialed or published, and their member can be removed', () => {
  const world = running();
  const leader = world.awaitLeader();
  const published: DirectoryEntry[] = [];
  const deliver = world.deliver.bind(world);
  world.deliver = (name, effects) => {
    published.push(...(effects?.directory ?? []).filter(({ node }) => node === 'd'));
    deliver(name, effects);
  };
  const typos = member({ peerUrl: '127.0.0.1:7141', clientUrl: '?', adminUrl: '127.0.0.1:7142', learner: false });
  const commands = [commandBytes({ kind: 'memberSet', member: { ...typos, announced: false } })];
  const follower = world.names.find((name) => name !== leader)!;
  world.linkEvent(leader, (core, now) =>
    core.receive(follower, { kind: 'forward', partition: 0 as never, number: 0, commands }, now),
  );
  world.run(500);
  for (const name of world.names) world.crash(name);
  for (const name of world.names) world.start(name);
  const removal = { kind: 'changeMembers', add: [], remove: [typos.node] } as const;
  expect(world.settle(world.call(world.awaitLeader(), removal))).toEqual({ kind: 'done' });
  expect(new Set(published.flatMap(({ peerUrl, clientUrl, adminUrl }) => [peerUrl, clientUrl, adminUrl]))).toEqual(
    new Set(['']),
  );
});

it("a node validates a request even if it does not host the request's partition", () => {
  const world = new World({ partitionCount: 2, replication: 1 });
  const lacking = (): string | undefined =>
    world.names.find((name) => world.core(name).status.node().partitions[1]?.role === 'elsewhere');
  world.until(() => lacking() !== undefined, 30_000);
  const keys = Array.from({ length: 20 }, (_, i) => `${'k'.repeat(2_000)}${i}`);
  const key = keys.find((one) => partitionOf(one, 2) === 1)!;
  const answer = world.settle(world.call(lacking()!, { kind: 'watch', key, prefix: false, cursor: '' }));
  expect(answer).toMatchObject({ kind: 'error', code: 'KEY_TOO_LONG' });
});
