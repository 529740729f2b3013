import { connect, type Client } from '@skerry/client';
import { encodeSchemaRecord, schemaKeys } from '@skerry/protocol';
import { expect } from 'vitest';
import type { Skerry } from '../../compat/lib/skerry.ts';
import type { RegionNode } from '../../faults/lib/region-node.ts';
import { until } from '../../faults/lib/until.ts';
import { skerry } from '../cli/in-process.ts';
import type { Target, Way } from './ways.ts';

export const invalid = '{"timeoutMs":"fast"}';
const valid = '{"timeoutMs":1}';
const current = '{"timeoutMs":2}';
const schema = 'properties: { timeoutMs: { type: integer } }';
const states = ['healthy', 'no-quorum', 'restarted'] as const;
type State = (typeof states)[number];

/** Without a quorum, valid consistent writes wait for this long. A refusal must arrive sooner, and includes starting the validator. */
const noQuorumTimeoutMs = 3_000;

export interface MatrixOptions {
  readonly ways: readonly Way[];
  /** The node that receives the writes. Default: the first. */
  readonly node?: RegionNode;
  /** The schema is in the record of the prefix `app/`, as a manifest stores it. By default, an operator sets it. */
  readonly isOfPrefix?: boolean;
  /** The client of an earlier release. */
  readonly connectEarlier?: typeof connect;
}

/** Sets the schema `app` for the keys under `app/`, as soon as the new cluster has finalized. */
export async function setSchema({ clientUrl }: RegionNode): Promise<void> {
  const set = () => skerry(clientUrl, ['schema', 'set', 'app', '-', '--keys', 'app/**'], { input: schema });
  await expect.poll(set, { timeout: 20_000 }).toMatchObject({ code: 0 });
}

/** The node that receives the record enforces it when it responds. */
async function setRecord({ clientUrl }: RegionNode): Promise<void> {
  const db = await connect({ endpoints: [clientUrl], discover: false });
  const record = encodeSchemaRecord({ schemas: [{ pattern: '**', format: null, schema, secret: false }] });
  try {
    await db.set(schemaKeys('app/').current, record);
  } finally {
    await db.close();
  }
}

/** I21: each way refuses an invalid value and takes a valid one, at a node that is healthy, then has no quorum, and then restarts without one. */
export async function runMatrix(servers: Skerry, options: MatrixOptions): Promise<void> {
  const { ways, connectEarlier } = options;
  const region = servers.region();
  const node = options.node ?? (region.nodes[0] as RegionNode);
  const admin = await region.client();
  await (options.isOfPrefix === true ? setRecord : setSchema)(node);
  await prepareRollbacks(admin, ways);
  const addresses = await addressesOf(servers, node, ways);
  const run = async (state: State): Promise<void> => {
    const db = await (connectEarlier ?? connect)({ endpoints: [node.clientUrl], discover: false });
    const code = connectEarlier === undefined ? 'SCHEMA_VIOLATION' : 'BAD_REQUEST';
    const timeoutMs = state === 'healthy' ? 20_000 : noQuorumTimeoutMs;
    try {
      await expectOutcomes({ ...addresses, db, code, timeoutMs }, ways, state);
    } finally {
      await db.close();
    }
  };
  await run('healthy');
  await Promise.all(region.others(node).map((other) => other.kill()));
  await run('no-quorum');
  await node.kill();
  node.start();
  await until('the node to serve local calls', () => node.isReady('local'));
  await run('restarted');
  for (const other of region.others(node)) other.start();
  await region.ready();
  await expectStored(admin, ways);
}

function keyOf({ name, isTyped }: Way, state: State, value: string): string {
  const isControl = value === valid;
  return `${isControl && isTyped ? 'free' : 'app'}/${isControl ? 'valid' : 'invalid'}/${state}/${name.replaceAll(' ', '-')}`;
}

async function prepareRollbacks(admin: Client, ways: readonly Way[]): Promise<void> {
  await until('history', async () => (await admin.historyStatus()).enabled);
  for (const way of ways.filter(({ isRollback }) => isRollback)) {
    for (const state of states) {
      for (const value of [invalid, valid]) {
        await admin.set(keyOf(way, state, value), value, { skipSchema: true });
        await admin.set(keyOf(way, state, value), current);
      }
    }
  }
}

async function addressesOf(
  servers: Skerry,
  node: RegionNode,
  ways: readonly Way[],
): Promise<Omit<Target, 'db' | 'code' | 'timeoutMs'>> {
  const urlOf = (port: 'etcd' | 'consul'): string =>
    ways.some(({ api }) => api === port) ? `http://${servers.endpointOf(port, node)}` : '';
  const urls = { clientUrl: node.clientUrl, etcdUrl: urlOf('etcd'), consulUrl: urlOf('consul') };
  if (urls.consulUrl === '') return { ...urls, consulSession: '' };
  const response = await fetch(`${urls.consulUrl}/v1/session/create`, { method: 'PUT' });
  return { ...urls, consulSession: ((await response.json()) as { ID: string }).ID };
}

async function expectOutcomes(target: Target, ways: readonly Way[], state: State): Promise<void> {
  const rows = ways.map(async (way) => {
    const outcomes = [invalid, valid].map((value) => way.write(target, keyOf(way, state, value), value));
    return `${way.name}: ${(await Promise.all(outcomes)).join(', ')}`;
  });
  const expected = ways.map(({ name, withoutQuorum }) => {
    if (state === 'healthy' || withoutQuorum === 'writes') return `${name}: refused, accepted`;
    return `${name}: ${withoutQuorum === 'waits' ? 'unavailable' : 'refused'}, unavailable`;
  });
  expect({ [state]: await Promise.all(rows) }).toEqual({ [state]: expected });
}

/** The accepted writes have been promoted, and the refused ones have left nothing. */
async function expectStored(admin: Client, ways: readonly Way[]): Promise<void> {
  const valuesUnder = async (prefix: string): Promise<Record<string, unknown>> => {
    const { entries } = await admin.list(prefix, { limit: 1_000 });
    return Object.fromEntries(entries.map(({ key, value }) => [key, value]));
  };
  const accepted = ways
    .filter(({ isTyped }) => isTyped !== true)
    .flatMap((way) =>
      (way.withoutQuorum === 'writes' ? states : states.slice(0, 1)).map((state) => [keyOf(way, state, valid), valid]),
    );
  await expect.poll(() => valuesUnder('app/valid/'), { timeout: 20_000 }).toMatchObject(Object.fromEntries(accepted));
  const untouched = ways
    .filter(({ isRollback }) => isRollback)
    .flatMap((way) => states.map((state) => [keyOf(way, state, invalid), current]));
  expect(await valuesUnder('app/invalid/')).toEqual(Object.fromEntries(untouched));
}
