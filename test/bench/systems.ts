import { resolve } from 'node:path';
import { checkoutOf, previousRelease, whyNoBuilds } from '../support/harness/builds.ts';
import type { SystemUnderTest } from './clusters/cluster.ts';
import { etcdSystem } from './clusters/etcd.ts';
import { knowsSyncAlways, natsSystem } from './clusters/nats.ts';
import { redisSystem } from './clusters/redis.ts';
import { secureFleetSystem } from './clusters/secure-skerry.ts';
import { skerrySystem } from './clusters/skerry.ts';
import type { Flags } from './flags.ts';
import { buildGoGenerator } from './lib/go-generator.ts';
import { findProgram, findPrograms, repositoryRoot } from './lib/programs.ts';

export interface Installed {
  readonly systems: readonly SystemUnderTest[];
  /** What is left out, and why; for people. */
  readonly missing: readonly string[];
}

/** This checkout, and the systems on this machine that it can be compared with. */
export async function installedSystems(flags: Flags, say: (line: string) => void): Promise<Installed> {
  const { etcd: etcdPath, natsServer, redisServer } = flags;
  const missing: string[] = [];
  const wants = (id: string): boolean => flags.only?.some((chosen) => chosen.startsWith(id)) ?? true;
  const [etcds, natses] = [findPrograms('etcd', etcdPath), findPrograms('nats-server', natsServer)];
  const hasOwnClients = flags.experiment === 'sessions';
  const needsGo =
    (etcds.length > 0 && wants('etcd')) ||
    (natses.length > 0 && wants('nats') && !hasOwnClients) ||
    ['skerry-etcd', 'baseline-etcd'].some(wants);
  const goGenerator = needsGo ? goGeneratorOrNull(say) : null;

  const build = { partitions: flags.partitions, goGenerator };
  const systems = systemsOfBuild('skerry', repositoryRoot, build);
  const isFleet = flags.experiment === 'fleet';
  if (isFleet) systems.push(secureFleetSystem(systems[0]?.version ?? ''));
  if (flags.against !== null) systems.push(...(await baselineSystems(flags.against, build, isFleet)));
  else if ((flags.quick || flags.only !== null) && wants('baseline')) {
    try {
      systems.push(...(await baselineSystems('previous', build, isFleet)));
    } catch (error) {
      missing.push(`Skipping the previous release: ${(error as Error).message}`);
    }
  }

  const add = (system: SystemUnderTest, index: number): void => {
    const client = goGenerator === null ? 'Node client' : 'Go client, connected to the leader';
    const driven = { ...named(system, index), settings: `${system.settings}; ${client}` };
    systems.push(goGenerator === null ? driven : { ...driven, goGenerator });
  };

  if (etcds.length === 0) missing.push(leftOut('etcd', 'etcd', 'etcd-server'));
  for (const [index, { path, version }] of etcds.entries()) add(etcdSystem(path, version), index);

  if (natses.length === 0) missing.push(leftOut('NATS KV', 'nats-server', 'nats-server'));
  for (const [index, { path, version }] of natses.entries()) {
    add(natsSystem(path, version, 'default'), index);
    if (knowsSyncAlways(path)) add(natsSystem(path, version, 'always'), index);
    else missing.push(`Skipping NATS KV with fsync: nats-server ${version} does not support sync_interval: always`);
  }

  const redis = findProgram('redis-server', redisServer);
  if (redis === null) missing.push(leftOut('Redis', 'redis-server', 'redis-server'));
  else systems.push(...(['always', 'everysec'] as const).map((sync) => redisSystem(redis.path, redis.version, sync)));
  return { systems, missing };
}

interface BuildOptions {
  readonly partitions: number | null;
  readonly goGenerator: string | null;
}

/** A checkout through its native protocol and, as `ID-etcd`, through its etcd port, which needs Go and one partition. */
function systemsOfBuild(id: string, directory: string, { partitions, goGenerator }: BuildOptions): SystemUnderTest[] {
  const native = skerrySystem(id, directory, { partitions });
  if (goGenerator === null || (partitions ?? 1) > 1) return [native];
  return [native, skerrySystem(`${id}-etcd`, directory, { partitions, goGenerator })];
}

/**
 * `against` is the directory of a built checkout, or `previous` for the last release, which is built on first use.
 * `withClients` adds the nodes of this checkout with the client library of the baseline.
 */
async function baselineSystems(
  against: string,
  options: BuildOptions,
  withClients: boolean,
): Promise<SystemUnderTest[]> {
  const isRelease = against === 'previous';
  const obstacle = isRelease ? whyNoBuilds(previousRelease) : null;
  if (obstacle !== null) throw new Error(obstacle);
  const directory = isRelease ? await checkoutOf(previousRelease) : resolve(against);
  const systems = systemsOfBuild('baseline', directory, options).map((system) => ({
    ...system,
    label: 'Skerry baseline',
    version: isRelease ? previousRelease : system.version,
  }));
  if (!withClients) return systems;
  const { partitions } = options;
  const mixed = skerrySystem('baseline-clients', repositoryRoot, { partitions, clientDirectory: directory });
  return [...systems, { ...mixed, settings: `${mixed.settings}; clients of ${systems[0]?.version}` }];
}

function goGeneratorOrNull(say: (line: string) => void): string | null {
  try {
    return buildGoGenerator();
  } catch (error) {
    say(`${(error as Error).message}. etcd and NATS will use their slower Node clients, which flatters Skerry.`);
    return null;
  }
}

/** Of several versions the first has the plain name, by which figures are compared; the others are told apart by theirs. */
function named(system: SystemUnderTest, index: number): SystemUnderTest {
  return index === 0 ? system : { ...system, id: `${system.id}@${system.version}` };
}

/** It was found beside a newer one, or beside one that was named. */
export function isFurtherVersion({ id }: SystemUnderTest): boolean {
  return id.includes('@');
}

function leftOut(label: string, program: string, debianPackage: string): string {
  return `Skipping ${label}: ${program} is not on PATH (Debian package ${debianPackage}; --install-peers installs it)`;
}

/** Throws when one of `only` is not installed. `nats` and `redis` stand for all of their settings. */
export function chosenSystems({ systems, missing }: Installed, only: readonly string[] | null): SystemUnderTest[] {
  if (only === null) return [...systems];
  return only.flatMap((id) => {
    const exact = systems.filter((system) => system.id === id || system.id.startsWith(`${id}@`));
    const found = exact.length > 0 ? exact : systems.filter((system) => system.id.startsWith(`${id}-`));
    if (found.length > 0) return found;
    const known = systems.map((system) => system.id).join(', ');
    throw new Error([`system ${id} is not available. Available systems: ${known}`, ...missing].join('\n'));
  });
}
