import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { jetstreamManager } from '@nats-io/jetstream';
import { Kvm } from '@nats-io/kv';
import { connect } from '@nats-io/transport-node';
import { createTestDirectory } from '../../support/directories.mjs';
import { Program } from '../../support/harness/program.ts';
import { until } from '../../support/harness/until.ts';
import { freePorts } from '../../support/ports.ts';
import { sessionValue, type Pair, type PairOptions } from './pair.ts';

const bucket = 'sessions';
const stream = `KV_${bucket}`;
/** The default of 5 s would fail calls that are only slow. */
const timeout = 60_000;

/** A bucket, and its mirror on a leaf node with another JetStream domain. `jetstream` returns that section of a server's settings. */
export async function startNatsPair(
  { program, jetstream }: { readonly program: string; readonly jetstream: (folder: string, domain: string) => string },
  { folder, lifetimeMs }: PairOptions,
): Promise<Pair> {
  const start = async (domain: string, leafnodes: string) => {
    const [port] = await freePorts(1);
    const home = createTestDirectory('nats', folder);
    const file = join(home, 'nats.conf');
    writeFileSync(file, `listen: 127.0.0.1:${port}\n${jetstream(home, domain)}leafnodes { ${leafnodes} }\n`);
    const server = new Program([program, '-c', file], { isAttached: true });
    await server.prints('Server is ready');
    const connection = await connect({ servers: `nats://127.0.0.1:${port}` });
    return { server, connection, manager: await jetstreamManager(connection, { domain, timeout }) };
  };
  const [leafPort] = await freePorts(1);
  const origin = await start('origin', `listen: 127.0.0.1:${leafPort}`);
  const leaf = await start('leaf', `remotes: [{ url: "nats://127.0.0.1:${leafPort}" }]`);
  const options = { history: 1, ttl: lifetimeMs };
  const kv = await new Kvm(origin.manager.jetstream()).create(bucket, options);
  await leaf.server.prints('JetStream using domains');
  await new Kvm(leaf.manager.jetstream()).create(bucket, { ...options, mirror: { name: bucket, domain: 'origin' } });
  await until(
    'the mirror to be active',
    async () => ((await leaf.manager.streams.info(stream)).mirror?.active ?? -1) >= 0,
  );
  const sides = [origin, leaf];
  return {
    processIds: sides.map(({ server }) => server.child.pid) as [number, number],
    retentionMs: 0,
    write: (key) => kv.put(key, sessionValue),
    // The client's own `get` could be served by the origin.
    hasArrived: async (key) =>
      (await leaf.manager.streams.getMessage(stream, { last_by_subj: `$KV.${bucket}.${key}` })) !== null,
    isEmpty: async () => {
      const infos = await Promise.all(sides.map(({ manager }) => manager.streams.info(stream)));
      return infos.every(({ state }) => state.messages === 0);
    },
    stop: async () => {
      await Promise.all(sides.map(({ connection }) => connection.close()));
      await Promise.all(sides.map(({ server }) => server.kill()));
    },
  };
}
