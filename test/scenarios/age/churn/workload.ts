import assert from 'node:assert/strict';
import type { Client } from '@skerry/client';
import { apply, plan, runRollout, startRollout } from '@skerry/delivery';
import { rolloutKeys } from '@skerry/delivery-records';
import { lock } from '@skerry/recipes';
import type { RegionNode } from '../../../support/harness/node.ts';
import { until } from '../../../support/harness/until.ts';
import { bindInstance } from '../../lib/every-api/binding.ts';
import { useConsul } from '../../lib/every-api/consul.ts';
import { connectNative, hungMs, type Deployment } from '../../lib/every-api/deployment.ts';
import { connectEtcd, useEtcd } from '../../lib/every-api/etcd.ts';
import { useHttp } from '../../lib/every-api/http.ts';
import { useNative } from '../../lib/every-api/native.ts';

/** Coprime with the number of nodes, so that the rollouts visit every node. */
const roundsPerWave = 9;
const rolloutPrefix = 'shop/';
/** A node caches thousands of JWTs and their subjects. With a new one in each round, those caches would fill for hours. */
const jwtCount = 10;
const jwtLifeMs = 30 * 86_400_000;

/** The tokens that the rounds use in turn. Their number is coprime with that of the nodes. */
export async function tokensOf({ issuer, staticToken }: Deployment): Promise<string[]> {
  const jwts = Array.from({ length: jwtCount }, (_, index) => issuer.sign(`caller-${index}`, jwtLifeMs));
  return [staticToken, ...(await Promise.all(jwts))];
}

/** Runs several rounds concurrently. The first includes a rollout. */
export async function churnWave(deployment: Deployment, tokens: readonly string[], wave: number): Promise<void> {
  await Promise.all(
    Array.from({ length: roundsPerWave }, (_, at) => churnRound(deployment, tokens, wave * roundsPerWave + at)),
  );
}

/**
 * One visit of new callers to one node. Clients, keys, locks and instances are never used again, and the
 * live data is the same after each round.
 */
async function churnRound(deployment: Deployment, tokens: readonly string[], round: number): Promise<void> {
  const { cluster } = deployment;
  const node = cluster.nodes[round % cluster.nodes.length] as RegionNode;
  const token = tokens[round % tokens.length] as string;
  const target = await deployment.target(node, token);
  const db = await connectNative(target);
  const etcd = connectEtcd(target);
  const prefix = `${db.home}/${round}/`;
  try {
    await Promise.all([
      useNative(db, `${prefix}native/`),
      useHttp(target, `${prefix}http/`),
      useEtcd(etcd, target, `${prefix}etcd/`),
      useConsul(target, `${prefix}consul/`),
    ]);
    if (round % roundsPerWave === 0) {
      await rollOut(db, round);
      await (await lock(db, `${prefix}global`, { scope: 'global' })).release();
    }
    // The callers leave without releasing this lock or cancelling these watches.
    await lock(db, `${prefix}abandoned`, { scope: 'region', ttlMs: 2_000 });
    await db.watch(prefix, { prefix: true, cursor: '' })[Symbol.asyncIterator]().next();
    await etcd.watch().prefix(prefix).create();
  } finally {
    etcd.close();
    await db.close();
  }
}

async function rollOut(db: Client, round: number): Promise<void> {
  const value = JSON.stringify({ release: round });
  await db.list(rolloutPrefix, { regions: 'all' });
  const planned = await plan(db, new Map([['app.json', Buffer.from(value)]]), { prefix: rolloutPrefix });
  if (round === 0) return assert.equal((await apply(db, planned)).valid, true);
  const binding = await bindInstance(db, rolloutPrefix, `web-${round}`);
  const isHealthy = async (): Promise<boolean> =>
    (await db.list(rolloutKeys(rolloutPrefix).report(''))).entries.some(({ value }) => value?.includes('"healthy"'));
  await until('the instance to report', isHealthy, hungMs);
  const settings = { bakeMs: 0, deadlineMs: hungMs, tolerate: { count: 0 }, hasGate: false, hold: false };
  await startRollout(db, planned, { settings: { ...settings, stages: [{ percent: 100 }] } });
  const outcome = await runRollout(db, rolloutPrefix);
  assert.equal(outcome.state, 'promoted', JSON.stringify(outcome));
  assert.equal(binding.value['app.json'], value);
  await binding.close();
}
