import type { Client } from '@skerry/client';
import { startVirtualCluster, type VirtualCluster } from '@skerry/testing/internal';
import { connect } from '../../../packages/store/client/src/index.ts';
import type { ErrorCode } from '../../../packages/store/protocol/src/index.ts';
import { until } from '../../../packages/apps/server/src/testing/until.ts';
import { Line } from '../../support/line.ts';
import { ask, problemOf, rejectionOf, type Provocation } from './provocation.ts';

const counted = 'client_request_errors_total';
const jsonPost = { method: 'POST', headers: { 'content-type': 'application/json' } };
const alone = { alone: true } as const;

/** Sets a rule of this kind, and writes a key that it covers. */
async function writeUnder(httpUrl: string, kind: string, fields: object): ReturnType<typeof problemOf> {
  const put = { ...jsonPost, method: 'PUT', body: JSON.stringify({ keys: [`${kind}/*`], ...fields }) };
  await until('the cluster to finalize', async () => (await fetch(`${httpUrl}/v1/rules/${kind}/x`, put)).ok);
  return problemOf(`${httpUrl}/v1/kv/${kind}/a`, { method: 'PUT', body: 'v' });
}

/** What the HTTP APIs add. */
export const byHttp: Partial<Record<ErrorCode, readonly Provocation[]>> = {
  NOT_FOUND: [
    { what: 'an unknown HTTP path', provoke: (node) => problemOf(`${node.httpUrl}/v2/kv/k`), counted },
    {
      what: 'a missing key that is read as text',
      provoke: (node) => problemOf(`${node.httpUrl}/v1/kv/none`, { headers: { accept: 'text/plain' } }),
      counted,
    },
    {
      what: 'an unknown path on the admin port',
      provoke: (node) => problemOf(`${node.server.adminUrl}/nothing`),
      counted: 'admin_request_errors_total',
    },
  ],
  METHOD_NOT_ALLOWED: [
    { what: 'POST for a key', provoke: (node) => problemOf(`${node.httpUrl}/v1/kv/k`, { method: 'POST' }), counted },
    { what: 'PATCH', provoke: (node) => problemOf(`${node.httpUrl}/v1/kv/k`, { method: 'PATCH' }), counted },
  ],
  UNSUPPORTED_MEDIA_TYPE: [
    {
      what: 'a value sent as a multipart form',
      provoke: (node) =>
        problemOf(`${node.httpUrl}/v1/kv/k`, {
          method: 'PUT',
          headers: { 'content-type': 'multipart/form-data; boundary=x' },
          body: '--x--',
        }),
      counted,
    },
  ],
  TOO_STALE: [
    {
      what: 'a local read with a staleness limit, on a node that has no leader',
      on: alone,
      provoke: (node) => problemOf(`${node.httpUrl}/v1/kv/k?consistent=false&maxStalenessMs=1000`),
      counted,
    },
  ],
  NOT_SYNCHRONIZED: [
    {
      what: 'a missing key in a region that has never reached its peer',
      on: { config: { regions: [{ region: 'region-2', urls: ['ws://127.0.0.1:9'] }] } },
      provoke: (node) => problemOf(`${node.httpUrl}/v1/kv/none`),
      counted,
    },
  ],
  IDEMPOTENCY_KEY_REUSED: [
    {
      what: 'two values under one Idempotency-Key',
      provoke: async (node) => {
        const put = { method: 'PUT', headers: { 'idempotency-key': 'one' } };
        await fetch(`${node.httpUrl}/v1/kv/k`, { ...put, body: 'a' });
        return problemOf(`${node.httpUrl}/v1/kv/k`, { ...put, body: 'b' });
      },
      counted,
    },
  ],
  PATCH_CONFLICT: [
    {
      what: 'the removal of a member that a document lacks',
      provoke: (node) =>
        problemOf(`${node.httpUrl}/v1/doc/d`, {
          method: 'PATCH',
          headers: { 'content-type': 'application/json-patch+json' },
          body: '[{"op": "remove", "path": "/a"}]',
        }),
      counted,
    },
  ],
  SCHEMA_VIOLATION: [
    {
      what: 'malformed JSON for a key that has a schema',
      provoke: async ({ httpUrl }) => {
        const put = { ...jsonPost, method: 'PUT', body: '{"keys":["checked/*"]}' };
        await until('the cluster to finalize', async () => (await fetch(`${httpUrl}/v1/schemas/x`, put)).ok);
        return problemOf(`${httpUrl}/v1/kv/checked/a.json`, { method: 'PUT', body: '{' });
      },
      counted,
    },
  ],
  PROTECTED: [
    { what: 'a write of a protected key', provoke: ({ httpUrl }) => writeUnder(httpUrl, 'protection', {}), counted },
  ],
  FROZEN: [
    {
      what: 'a write of a frozen key',
      provoke: ({ httpUrl }) => writeUnder(httpUrl, 'freeze', { untilMs: Date.now() + 3_600_000 }),
      counted,
    },
  ],
  PRECONDITION_FAILED: [
    {
      what: 'If-None-Match on a key that exists',
      provoke: async (node) => {
        await ask(node, { kind: 'set', key: 'k', value: Uint8Array.of(1), consistent: true });
        return problemOf(`${node.httpUrl}/v1/kv/k`, { method: 'PUT', headers: { 'if-none-match': '*' }, body: 'v' });
      },
      counted,
    },
  ],
  UNAUTHENTICATED: [
    {
      what: 'a call without a token, where one is needed',
      on: { config: { bootstrapToken: 'a-token-to-begin-with' } },
      provoke: (node) => problemOf(`${node.httpUrl}/v1/kv/k`),
      // It tells nobody its counters either.
      counted: null,
      after: 'nothing',
    },
  ],
  RATE_LIMITED: [
    {
      what: 'requests above the rate limit for all callers',
      on: { config: { openRequestsPerSecond: 1 } },
      provoke: async (node) => {
        const codes = await Promise.all([1, 2].map(() => problemOf(`${node.httpUrl}/v1/kv/k?consistent=false`)));
        return codes.find((code) => code === 'RATE_LIMITED') ?? codes.join();
      },
      counted,
      after: 'nothing',
    },
  ],
  FORBIDDEN: [
    {
      what: 'a write to a system key',
      provoke: (node) => problemOf(`${node.httpUrl}/v1/kv/%00skerry%2Faccess%2Fon`, { method: 'PUT', body: '{}' }),
      counted: 'client_request_errors_total',
    },
  ],
  UPGRADE_FIRST: [
    {
      what: 'finalizing while a region is unreachable',
      // Nobody listens at the discard port.
      on: { config: { regions: [{ region: 'region-2', urls: ['ws://127.0.0.1:9'] }] } },
      provoke: (node) =>
        problemOf(`${node.server.adminUrl}/admin/upgrade?timeout=1000`, { ...jsonPost, body: '{"finalize":true}' }),
      counted: 'admin_request_errors_total',
    },
  ],
  CROSS_PARTITION: [
    {
      what: 'a key with a lease of another partition',
      on: { config: { partitions: 4 } },
      provoke: async ({ httpUrl }) => {
        const granted = await fetch(`${httpUrl}/v1/leases`, { ...jsonPost, body: '{"key":"a","ttlMs":60000}' });
        const { lease } = (await granted.json()) as { lease: string };
        const put = (key: string) => problemOf(`${httpUrl}/v1/kv/${key}?lease=${lease}`, { method: 'PUT', body: 'v' });
        const codes = await Promise.all(['b', 'c', 'd', 'e'].map(put));
        return codes.find((code) => code !== 'another status') ?? 'no error';
      },
      counted,
    },
  ],
  OUTCOMES_FULL: [
    {
      what: 'a second Idempotency-Key on a node that may store the result of one',
      on: { config: { limits: { idempotencyBytesMax: 1 } } },
      provoke: async ({ httpUrl }) => {
        const put = (key: string) => ({ method: 'PUT', headers: { 'idempotency-key': key }, body: 'v' });
        await fetch(`${httpUrl}/v1/kv/k`, put('one'));
        return problemOf(`${httpUrl}/v1/kv/k`, put('two'));
      },
      counted,
    },
  ],
  FAULT_INJECTION_OFF: [
    {
      what: 'a request to partition a node that has fault injection disabled',
      provoke: (node) =>
        problemOf(`${node.server.adminUrl}/chaos/cut`, {
          method: 'POST',
          headers: { 'content-type': 'application/json' },
          body: '{"peers":["b"]}',
        }),
      counted: 'admin_request_errors_total',
    },
  ],
};

/** Returns the code with which a call in the first of two regions rejects, in virtual time. */
async function rejectionInTwoRegions(call: (db: Client, cluster: VirtualCluster) => Promise<unknown>): Promise<string> {
  const cluster = await startVirtualCluster({ regions: { eu: 1, us: 1 } });
  return rejectionOf(cluster.finish(call(await cluster.connect('eu'), cluster))).finally(() => cluster.close());
}

/** The errors of conditions, which need several regions. */
export const byRegions: Partial<Record<ErrorCode, readonly Provocation[]>> = {
  SCOPE_REQUIRED: [
    {
      what: 'a condition on one key with a write of another',
      provoke: () =>
        rejectionInTwoRegions((db) => db.txn({ if: [{ key: 'a', version: null }], then: [{ delete: 'b' }] })),
      counted: null,
    },
  ],
  DEADLINE_PASSED: [
    {
      what: 'a global swap whose value has expired by the time of its evaluation',
      provoke: () => rejectionInTwoRegions((db) => db.swap('k', 'v', null, { expiresAtMs: Date.UTC(2020, 0) })),
      counted: null,
    },
  ],
  NO_MAJORITY: [
    {
      what: 'a regional swap of a key with an undecided global write, in a cut-off region',
      provoke: () =>
        rejectionInTwoRegions(async (db, cluster) => {
          await db.swap('k', 'first', null);
          cluster.cut('eu');
          await db.swap('k', 'second', 'first', { blocking: false, timeoutMs: 10_000 });
          return db.swap('k', 'third', 'first', { scope: 'region' });
        }),
      counted: null,
    },
  ],
};

/** What the client itself says. */
export const byClient: Partial<Record<ErrorCode, readonly Provocation[]>> = {
  CONNECTION_LOST: [
    {
      what: 'an admin command that is not retried, when its connection closes',
      on: alone,
      provoke: async (node) => {
        const line = await Line.to(node.server.clientUrl);
        const db = await connect({ endpoints: [line.url] });
        const order = rejectionOf(db.transferLeadership({ partition: 0 }));
        await until('the order is on its way', () => true);
        await db.status();
        await line.close();
        const code = await order;
        await db.close();
        return code;
      },
      counted: null,
    },
  ],
  WRITES_LOST: [
    {
      what: 'replicated() after the region of a write was evicted, in virtual time',
      provoke: async () => {
        const cluster = await startVirtualCluster({ regions: { eu: 1, us: 1 } });
        const db = await cluster.connect('eu', { onWarning: () => {} });
        cluster.cut('eu');
        await db.set('k', 'v');
        cluster.destroy('eu');
        await cluster.finish((await cluster.connect('us')).evictRegion('eu'));
        return rejectionOf(cluster.finish(db.replicated({ regions: 1 }))).finally(() => cluster.close());
      },
      counted: null,
    },
  ],
  NO_ENDPOINT: [
    {
      what: 'a port without a listener',
      provoke: () => rejectionOf(connect({ endpoints: ['ws://127.0.0.1:9'], connectTimeoutMs: 200 })),
      counted: null,
    },
  ],
  ABORTED: [
    {
      what: 'a blocking call without a quorum',
      on: alone,
      provoke: async (node) => {
        const db = await connect({ endpoints: [node.server.clientUrl] });
        const code = await rejectionOf(db.get('k', { signal: AbortSignal.timeout(50) }));
        await db.close();
        return code;
      },
      counted: null,
    },
  ],
  TIMEOUT: [
    {
      what: 'a listing without a quorum',
      on: alone,
      provoke: async (node) => {
        const db = await connect({ endpoints: [node.server.clientUrl] });
        const code = await rejectionOf(db.entries('', { blocking: false, timeoutMs: 50 }).next());
        await db.close();
        return code;
      },
      counted: null,
    },
    {
      what: 'a write by HTTP without a quorum',
      on: alone,
      provoke: (node) => problemOf(`${node.httpUrl}/v1/kv/k?blocking=false&timeout=50`, { method: 'PUT', body: 'v' }),
      counted,
    },
  ],
  CLOSED: [
    {
      what: 'a client that is closed while it waits',
      on: alone,
      provoke: async (node) => {
        const db = await connect({ endpoints: [node.server.clientUrl] });
        const waiting = rejectionOf(db.get('k'));
        await db.close();
        return waiting;
      },
      counted: null,
    },
  ],
  BEHIND: [
    {
      what: 'a read of a key whose write was lost with its region',
      provoke: async () => {
        const cluster = await startVirtualCluster({ regions: { eu: 1, us: 1 } });
        const db = await cluster.connect('eu');
        cluster.cut('eu');
        await db.set('k', 'v');
        cluster.stop('eu');
        cluster.heal();
        const code = await cluster.finish(rejectionOf(db.get('k')));
        await cluster.close();
        return code;
      },
      counted: null,
    },
  ],
  VALUE_NOT_TEXT: [
    {
      what: 'invalid UTF-8 that is read as text',
      provoke: async (node) => {
        const db = await connect({ endpoints: [node.server.clientUrl] });
        await db.set('bytes', Uint8Array.of(0xff));
        const code = await rejectionOf(db.get('bytes'));
        await db.close();
        return code;
      },
      counted: null,
    },
  ],
};
