import { regionId, utf8Encode } from '@skerry/base';
import {
  deliveryPrefix,
  recordKey,
  recordsUnder,
  reportBytesMax,
  reportLeaseMsMax,
  rolloutKeys,
  type InstanceReport,
} from '@skerry/delivery-records';
import { partitionOf, ticketText, type Answer } from '@skerry/protocol';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { bootstrapToken, outcomeOf, SecureRegion, setOf, type TokenClient } from '../../../testing/secure-region.ts';
import { until } from '../../../testing/until.ts';

const recordOf = (prefix: string) => recordKey('apply', prefix);
let secure: SecureRegion;
let admin: TokenClient;

async function clientWith(name: string, prefix: string, allow: string[]): Promise<TokenClient> {
  return secure.connect(await secure.token(name, [{ prefix, allow }]));
}

function keysIn(answer: Answer): string[] {
  if (answer.kind === 'watch') return answer.events.map(({ key }) => key);
  return answer.kind === 'list' ? answer.entries.map(({ key }) => key) : [outcomeOf(answer)];
}

const list = (prefix: string) =>
  ({ kind: 'list', prefix, after: '', limit: 100, keysOnly: true, consistent: true }) as const;
const watch = (key: string) => ({ kind: 'watch', key, prefix: true, cursor: '' }) as const;

beforeAll(async () => {
  secure = await SecureRegion.start(['a'], { partitions: 2 });
  admin = await secure.connect(bootstrapToken);
  const isSet = async () => outcomeOf(await admin.ask(setOf(recordOf('shop/'), '{}'))) === 'key';
  await until('the cluster is finalized', isSet, 20_000);
  await admin.ask(setOf(recordOf('bank/loans/'), '{}'));
  await admin.ask(setOf('shop/a', ''));
});
afterAll(() => secure.region.stop());

it("access to a delivery record needs the right on the record's whole prefix", async () => {
  const outcomes = async (client: TokenClient) => [
    outcomeOf(await client.ask({ kind: 'get', key: recordOf('shop/'), consistent: true })),
    outcomeOf(await client.ask(setOf(recordOf('shop/'), '{}'))),
    outcomeOf(
      await client.ask({
        kind: 'txn',
        compares: [],
        then: [{ kind: 'set', key: recordOf('shop/'), value: utf8Encode('{}') }],
        otherwise: [],
      }),
    ),
  ];
  expect(await outcomes(await clientWith('reader', 'sh', ['read']))).toEqual(['key', 'FORBIDDEN', 'FORBIDDEN']);
  expect(await outcomes(await clientWith('writer', 'shop/', ['read', 'write']))).toEqual(['key', 'key', 'txn']);
  for (const [name, prefix] of Object.entries({ part: 'shop/prod/', system: '\0', records: deliveryPrefix }))
    expect(await outcomes(await clientWith(name, prefix, ['read', 'write']))).toEqual(Array(3).fill('FORBIDDEN'));
});

it("a listing or watch of delivery records shows only the records of the caller's prefixes", async () => {
  const client = await clientWith('bank', 'bank/', ['read', 'watch']);
  for (const operation of [list(deliveryPrefix), watch(recordsUnder('apply', ''))]) {
    expect(keysIn(await client.ask(operation))).toEqual([recordOf('bank/loans/')]);
  }
  expect(keysIn(await admin.ask(list(deliveryPrefix)))).toEqual([recordOf('bank/loans/'), recordOf('shop/')]);
});

it('listings and watches of ordinary keys, history, swap and the HTTP API never reveal a delivery record', async () => {
  for (const prefix of ['', '\0', '\0skerry/']) {
    for (const operation of [list(prefix), watch(prefix)])
      expect(keysIn(await admin.ask(operation)).filter((key) => key !== 'shop/a')).toEqual([]);
  }
  const key = recordOf('shop/');
  expect(outcomeOf(await admin.ask({ kind: 'history', key, prefix: false, limit: 1, consistent: true }))).toBe(
    'FORBIDDEN',
  );
  expect(outcomeOf(await admin.ask({ kind: 'swap', key, newValue: null, oldValue: null }))).toBe('FORBIDDEN');
  expect((await secure.http(`GET /v1/kv/${encodeURIComponent(key)}`)).status).toBe(403);
  expect((await secure.http(`GET /v1/kv?prefix=${encodeURIComponent(deliveryPrefix)}`)).status).toBe(403);
});

it('a record whose prefix overlaps that of another record is refused, without naming the other prefix', async () => {
  for (const prefix of ['shop/prod/eu/', 'bank/']) {
    const answer = await admin.ask(setOf(recordOf(prefix), '{}'));
    expect(answer).toMatchObject({ code: 'BAD_REQUEST', detail: expect.stringContaining('another prefix') });
    expect(JSON.stringify(answer)).not.toMatch(/loans|"shop\/\\"/);
  }
  expect(outcomeOf(await admin.ask(setOf(recordOf('shop'), '{}')))).toBe('BAD_REQUEST');
  expect(outcomeOf(await admin.ask(setOf(recordOf('shopping/'), '{}')))).toBe('key');
  await admin.ask({ kind: 'delete', key: recordOf('bank/loans/'), consistent: true });
  expect(outcomeOf(await admin.ask(setOf(recordOf('bank/'), '{}')))).toBe('key');
});

describe('the records of a rollout', () => {
  const keys = rolloutKeys('shop/');
  const report = keys.report('p1');
  const records = [keys.current, keys.start('r1'), keys.abort('r1'), keys.selection('p1'), recordOf('shop/')];
  const reports = [report, keys.failure('r1', 'web-1')];
  const grant = (lease: string, key: string) => ({ kind: 'leaseGrant', lease, key, ttlMs: 60_000 }) as const;
  const writesOf = (key: string) => [setOf(key, '{}'), { kind: 'delete', key, consistent: false } as const];
  let instance: TokenClient;

  async function outcomes(client: TokenClient, operations: Parameters<TokenClient['ask']>[0][]): Promise<string[]> {
    const answers = await Promise.all(operations.map((operation) => client.ask(operation)));
    return [...new Set(answers.map(outcomeOf))];
  }

  beforeAll(async () => {
    instance = await clientWith('instance', 'shop/', ['read', 'watch', 'report']);
    for (const key of records) await admin.ask(setOf(key, '{}'));
    await instance.ask(grant('mine', report));
  });

  it('"report" allows small reports on a lease, and no other write', async () => {
    const lease = { lease: 'mine', key: report };
    expect(await outcomes(instance, [setOf(report, '{}', 'mine'), setOf(reports[1] ?? '', '{}')])).toEqual(['key']);
    expect(await outcomes(instance, [{ kind: 'leaseKeepAlive', ...lease }])).toEqual(['lease']);
    const others = [...records, 'shop/a', rolloutKeys('bank/').report('p1')];
    const leases = [...others, ''].map((key) => grant('other', key));
    expect(await outcomes(instance, [...others.flatMap(writesOf), ...leases])).toEqual(['FORBIDDEN']);
    const large = { kind: 'set', key: report, value: new Uint8Array(reportBytesMax + 1) } as const;
    const txn = { kind: 'txn', compares: [], then: [], otherwise: [large] } as const;
    expect(await outcomes(instance, [{ ...large, consistent: false }, txn])).toEqual(['BAD_REQUEST']);
    expect(await outcomes(await clientWith('owner', 'shop/', ['write']), [setOf(report, '', 'mine')])).toEqual(['key']);
    expect(await outcomes(instance, [setOf(keys.seen, '{}')])).toEqual(['key']);
  });

  /** Every form of request that can write the value. */
  function formsOf(key: string, value: string, lease?: string): Parameters<TokenClient['ask']>[0][] {
    const step = { kind: 'set', key, value: utf8Encode(value), ...(lease !== undefined && { lease }) } as const;
    return [
      { ...step, consistent: true },
      { ...step, consistent: false },
      { kind: 'txn', compares: [], then: [step], otherwise: [] },
      { kind: 'txn', compares: [], then: [], otherwise: [step] },
    ];
  }

  function reading(...reads: InstanceReport['reads']): string {
    const fields = { name: 'web', process: 'p1', region: 'r', version: null, rollout: null, reason: null };
    return JSON.stringify({ ...fields, reads, state: 'healthy' } satisfies InstanceReport);
  }

  it("an instance's report needs a lease of at most an hour, whatever the token and the form of the write", async () => {
    const value = reading({ key: 'shop/', prefix: true });
    const long = { ...grant('long', report), ttlMs: reportLeaseMsMax + 1 };
    const quorumless = formsOf(report, value, 'mine').slice(1, 2);
    const others = [keys.report('p1/x'), keys.claim('p1:1'), keys.queue('north', 'any', '1'), keys.mark('ab', '1')];
    const refused = [...[report, ...others].flatMap((key) => formsOf(key, value)), ...quorumless, long];
    for (const client of [instance, admin]) expect(await outcomes(client, refused)).toEqual(['BAD_REQUEST']);
  });

  it("a report cannot have the name of a controller's record", async () => {
    const names = ['events/r1/start', 'selection/p1', 'stage/r1/1', 'controller/instance/p1'];
    const writes = names.flatMap((name) => formsOf(recordKey('report', 'shop/', name), '{}'));
    expect(await outcomes(instance, writes)).toEqual(['BAD_REQUEST']);
  });

  it('a report can claim to read only the keys that its token can read or watch', async () => {
    const own = { key: 'shop/eu/', prefix: true };
    const claims = [
      ...['bank/', '', 'shop'].map((key) => ({ key, prefix: true })),
      { key: 'bank/rate', prefix: false },
    ];
    const writes = claims.flatMap((claim) => formsOf(report, reading(own, claim), 'mine'));
    expect(await outcomes(instance, writes)).toEqual(['FORBIDDEN']);
    const rules = [
      { prefix: 'shop/', allow: ['read', 'report'] },
      { prefix: 'bank/', allow: ['watch'] },
    ];
    const client = await secure.connect(await secure.token('layered', rules));
    expect(await outcomes(client, [setOf(report, reading(own, { key: 'bank/', prefix: true }), 'mine')])).toEqual([
      'key',
    ]);
  });

  it('a refusal names the missing action in its details', async () => {
    const client = await clientWith('detailed', 'shop/', ['read']);
    expect(await client.ask(setOf(report, '{}', 'mine'))).toMatchObject({
      code: 'FORBIDDEN',
      details: { action: 'report' },
    });
  });

  it('a token without "report" or "write" changes nothing', async () => {
    const client = await clientWith('watcher', 'shop/', ['read', 'watch']);
    const revoke = { kind: 'leaseRevoke', lease: 'mine', key: report } as const;
    const operations = [...[...records, ...reports].flatMap(writesOf), grant('other', report), revoke];
    expect(await outcomes(client, operations)).toEqual(['FORBIDDEN']);
  });

  it.each(['shopping/', 'shop/part/', '\0'])(
    'a token for %j neither sees them nor uses their leases',
    async (prefix) => {
      const client = await clientWith(`other-${prefix.length}`, prefix, ['read', 'write', 'watch', 'report']);
      const gets = [...records, ...reports].map((key) => ({ kind: 'get', key, consistent: true }) as const);
      expect(await outcomes(client, [...gets, ...reports.flatMap(writesOf)])).toEqual(['FORBIDDEN']);
      for (const start of [deliveryPrefix, keys.events(''), keys.report('')]) {
        const seen = [...keysIn(await client.ask(list(start))), ...keysIn(await client.ask(watch(start)))];
        expect(seen.filter((key) => key.includes('/shop/'))).toEqual([]);
        expect(await client.ask({ kind: 'conflicts', prefix: start, limit: 10 })).toMatchObject({ entries: [] });
      }
      // Each partition has its own leases, so one of these keys reaches the instance's.
      const revokes = [...'abcdefgh'].map(
        (name) => ({ kind: 'leaseRevoke', lease: 'mine', key: prefix + name }) as const,
      );
      expect((await outcomes(client, revokes)).toSorted()).toEqual(['FORBIDDEN', 'LEASE_NOT_FOUND']);
    },
  );

  it('resolving the outcome of a transaction reveals a rollout record only to tokens that may read that record', async () => {
    const txn = { kind: 'txn', compares: [], then: [{ kind: 'get', key: keys.current }], otherwise: [] } as const;
    await admin.ask(txn);
    const resolves = [0, 1].map((partition) => ({
      kind: 'resolve' as const,
      ticket: ticketText({ region: regionId('region-1'), partition, client: admin.client, sequence: admin.last }),
    }));
    const results = async (client: TokenClient): Promise<unknown[]> =>
      (await Promise.all(resolves.map((one) => client.ask(one)))).flatMap((one) =>
        one.kind === 'txn' ? one.results : [],
      );
    expect(await results(instance)).toMatchObject([{ key: keys.current }]);
    expect(await results(await clientWith('teller', 'bank/', ['read', 'write']))).toEqual([]);
  });

  it('one renewal covers the leases of reports and of keys, but not a lease that the token may not use', async () => {
    const rules = [
      { prefix: 'shop/', allow: ['report'] },
      { prefix: 'app/', allow: ['write'] },
    ];
    const client = await secure.connect(await secure.token('both', rules));
    const plain =
      [...'abcdefgh'].map((name) => `app/${name}`).find((key) => partitionOf(key, 2) === partitionOf(report, 2)) ?? '';
    await client.ask(grant('plain', plain));
    const renew = (key: string) => ({ kind: 'renewLeases', leases: ['mine', 'plain'], key }) as const;
    for (const key of [report, plain])
      expect(await client.ask(renew(key))).toMatchObject({ kind: 'renewed', ended: [] });
    expect(await instance.ask(renew(report))).toMatchObject({ kind: 'renewed', ended: ['plain'] });
    expect(await outcomes(instance, [setOf(report, '{}', 'plain')])).toEqual(['FORBIDDEN']);
  });

  it('a prefix nested in a managed prefix accepts reports and aborts but cannot start a rollout, and malformed record keys are refused', async () => {
    const nested = rolloutKeys('shop/eu/');
    expect(await outcomes(admin, [setOf(nested.seen, ''), setOf(nested.abort('r1'), '')])).toEqual(['key']);
    const refused = [nested.current, rolloutKeys('shop').abort('r1'), `${deliveryPrefix}other/shop/\0`];
    expect(
      await outcomes(
        admin,
        refused.map((key) => setOf(key, '')),
      ),
    ).toEqual(['BAD_REQUEST']);
    const then = [recordOf('shop/'), keys.promotion('r1'), keys.current].map(
      (key) => ({ kind: 'set', key, value: utf8Encode('{}') }) as const,
    );
    expect(await outcomes(admin, [{ kind: 'txn', compares: [], then, otherwise: [] }])).toEqual(['txn']);
  });
});
