import { clientId, utf8Encode } from '@skerry/base';
import { partitionOf, type RequestMessage } from '@skerry/protocol';
import { until } from '../testing/until.ts';
import { NodeCore } from '@skerry/replica';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { bootstrapToken, outcomeOf, SecureRegion, setOf, TokenClient } from '../testing/secure-region.ts';
import { TestRegion } from '../testing/region.ts';
import { TestClient } from '../testing/test-client.ts';

type Operation = RequestMessage['operation'];

const all = ['read', 'write', 'watch'];
const ttlMs = 600_000;

/** Every operation that uses a lease, on a key that the caller may write. */
function usesOf(lease: string, key: string): readonly Operation[] {
  const value = utf8Encode('x');
  return [
    setOf(key, 'x', lease),
    { kind: 'swap', key, newValue: value, oldValue: value, lease },
    { kind: 'txn', compares: [], then: [], otherwise: [{ kind: 'set', key, value, lease }] },
    { kind: 'leaseKeepAlive', lease, key },
    { kind: 'renewLeases', leases: [lease], key },
    { kind: 'leaseRevoke', lease, key },
  ];
}

async function outcomesOf(client: TokenClient, operations: readonly Operation[]): Promise<string[]> {
  const outcomes = [];
  for (const operation of operations) outcomes.push(outcomeOf(await client.ask(operation)));
  return outcomes;
}

const forbidden = Array.from({ length: 6 }, () => 'FORBIDDEN');
const allowed = ['key', 'key', 'txn', 'lease', 'renewed', 'lease'];

describe('a lease in a region of three nodes', () => {
  let secure: SecureRegion;
  let owner: TokenClient;
  let successor: TokenClient;
  let other: TokenClient;

  beforeAll(async () => {
    secure = await SecureRegion.start(['a', 'b', 'c'], { partitions: 1 });
    const [, b, c] = secure.region.running().map(({ server }) => server);
    owner = await secure.connect(await secure.token('owner', [{ prefix: 'a/', allow: all }]));
    successor = await secure.connect(await secure.token('successor', [{ prefix: 'a/', allow: all }]), b);
    const rules = [
      { prefix: 'b/', allow: all },
      { prefix: 'a/', allow: ['read'] },
    ];
    other = await secure.connect(await secure.token('other', rules), c);
  });
  afterAll(() => secure.region.stop());

  test('cannot be used by a token that may only read its key, even before a key is attached', async () => {
    await owner.ask({ kind: 'leaseGrant', lease: 'worker-1', key: 'a/lock', ttlMs });
    expect(await outcomesOf(other, usesOf('worker-1', 'b/own'))).toEqual(forbidden);
    await owner.ask(setOf('a/lock', 'held', 'worker-1'));
    expect(await outcomesOf(other, usesOf('worker-1', 'b/own'))).toEqual(forbidden);
    expect(await owner.value('a/lock')).toBe('held');
  });

  test('can be used by another token that may write its key, and its name is free after revocation', async () => {
    await owner.ask({ kind: 'leaseGrant', lease: 'rotated', key: 'a/r', ttlMs });
    expect(await outcomesOf(successor, usesOf('rotated', 'a/r'))).toEqual(allowed);
    await other.ask({ kind: 'leaseGrant', lease: 'rotated', key: 'b/r', ttlMs });
    expect(await outcomesOf(owner, usesOf('rotated', 'a/r'))).toEqual(forbidden);
    expect(await outcomesOf(other, usesOf('rotated', 'b/r'))).toEqual(allowed);
  });

  test("that belongs to another token is reported as ended by a batch renewal, which still renews the caller's own leases", async () => {
    await owner.ask({ kind: 'leaseGrant', lease: 'theirs', key: 'a/t', ttlMs });
    await other.ask({ kind: 'leaseGrant', lease: 'mine', key: 'b/m', ttlMs });
    const answer = await other.ask({ kind: 'renewLeases', leases: ['theirs', 'mine'], key: 'b/m' });
    expect(answer).toEqual({ kind: 'renewed', ended: ['theirs'], timeout: false });
  });

  test('is renewed without a consistent read, but not by another token or a revoked one', async () => {
    const holder = await secure.connect(await secure.token('holder', [{ prefix: 'a/', allow: all }]));
    const renewal = { kind: 'leaseKeepAlive', lease: 'held', key: 'a/held' } as const;
    await holder.ask({ ...renewal, kind: 'leaseGrant', ttlMs });
    await outcomesOf(holder, [renewal, renewal]);
    const request = vi.spyOn(NodeCore.prototype, 'request');
    const served = (): string[] =>
      request.mock.calls.map(([, { operation }]) => operation.kind).filter((kind) => /lease/i.test(kind));
    expect(await holder.ask(renewal)).toMatchObject({ outcome: 'applied' });
    expect(served()).toEqual(['leaseKeepAlive']);
    expect(outcomeOf(await other.ask({ ...renewal, key: 'b/own' }))).toBe('FORBIDDEN');
    await secure.http('DELETE /v1/access/tokens/holder');
    request.mockClear();
    holder.socket.request(99, { kind: 'renewLeases', leases: ['held'], key: 'a/held' });
    await until('the node closes the connection', () => holder.socket.of('goodbye').length > 0);
    expect(served()).toEqual([]);
    request.mockRestore();
  });

  test('cannot be taken over by a grant that uses a client ID reserved for nodes', async () => {
    await owner.ask({ kind: 'leaseGrant', lease: 'kept', key: 'a/k', ttlMs });
    await owner.ask(setOf('a/k', 'held', 'kept'));
    const reserved = clientId(other.client.slice(0, 12).padEnd(32, 'f'));
    const answer = await other.ask({ kind: 'leaseGrant', lease: 'kept', key: 'b/k', ttlMs }, { client: reserved });
    expect([outcomeOf(answer), await owner.value('a/k')]).toEqual(['FORBIDDEN', 'held']);
  });

  test('keeps writes in order: a later plain write of a key does not overtake the write that attaches the key', async () => {
    await owner.ask({ kind: 'leaseGrant', lease: 'ordered', key: 'a/o', ttlMs });
    await Promise.all([owner.ask(setOf('a/o', 'first', 'ordered')), owner.ask(setOf('a/o', 'second'))]);
    expect(await owner.value('a/o')).toBe('second');
  });

  test('stays protected from other tokens in both halves of a partition split, whether it was granted before or after the split', async () => {
    const admin = await secure.connect(bootstrapToken);
    const names = ['s1', 's2', 's3', 's4'];
    for (const lease of names) await owner.ask({ kind: 'leaseGrant', lease, key: 'a/s', ttlMs });
    expect(outcomeOf(await admin.ask({ kind: 'splitPartitions', count: 2 }))).toBe('done');
    await owner.ask({ kind: 'leaseGrant', lease: 'later', key: 'a/s', ttlMs });
    const keys = [0, 1].map((half) => ['b/1', 'b/2', 'b/3', 'b/4', 'b/5'].find((key) => partitionOf(key, 2) === half));
    for (const lease of [...names, 'later']) {
      for (const key of keys) expect(outcomeOf(await other.ask(setOf(key ?? '', 'x', lease)))).toBe('FORBIDDEN');
      expect(outcomeOf(await other.ask({ kind: 'leaseRevoke', lease, key: 'b/1' }))).toBe('FORBIDDEN');
    }
    expect(await outcomesOf(owner, usesOf('later', 'a/s'))).toEqual(allowed);
  });
});

describe('a lease that was granted without a key', () => {
  let secure: SecureRegion;
  let owner: TokenClient;
  let peer: TokenClient;
  let reader: TokenClient;
  let other: TokenClient;
  const grant = (lease: string): Operation => ({ kind: 'leaseGrant', lease, key: '', ttlMs });
  const query = { kind: 'leases', prefix: false, after: '', limit: 100, consistent: true } as const;

  beforeAll(async () => {
    secure = await SecureRegion.start(['a'], { partitions: 1 });
    const tokenFor = async (name: string, prefixes: string[], allow = all): Promise<TokenClient> =>
      secure.connect(
        await secure.token(
          name,
          prefixes.map((prefix) => ({ prefix, allow })),
        ),
      );
    owner = await tokenFor('owner', ['a/', 'c/']);
    peer = await tokenFor('peer', ['a/']);
    reader = await tokenFor('reader', ['a/'], ['read']);
    other = await tokenFor('other', ['b/']);
  });
  afterAll(() => secure.region.stop());

  test('needs some write access', async () => {
    expect(await outcomesOf(reader, [grant('none')])).toEqual(['FORBIDDEN']);
  });

  test('is usable only by its own token while it has no key, and then also by tokens that may write all of its keys', async () => {
    await owner.ask(grant('l'));
    expect(await outcomesOf(peer, usesOf('l', 'a/p'))).toEqual(forbidden);
    await owner.ask(setOf('a/1', 'v', 'l'));
    await owner.ask(setOf('c/1', 'v', 'l'));
    expect(await outcomesOf(peer, usesOf('l', 'a/p'))).toEqual(forbidden);
    await owner.ask(setOf('c/1', 'detached'));
    expect(await outcomesOf(other, [{ kind: 'leaseRevoke', lease: 'l', key: '' }])).toEqual(['FORBIDDEN']);
    expect(await outcomesOf(peer, usesOf('l', 'a/p'))).toEqual(allowed);
  });

  test("cannot be used in another token's transaction program, either to attach a key or to acquire a lock", async () => {
    await owner.ask({ ...grant('s'), session: { behavior: 'release', lockDelayMs: 0, description: '' } } as Operation);
    const value = utf8Encode('v');
    const programsOn = (key: string): Operation[] =>
      [
        { kind: 'put', key, value, lease: 's' } as const,
        { kind: 'lock', action: 'acquire', key, value, session: 's' } as const,
      ].map((step) => ({
        kind: 'program',
        consistent: true,
        steps: [{ kind: 'branch', conditions: [], then: [step], otherwise: [] }],
      }));
    expect(await outcomesOf(other, programsOn('b/k'))).toEqual(['FORBIDDEN', 'FORBIDDEN']);
    expect(await outcomesOf(owner, programsOn('a/k'))).toEqual(['program', 'program']);
  });

  test('is visible to its token and to readers of all its keys, and shows only keys that the caller may read', async () => {
    const admin = await secure.connect(bootstrapToken);
    for (const lease of ['v.1', 'v.2', 'v.3']) await owner.ask(grant(lease));
    await owner.ask({ kind: 'leaseGrant', lease: 'v.4', key: 'a/native', ttlMs });
    await owner.ask(setOf('a/2', 'v', 'v.2'));
    await owner.ask(setOf('a/3', 'v', 'v.3'));
    await admin.ask(setOf('b/3', 'v', 'v.3'));
    const listing = { ...query, name: 'v.', prefix: true };
    const of = (...leases: string[]): object => ({ entries: leases.map((lease) => ({ lease })), next: null });
    expect(await owner.ask(listing)).toMatchObject(of('v.1', 'v.2', 'v.3', 'v.4'));
    expect(await reader.ask(listing)).toMatchObject(of('v.2', 'v.4'));
    expect(await other.ask({ ...listing, limit: 1 })).toMatchObject(of());
    expect(await outcomesOf(reader, [{ ...query, name: 'v.3' }])).toEqual(['FORBIDDEN']);
    expect(await owner.ask({ ...query, name: 'v.3' })).toMatchObject({ entries: [{ keys: ['a/3'] }] });
    expect(await admin.ask({ ...query, name: 'v.3' })).toMatchObject({ entries: [{ keys: ['a/3', 'b/3'] }] });
    expect(await admin.ask({ ...query, name: 'v.4' })).toMatchObject({ entries: [{ keys: [] }] });
  });
});

test('using a lease that was stored without its owning key, as in version 0.2, needs write access to every attached key', async ({
  onTestFinished,
}) => {
  // Without access control, a grant is stored as 0.2 stored it.
  const region = await TestRegion.start(['a'], { partitions: 1 });
  onTestFinished(() => region.stop());
  await region.untilReady('a');
  const open = new TokenClient(await TestClient.greeted(region.node('a').server?.clientUrl ?? ''));
  for (const [lease, keys] of Object.entries({ own: ['a/1', 'a/2', 'c/1'], mixed: ['a/3', 'b/3', 'c/3'] })) {
    await open.ask({ kind: 'leaseGrant', lease, key: 'z', ttlMs });
    for (const key of keys) await open.ask(setOf(key, 'held', lease));
  }
  await region.kill('a');
  await region.startNode('a', { bootstrap: ['a'], bootstrapToken });
  await region.untilReady('a');
  const secure = new SecureRegion(region);
  const rules = ['a/', 'c/'].map((prefix) => ({ prefix, allow: all }));
  const owner = await secure.connect(await secure.token('owner', rules));
  expect(await outcomesOf(owner, usesOf('mixed', 'a/9'))).toEqual(forbidden);
  expect(await outcomesOf(owner, usesOf('own', 'a/9'))).toEqual(allowed);
  expect([await owner.value('a/1'), await owner.value('a/3')]).toEqual([null, 'held']);
});
