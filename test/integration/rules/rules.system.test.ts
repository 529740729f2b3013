import { connect, type Client, type Txn, type TxnAction, type TxnCompare } from '@skerry/client';
import { plan, promoteRollout, startRollout } from '@skerry/delivery';
import { changeRuleKey, rolloutKeys } from '@skerry/delivery-records';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { HttpRegion } from '../../../packages/apps/server/src/testing/http-region.ts';
import { TestRegion } from '../../../packages/apps/server/src/testing/region.ts';
import { bootstrapToken } from '../../../packages/apps/server/src/testing/secure-region.ts';
import { until } from '../../../packages/apps/server/src/testing/until.ts';

/* I31 with access control, two regions and two partitions: who may change and bypass rules, and which promotions pass. */

const hourMs = 3_600_000;
const patiently = { timeout: 30_000 };
const confirmMs = 60_000;
const writing = ['read', 'write', 'watch'];

let north: HttpRegion;
let south: TestRegion;
let admin: Client;
let pipeline: Client;
let onCall: Client;
let onCallToken: string;
/** The pipeline's client in the other region. */
let remote: Client;

beforeAll(async () => {
  north = await HttpRegion.start(['a'], { partitions: 2, region: 'north', regions: 'south' });
  const { peerUrl, clientUrl } = north.secure.server;
  south = await TestRegion.start(['b'], {
    partitions: 2,
    region: 'south',
    regions: `north=${peerUrl}`,
    bootstrapToken,
  });
  await north.untilFinalized();
  const token = await north.secure.token('pipeline', [{ prefix: 'prod/', allow: writing }]);
  onCallToken = await north.secure.token('on-call', [
    { prefix: 'prod/', allow: writing },
    { prefix: 'prod/hot/', allow: ['bypass'] },
  ]);
  const connectAs = (accessToken: string, url = clientUrl) => connect({ endpoints: [url], accessToken });
  [admin, pipeline, onCall] = await Promise.all([connectAs(bootstrapToken), connectAs(token), connectAs(onCallToken)]);
  const unstaged = { stages: [], minBakeMs: 0 };
  const rule = { kind: 'protection', name: 'prod', keys: ['prod/**', 'billing/**'], except: ['billing/x'] } as const;
  const { replicatedTo } = await admin.setChangeRule({ ...rule, ...unstaged, minRolloutMs: 1 }, { regions: 'all' });
  expect(replicatedTo?.toSorted()).toEqual(['north', 'south']);
  await admin.setChangeRule({
    kind: 'protection',
    name: 'slow',
    keys: ['prod/slow/*'],
    ...unstaged,
    minRolloutMs: hourMs,
  });
  await admin.replicated({ regions: 'all' });
  const southUrl = south.node('b').server?.clientUrl ?? '';
  const headers = { authorization: `Bearer ${token}`, connection: 'close' };
  const statusInSouth = async () => (await fetch(`${southUrl.replace('ws:', 'http:')}/v1/rules`, { headers })).status;
  await until('south accepts the token', async () => (await statusInSouth()) === 200, 60_000);
  remote = await connectAs(token, southUrl);
}, 120_000);

afterAll(async () => {
  await Promise.all([admin, pipeline, onCall, remote].map((db) => db.close()));
  await Promise.all([north.stop(), south.stop()]);
});

function audited(what: string): unknown[] {
  const lines = north.secure.region.logLines.map((line) => JSON.parse(line) as Record<string, unknown>);
  return lines.filter((line) => line['audit'] === true && line['what'] === what);
}

async function whileFrozen(keys: string, run: () => Promise<unknown>): Promise<void> {
  await admin.setChangeRule({ kind: 'freeze', name: 'now', keys: [keys], untilMs: Date.now() + hourMs });
  try {
    await run();
  } finally {
    await admin.deleteChangeRule({ kind: 'freeze', name: 'now' });
  }
}

describe('a rule', () => {
  test('is changed only with operate, by a valid consistent write, and each attempt is audited', async () => {
    const rule = { kind: 'freeze', name: 'audited', keys: ['other/*'], untilMs: 1 } as const;
    const forbidden = { code: 'FORBIDDEN', details: { action: 'operate' } };
    await expect(onCall.setChangeRule(rule)).rejects.toMatchObject(forbidden);
    await expect(onCall.deleteChangeRule({ kind: 'protection', name: 'prod' })).rejects.toMatchObject(forbidden);
    const [key, record] = [changeRuleKey(rule), JSON.stringify(rule)];
    for (const [value, options] of [
      ['{}', {}],
      [record, { consistent: false }],
      [record, { lease: 'any' }],
    ] as const)
      await expect(admin.set(key, value, options)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
    await expect(admin.txn({ then: [{ set: key, value: record }] })).rejects.toMatchObject({ code: 'FORBIDDEN' });
    expect((await north.call('PUT /v1/rules/freeze/audited', { body: { keys: rule.keys, untilMs: 1 } })).status).toBe(
      200,
    );
    expect(await admin.changeRules()).toMatchObject([rule, { name: 'prod' }, { name: 'slow' }]);
    expect(await admin.deleteChangeRule(rule)).toMatchObject({ valid: true });
    const refused = { rule: 'audited', refused: expect.any(String) };
    expect(audited('tried to set a freeze')).toMatchObject([refused, refused, refused, refused]);
    expect(audited('set a freeze')).toMatchObject([{ settings: rule }]);
    expect(audited('tried to delete a protection')).toMatchObject([{ ...refused, rule: 'prod' }]);
    expect(audited('deleted a freeze')).toEqual([expect.not.objectContaining({ refused: expect.anything() })]);
  });

  test('shows a token only the patterns that concern its keys', async () => {
    await whileFrozen('billing/**', async () => {
      const rules = [{ name: 'prod', keys: ['prod/**'], except: [], minRolloutMs: 1 }, { name: 'slow' }];
      expect(await pipeline.changeRules()).toMatchObject(rules);
      expect((await north.call('GET /v1/rules', { token: onCallToken })).body).toMatchObject({ rules });
      await expect(pipeline.deletePrefix('billing/')).resolves.toMatchObject({ deleted: 0 });
    });
  });

  test('stops a prefix deletion before it deletes any key', async () => {
    await admin.set('open', 'stays');
    const refusal = { code: 'PROTECTED', definite: true, details: { rule: 'slow', reason: 'direct' } };
    await expect(admin.deletePrefix('', { all: true })).rejects.toMatchObject(refusal);
    expect((await admin.get('open')).value).toBe('stays');
  });
});

describe('a bypass', () => {
  const bypass = 'incident 4711';

  test('needs its own action on every written key', async () => {
    const forbidden = { code: 'FORBIDDEN', details: { action: 'bypass' } };
    await expect(pipeline.set('prod/hot/a', '1', { bypass })).rejects.toMatchObject(forbidden);
    const both = { then: [{ set: 'prod/hot/a', value: '1' }], else: [{ delete: 'prod/cold/a' }] };
    await expect(onCall.txn(both, { bypass })).rejects.toMatchObject(forbidden);
    expect(audited('txn with a bypass')).toMatchObject([{ bypass, refused: expect.stringContaining('prod/cold/a') }]);
    expect((await north.call('PUT /v1/kv/prod/hot/a?bypass=', { body: '1' })).status).toBe(400);
  });

  test('skips both rules but no schema, and shows in the history, the audit log and the metrics', async () => {
    await north.call('PUT /v1/schemas/json', { body: { keys: ['prod/hot/*.json'] } });
    await whileFrozen('prod/hot/**', async () => {
      await onCall.set('prod/hot/b', '1', { bypass, message: 'raise it' });
      expect((await north.call('PUT /v1/kv/prod/hot/b?bypass=by+http', { token: onCallToken, body: '2' })).status).toBe(
        200,
      );
      await onCall.rollback('prod/hot/b', { bypass });
      await onCall.counter('prod/hot/count').add(1, { bypass });
      expect(await onCall.deletePrefix('prod/hot/', { bypass })).toMatchObject({ deleted: 2 });
      await expect(onCall.set('prod/hot/a.json', '{', { bypass })).rejects.toMatchObject({ code: 'SCHEMA_VIOLATION' });
    });
    const messages = (await admin.history('prod/hot/b')).entries.map(({ message }) => message);
    const plain = `bypass "${bypass}"`;
    expect(messages.toReversed()).toEqual([
      `${plain}: raise it`,
      'bypass "by http"',
      expect.stringContaining(plain),
      plain,
    ]);
    expect(audited('update with a bypass')).toMatchObject([{ who: expect.stringContaining('on-call'), bypass }]);
    const metrics = await (await north.secure.fetch('GET /metrics', { port: 'admin' })).text();
    expect(metrics).toMatch(/^skerry_bypasses_total\S* 7$/m);
    expect(metrics).toMatch(/^skerry_protections\S* 2$/m);
  });
});

describe('a promotion', () => {
  /** Starts a rollout by hand. It sets `a`, deletes `b`, and gives `c` the value that it has already. */
  async function started(name: string) {
    const [prefix, id] = [`prod/${name}/`, 'r1'];
    const keys = rolloutKeys(prefix);
    const [a, b, c] = [`${prefix}a`, `${prefix}b`, `${prefix}c`];
    await admin.txn({ then: [a, b, c].map((key) => ({ set: key, value: 'old' })) }, { bypass: 'setup' });
    const changes = [
      [a, 'new'],
      [b, null],
      [c, 'old'],
    ].map(([key, value]) => ({ key, value, replaces: null }));
    const start = { set: keys.start(id), value: JSON.stringify({ id, changes, bakeMs: 0 }) };
    await pipeline.txn({ then: [start, { set: keys.current, value: JSON.stringify({ id }) }] });
    const open: TxnCompare[] = [
      { key: keys.current, value: JSON.stringify({ id }) },
      { key: keys.start(id), version: null, relation: '>' },
      { key: keys.abort(id), version: null },
      { key: keys.promotion(id), version: null },
    ];
    const kept: TxnCompare = { key: c, version: (await pipeline.get(c)).version };
    const record: TxnAction = { set: keys.promotion(id), value: '{}' };
    const writes: TxnAction[] = [{ set: a, value: 'new' }, { delete: b }];
    const valid = { if: [...open, kept], then: [record, ...writes] };
    const values = async () => (await admin.list(prefix)).entries.map(({ value }) => value);
    return { keys, id, a, b, c, start, open, kept, record, writes, valid, values };
  }

  /** Whether the transaction succeeded, or the reason for its refusal. */
  function outcomeOf(txn: Txn): Promise<unknown> {
    return pipeline.txn(txn, { scope: 'region' }).then(
      ({ succeeded }) => succeeded,
      ({ code, details }: { code: string; details: { reason?: string } }) => details.reason ?? code,
    );
  }
  /** The minimum of 1 ms can still be running. */
  const onceDue = (txn: Txn) => expect.poll(() => outcomeOf(txn), patiently);
  const untouched = ['old', 'old', 'old'];

  test('is refused unless it has exactly the form and the values of its rollout, and passes only once', async () => {
    const { keys, id, a, b, c, open, kept, record, writes, valid, values } = await started('form');
    const lease = await pipeline.lease(600_000, { key: a });
    const forged: Txn[] = [
      ...open.map((missing) => ({ ...valid, if: valid.if.filter((one) => one !== missing) })),
      { ...valid, if: [{ key: keys.current, value: '{"id":"r0"}' }, ...valid.if.slice(1)] },
      { ...valid, if: open },
      { ...valid, if: [...open, { key: c, value: 'other' }] },
      { if: [...valid.if, { key: a, version: (await pipeline.get(a)).version }], then: [record, { delete: b }] },
      { ...valid, then: [record] },
      { ...valid, then: [record, { set: a, value: 'new' }] },
      { ...valid, then: [record, { set: a, value: 'other' }, { delete: b }] },
      { ...valid, then: [record, { set: a, value: 'new', flags: '1' }, { delete: b }] },
      { ...valid, then: [record, { set: a, value: 'new', expiresInMs: hourMs }, { delete: b }] },
      { ...valid, then: [record, { set: a, value: 'new', lease: lease.id }, { delete: b }] },
      { ...valid, then: [record, { set: a, value: 'new' }, { set: b, value: '' }] },
      { ...valid, then: [...valid.then, { set: a, value: 'other' }] },
      { ...valid, then: [...valid.then, { set: 'prod/form/d', value: 'new' }] },
      { ...valid, else: writes },
      { if: [kept], else: valid.then },
      { then: [record] },
    ];
    for (const txn of forged) await onceDue(txn).toBe('not-a-promotion');
    expect(await outcomeOf({ ...valid, then: writes })).toBe('direct');
    await expect(pipeline.set(keys.promotion(id), '{}', { consistent: false })).rejects.toMatchObject({
      code: 'PROTECTED',
    });
    expect(
      await outcomeOf({ ...valid, if: [...open, { key: c, version: (await pipeline.get(keys.current)).version }] }),
    ).toBe(false);
    expect(await values()).toEqual(untouched);
    expect([await outcomeOf(valid), await values()]).toEqual([true, ['new', 'old']]);

    await admin.set(a, 'hotfix', { bypass: 'setup' });
    expect(await outcomeOf(valid)).toBe(false);
    expect(await outcomeOf({ then: [{ delete: keys.promotion(id) }] })).toBe('evidence');
    expect(await outcomeOf({ then: [{ delete: keys.promotion(id) }, { delete: keys.start(id) }] })).toBe(true);
    expect([await outcomeOf(valid), await values()]).toEqual([false, ['hotfix', 'old']]);
    await lease.revoke();
  });

  test('is refused before the longest minimum of its protections, and says how long remains', async () => {
    const { valid, values } = await started('slow');
    const details = { rule: 'slow', reason: 'too-early', remainingMs: expect.closeTo(hourMs, -6) };
    await expect(pipeline.txn(valid)).rejects.toMatchObject({ code: 'PROTECTED', details });
    expect(await values()).toEqual(untouched);
  });

  test.each([
    ['abort', false],
    ['failure', 'failed'],
  ])('does not follow the %s of its rollout, which cannot be removed while the start exists', async (kind, outcome) => {
    const { keys, id, valid, values } = await started(kind);
    const key = kind === 'abort' ? keys.abort(id) : keys.failure(id, 'web-1');
    await pipeline.set(key, '{}');
    for (const options of [{}, { consistent: false }])
      await expect(pipeline.delete(key, options)).rejects.toMatchObject({ details: { reason: 'evidence' } });
    expect(await outcomeOf({ then: [{ set: key, value: '{}', lease: 'brief' }] })).toBe('evidence');
    expect(await outcomeOf({ then: [{ delete: keys.start(id) }], else: [{ delete: key }] })).toBe('evidence');
    await onceDue(valid).toBe(outcome);
    expect(await values()).toEqual(untouched);
    await pipeline.delete(keys.start(id));
    expect(await pipeline.delete(key)).toMatchObject({ valid: true });
  });

  test('cannot change keys outside the prefix of its rollout', async () => {
    const [{ start, writes, kept, values }, other] = [await started('victim'), await started('scratch')];
    await pipeline.set(other.keys.start(other.id), start.value);
    expect(await outcomeOf({ if: [...other.open, kept], then: [other.record, ...writes] })).toBe('not-a-promotion');
    expect(await values()).toEqual(untouched);
  });

  test('and a start are refused in a freeze, even of a key that they only delete, whereas an abort passes', async () => {
    const { keys, id, b, start, record, valid, values } = await started('frozen');
    await whileFrozen(b, async () => {
      for (const txn of [valid, { then: [record] }, { then: [start] }]) expect(await outcomeOf(txn)).toBe('FROZEN');
      expect(await outcomeOf({ then: [{ set: keys.abort(id), value: '{}' }] })).toBe(true);
    });
    expect(await values()).toEqual(untouched);
  });

  test.each(['north', 'south'])('of a controller passes in %s after a start in north', async (region) => {
    const prefix = `prod/${region}/`;
    await admin.txn({ then: ['a', 'c'].map((name) => ({ set: prefix + name, value: 'old' })) }, { bypass: 'setup' });
    const files = new Map(['a', 'c'].map((name) => [name, Buffer.from('new')]));
    const stages = { stages: [{ percent: 100 }], bakeMs: 0, deadlineMs: hourMs };
    const settings = { ...stages, tolerate: { count: 0 }, hasGate: false, hold: true };
    await startRollout(pipeline, await plan(pipeline, files, { prefix }), { settings, drift: 'overwrite', confirmMs });
    // The controller compares a key that has the candidate's value already.
    await admin.set(`${prefix}c`, 'new', { bypass: 'setup' });
    await admin.replicated({ regions: 'all' });
    const db = region === 'north' ? pipeline : remote;
    await expect(db.set(`${prefix}a`, 'new')).rejects.toMatchObject({ code: 'PROTECTED' });
    await promoteRollout(db, prefix, { force: true, confirmMs });
    expect((await db.list(prefix)).entries.map(({ value }) => value)).toEqual(['new', 'new']);
  });
});
