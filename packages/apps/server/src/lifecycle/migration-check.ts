import { setTimeout as delay } from 'node:timers/promises';
import { nodeId, regionId, replicaId, type NodeId, type RegionId } from '@skerry/base';
import {
  currentRelease,
  encodeIntroduction,
  previousRelease,
  releaseText,
  storedClusterVersion,
  storedDirectory,
  tryDecodeIntroduction,
  type RegionContacts,
  type StorageReader,
  type StoredDirectory,
} from '@skerry/replica';
import type { LiveCertificates } from '@skerry/sockets';
import type { Logger } from 'pino';
import type { ServerConfig } from '../config/config.ts';
import type { MakeLink } from '../links/node-link.ts';
import { contactsOf } from '../links/region-link.ts';
import type { PeerHello } from '../peers/handshake.ts';
import { probeVersion, type PeerVersion } from '../peers/version-probe.ts';
import { cryptoRandom } from '../runtime/random.ts';
import { DataDirectoryMismatchError } from './owner.ts';

interface MigrationParts {
  readonly config: ServerConfig;
  readonly own: PeerHello;
  readonly certificates: LiveCertificates | null;
  readonly makeLink: MakeLink;
  readonly log: Logger;
}

/** How long the regions have to respond over NATS. */
const natsWaitMs = 3_000;

/**
 * The data of the first node in a rolling upgrade of an unfinalized cluster looks like any older data. Migrating it would cut the
 * node off from the rest for good, so this throws if a member or a linked region still runs an earlier release below the floor.
 */
export async function checkMigration(parts: MigrationParts, data: StorageReader): Promise<void> {
  const { config, log } = parts;
  const stored = storedDirectory(data);
  const members = [...config.peers, ...stored.members].filter(({ node }) => node !== config.node);
  const ofMembers = await Promise.all(members.map(({ node, peerUrl }) => probe(parts, [peerUrl], nodeId(node))));
  // The region has been migrated or finalized, and only this node lags.
  if (ofMembers.includes('atFloor')) return;
  const member = members[ofMembers.indexOf('belowFloor')];
  const older = member === undefined ? await findOlderRegion(parts, stored) : `node ${member.node}`;
  const [version, floor] = [releaseText(storedClusterVersion(data)), releaseText(previousRelease)];
  if (older !== null)
    throw new DataDirectoryMismatchError(
      `${config.dataFolder} has cluster version ${version}, which ${releaseText(currentRelease)} must migrate, but ${older} still runs an ` +
        `earlier release. Nothing was changed. Either start the earlier release here again, upgrade all nodes to ${floor}, and run ` +
        `skerry upgrade finalize; or stop all nodes of all regions, and then start ${releaseText(currentRelease)} on each. See docs/upgrading.md.`,
    );
  log.warn(
    `the data has cluster version ${version}, and is migrated to ${floor} as soon as the region has a quorum; this cannot be undone`,
  );
}

async function probe(
  { config, own, certificates, log }: MigrationParts,
  urls: readonly string[],
  member?: NodeId,
): Promise<PeerVersion> {
  const context = { own, certificates, log, limits: config.peerLimits, random: cryptoRandom() };
  const found = await Promise.all(urls.filter((url) => url !== '').map((url) => probeVersion(context, url, member)));
  return found.includes('atFloor') ? 'atFloor' : found.includes('belowFloor') ? 'belowFloor' : 'unknown';
}

async function findOlderRegion(
  parts: MigrationParts,
  { regions: stored, removed }: StoredDirectory,
): Promise<string | null> {
  const { config } = parts;
  const isLinked = ({ region }: { readonly region: string }): boolean =>
    region !== config.region && !stored.some((one) => one.region === region && one.evicted);
  const regions = [
    ...stored.map((record) => contactsOf({ ...record, self: false })),
    ...config.regions
      .map(({ region, urls }) => ({ region: regionId(region), urls }))
      .filter(({ region }) => !removed.includes(region)),
  ].filter(isLinked);
  const urlsOf = (name: RegionId): string[] => regions.flatMap(({ region, urls }) => (region === name ? urls : []));
  const names = [...new Set(regions.map(({ region }) => region))];
  const [versions, olderOverNats] = await Promise.all([
    Promise.all(names.map((name) => probe(parts, [...new Set(urlsOf(name))]))),
    config.link === 'nats' && names.length > 0 ? olderRegionsOverNats(parts, names) : ([] as RegionId[]),
  ]);
  const older = names.find(
    (name, at) => versions[at] === 'belowFloor' || (versions[at] === 'unknown' && olderOverNats.includes(name)),
  );
  return older === undefined ? null : `region ${older}`;
}

/**
 * Over NATS, the peer ports of other regions may be unreachable. A ping shows only whether a region runs an earlier release, so
 * that counts as below the floor. If it is finalized, starting that release here raises this node's version too.
 */
async function olderRegionsOverNats(
  { config, certificates, makeLink, log }: MigrationParts,
  names: readonly RegionId[],
): Promise<RegionId[]> {
  const isOlder: Map<RegionId, boolean> = new Map();
  const done = new AbortController();
  const ignore = (): void => {};
  const { link } = makeLink(
    config,
    {
      // Without a life, this introduction is never admitted, and changes nothing in the other region.
      introduce: () =>
        encodeIntroduction({ life: replicaId(0), ownLives: [], yourLives: [], peerUrl: '', release: currentRelease }),
      admit({ region, introduction }) {
        isOlder.set(region, introduction === null || tryDecodeIntroduction(introduction)?.release === undefined);
        if (names.every((name) => isOlder.has(name))) done.abort();
        return { code: 'NOT_ADMITTED', detail: 'the node is starting' };
      },
      receive: ignore,
      entries: ignore,
      published: ignore,
      regionUp: ignore,
      regionDown: ignore,
    },
    log.child({}, { level: 'error' }),
    certificates,
  );
  link.setRegions(names.map((region): RegionContacts => ({ region, urls: [] })));
  await delay(natsWaitMs, undefined, { signal: done.signal }).catch(ignore);
  await link.close();
  return names.filter((name) => isOlder.get(name) === true);
}
