import { connect, type Client } from '@skerry/client';
import { encodeSchemaRecord, schemaKeys } from '@skerry/delivery-records';
import type { EncryptionFormat } from '@skerry/protocol';
import { expect } from 'vitest';
import type { Skerry } from '../../compat/lib/skerry.ts';
import { skerry } from '../../support/harness/in-process.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { until } from '../../support/harness/until.ts';
import { sopsJsonSample } from '../../support/encrypted-samples.ts';
import { password, type Target, type Way } from './ways.ts';

export const invalid = '{"timeoutMs":"fast"}';

/** A schema, and values for it. `current` is the valid value that a rollback replaces. */
interface Rule extends Readonly<Record<Kind | 'current', string>> {
  readonly format: EncryptionFormat | null;
  readonly schema: string | null;
}

const kinds = ['invalid', 'valid'] as const;
type Kind = (typeof kinds)[number];

const integerRule: Rule = {
  format: null,
  schema: 'properties: { timeoutMs: { type: integer } }',
  invalid,
  valid: '{"timeoutMs":1}',
  current: '{"timeoutMs":2}',
};

export const sopsRule: Rule = {
  format: 'sops',
  schema: null,
  invalid: sopsJsonSample({ [password]: password }),
  valid: sopsJsonSample(),
  current: sopsJsonSample({}),
};

const states = ['healthy', 'no-quorum', 'restarted'] as const;
type State = (typeof states)[number];

/** A write that needs the missing quorum waits for this long. */
const noQuorumTimeoutMs = 1_000;
/** This limit only ends a write that hangs. A response may have to wait for the validator to start on a busy machine. */
const responseTimeoutMs = 20_000;

interface MatrixOptions {
  readonly ways: readonly Way[];
  /** The node that receives the writes. Default: the first. */
  readonly node?: RegionNode;
  /** The schema is in the record of the prefix `app/`, as a manifest stores it. By default, an operator sets it. */
  readonly isOfPrefix?: boolean;
  /** By default, a JSON Schema requires an integer. */
  readonly rule?: Rule;
}

interface Matrix {
  readonly ways: readonly Way[];
  readonly rule: Rule;
}

/** Sets the schema `app` for the keys under `app/`, as soon as the new cluster has finalized. */
export async function setSchema({ clientUrl }: RegionNode, { format, schema }: Rule = integerRule): Promise<void> {
  const words = ['schema', 'set', 'app', ...(format === null ? ['-'] : ['--format', format]), '--keys', 'app/**'];
  const set = () => skerry(clientUrl, words, { input: schema ?? '' });
  await expect.poll(set, { timeout: 20_000 }).toMatchObject({ code: 0 });
}

/** The node that receives the record enforces it when it responds. */
async function setRecord({ clientUrl }: RegionNode, { format, schema }: Rule): Promise<void> {
  const db = await connect({ endpoints: [clientUrl], discover: false });
  const record = encodeSchemaRecord({ schemas: [{ pattern: '**', format, schema, secret: false }] });
  try {
    await db.set(schemaKeys('app/').current, record);
  } finally {
    await db.close();
  }
}

/** I21: each way refuses an invalid value and takes a valid one, at a node that is healthy, then has no quorum, and then restarts without one. */
export async function runMatrix(servers: Skerry, options: MatrixOptions): Promise<void> {
  const { ways, rule = integerRule } = options;
  const matrix: Matrix = { ways, rule };
  const region = servers.region();
  const node = options.node ?? (region.nodes[0] as RegionNode);
  const admin = await region.client();
  await (options.isOfPrefix === true ? setRecord : setSchema)(node, rule);
  await prepareRollbacks(admin, matrix);
  const addresses = await addressesOf(servers, node, ways);
  const run = async (state: State): Promise<void> => {
    const db = await connect({ endpoints: [node.clientUrl], discover: false });
    try {
      await expectOutcomes({ ...addresses, db, valid: rule.valid }, matrix, state);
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
  await expectStored(admin, matrix);
}

function keyOf({ name, isTyped }: Way, state: State, kind: Kind): string {
  return `${kind === 'valid' && isTyped ? 'free' : 'app'}/${kind}/${state}/${name.replaceAll(' ', '-')}`;
}

async function prepareRollbacks(admin: Client, { ways, rule }: Matrix): Promise<void> {
  await until('history', async () => (await admin.historyStatus()).enabled);
  for (const way of ways.filter(({ isRollback }) => isRollback)) {
    for (const state of states) {
      for (const kind of kinds) {
        await admin.set(keyOf(way, state, kind), rule[kind], { skipSchema: true });
        await admin.set(keyOf(way, state, kind), rule.current);
      }
    }
  }
}

async function addressesOf(
  servers: Skerry,
  node: RegionNode,
  ways: readonly Way[],
): Promise<Omit<Target, 'db' | 'timeoutMs' | 'valid'>> {
  const urlOf = (port: 'etcd' | 'consul'): string =>
    ways.some(({ api }) => api === port) ? `http://${servers.endpointOf(port, node)}` : '';
  const urls = { clientUrl: node.clientUrl, etcdUrl: urlOf('etcd'), consulUrl: urlOf('consul') };
  if (urls.consulUrl === '') return { ...urls, consulSession: '' };
  const response = await fetch(`${urls.consulUrl}/v1/session/create`, { method: 'PUT' });
  return { ...urls, consulSession: ((await response.json()) as { ID: string }).ID };
}

async function expectOutcomes(target: Omit<Target, 'timeoutMs'>, { ways, rule }: Matrix, state: State): Promise<void> {
  const expectedOf = ({ withoutQuorum }: Way, kind: Kind): string => {
    if (state === 'healthy' || withoutQuorum === 'writes') return kind === 'valid' ? 'accepted' : 'refused';
    return kind === 'valid' || withoutQuorum === 'waits' ? 'unavailable' : 'refused';
  };
  const rows = ways.map(async (way) => {
    const outcomes = kinds.map((kind) => {
      const timeoutMs = expectedOf(way, kind) === 'unavailable' ? noQuorumTimeoutMs : responseTimeoutMs;
      return way.write({ ...target, timeoutMs }, keyOf(way, state, kind), rule[kind]);
    });
    return `${way.name}: ${(await Promise.all(outcomes)).join(', ')}`;
  });
  const expected = ways.map((way) => `${way.name}: ${kinds.map((kind) => expectedOf(way, kind)).join(', ')}`);
  expect({ [state]: await Promise.all(rows) }).toEqual({ [state]: expected });
}

/** The accepted writes have been promoted, and the refused ones have left nothing. */
async function expectStored(admin: Client, { ways, rule }: Matrix): Promise<void> {
  const valuesUnder = async (prefix: string): Promise<Record<string, unknown>> => {
    const { entries } = await admin.list(prefix, { limit: 1_000 });
    return Object.fromEntries(entries.map(({ key, value }) => [key, value]));
  };
  const accepted = ways
    .filter(({ isTyped }) => isTyped !== true)
    .flatMap((way) =>
      (way.withoutQuorum === 'writes' ? states : states.slice(0, 1)).map((state) => [
        keyOf(way, state, 'valid'),
        rule.valid,
      ]),
    );
  await expect.poll(() => valuesUnder('app/valid/'), { timeout: 20_000 }).toMatchObject(Object.fromEntries(accepted));
  const untouched = ways
    .filter(({ isRollback }) => isRollback)
    .flatMap((way) => states.map((state) => [keyOf(way, state, 'invalid'), rule.current]));
  expect(await valuesUnder('app/invalid/')).toEqual(Object.fromEntries(untouched));
}
