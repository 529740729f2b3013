import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Kvm } from '@nats-io/kv';
import { connect } from '@nats-io/transport-node';
import { Program } from '../../support/harness/program.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { freePorts } from '../../support/ports.ts';
import { natsBucket } from '../sessions/nats.ts';
import { startNatsPair } from '../two-regions/nats.ts';
import type { SystemUnderTest } from './cluster.ts';

/** `always`: every message is synced before it is acknowledged. Default: once in two minutes. */
export type NatsSync = 'default' | 'always';

/** Each watch is a consumer, and current servers allow only 1,000 per stream by default. Older ones reject this setting. */
const unlimitedConsumers = '  limits { default_max_consumers: -1 }\n';
const syncAlways = '  sync_interval: always\n';

export function natsSystem(program: string, version: string, sync: NatsSync): SystemUnderTest {
  const said = sync === 'always' ? 'sync_interval: always' : 'sync_interval: 2m (the default)';
  const limits = acceptsOptions(program, unlimitedConsumers) ? unlimitedConsumers : '';
  const options = (sync === 'always' ? syncAlways : '') + limits;
  const inDomain = (folder: string, domain: string): string => jetstream(folder, `${options}  domain: ${domain}\n`);
  return {
    id: `nats-${sync}`,
    label: `NATS KV, ${said}`,
    version,
    durability: sync === 'always' ? 'synced on a majority' : 'in memory, synced later',
    settings: `JetStream on files, a replica on each server, history 1, no limit on consumers, ${said}`,
    ...(sync === 'always' && { startPair: (pair) => startNatsPair({ program, jetstream: inDomain }, pair) }),
    start: async ({ nodes: count, folder }) => {
      const ports = await freePorts(2 * count);
      const members = Array.from({ length: count }, (_, index) => ({
        name: `nats-${index + 1}`,
        port: ports[2 * index] as number,
        routePort: ports[2 * index + 1] as number,
      }));
      const routes = members.map(({ routePort }) => `nats://127.0.0.1:${routePort}`);
      const servers = members.map(({ name, port, routePort }) => {
        const configFile = join(folder, `${name}.conf`);
        const cluster = count === 1 ? '' : clusterConfig(routePort, routes);
        writeFileSync(
          configFile,
          `server_name: ${name}\nlisten: 127.0.0.1:${port}\n${jetstream(join(folder, name), options)}${cluster}`,
        );
        return new Program([program, '-c', configFile], { isAttached: true });
      });
      const endpoints = members.map(({ port }) => `nats://127.0.0.1:${port}`);
      await (servers[0] as Program).until('the bucket', () => hasBucket(endpoints, count));
      return {
        target: { client: 'nats', endpoints },
        processIds: () => servers.map(({ child }) => child.pid ?? 0),
        fillPace: { batch: 64, inFlight: 4 },
        stop: async () => {
          await Promise.all(servers.map((server) => server.kill()));
        },
      };
    },
  };
}

/** `sync_interval: always` came with 2.10; an older server refuses the word. */
export function knowsSyncAlways(program: string): boolean {
  return acceptsOptions(program, syncAlways);
}

function acceptsOptions(program: string, options: string): boolean {
  const folder = createTestDirectory('bench-nats');
  try {
    const file = join(folder, 'nats.conf');
    writeFileSync(file, jetstream(join(folder, 'data'), options));
    return spawnSync(program, ['-t', '-c', file]).status === 0;
  } finally {
    removeTestDirectory(folder);
  }
}

function jetstream(folder: string, options: string): string {
  return `jetstream {\n  store_dir: "${folder}"\n${options}}\n`;
}

function clusterConfig(port: number, routes: readonly string[]): string {
  return `cluster {\n  name: bench\n  listen: 127.0.0.1:${port}\n  routes: [${routes.join(', ')}]\n}\n`;
}

/** Makes the bucket as soon as the servers have found each other. */
async function hasBucket(endpoints: readonly string[], replicas: number): Promise<boolean> {
  try {
    const connection = await connect({ servers: [...endpoints], maxReconnectAttempts: 0, timeout: 1_000 });
    try {
      const bucket = await new Kvm(connection).create(natsBucket, { replicas, history: 1 });
      await bucket.put('made', 'yes');
      return true;
    } finally {
      await connection.close();
    }
  } catch {
    return false;
  }
}
