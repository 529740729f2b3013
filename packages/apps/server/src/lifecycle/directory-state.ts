import type { ReplicaId } from '@skerry/base';
import { storedFacts, storedOutdatedBy, type Storage, type StorageWrite } from '@skerry/replica';

/**
 * The state of a data directory, which decides whether its node may participate in the region:
 *
 * - `member`: the directory has the data of a full member.
 * - `joins`: the node began to join an existing region, and has not caught up yet.
 * - `new`: the directory is empty, and only the peers know whether the region already has data.
 * - `lost`: the directory is empty, and the peer `knownBy` has seen this node with a different directory.
 * - `outdated`: the peer `knownBy` has shown that the directory is an older copy.
 */
export type DirectoryState =
  | { readonly kind: 'member' | 'joins' | 'new' }
  | { readonly kind: 'lost' | 'outdated'; readonly knownBy: string };

const bootstrappedKey = 'server/began';
const lostKey = 'server/lost';
/**
 * Earlier versions check only whether this key exists. If it does, the node never creates a region, regardless of its
 * settings.
 */
const joinedKey = 'server/joined';
/** The marker of a completed join. Earlier versions wrote it whether or not the node had caught up. */
const joinedMarker = Uint8Array.of(1);
const joiningMarker = Uint8Array.of(2);
/** Set once `--sole-survivor` has removed the other members. */
const soleSurvivorKey = 'server/alone';
const presentMarker = Uint8Array.of(1);

type DirectoryStateStorage = Pick<Storage, 'get' | 'scan' | 'submit'>;

/** Reads the state of the data directory. `join` is true if the node is configured to join an existing region. */
export function readDirectoryState(storage: DirectoryStateStorage, replica: ReplicaId, join: boolean): DirectoryState {
  const outdatedBy = storedOutdatedBy(storage);
  if (outdatedBy !== null) return { kind: 'outdated', knownBy: outdatedBy };
  const lost = storage.get(lostKey);
  if (lost !== undefined && !join) return { kind: 'lost', knownBy: new TextDecoder().decode(lost) };
  const { isWhole, isEmpty } = storedFacts(storage, replica);
  const marker = storage.get(joinedKey)?.[0];
  if (marker !== undefined) return { kind: marker === joinedMarker[0] && isWhole ? 'member' : 'joins' };
  if (storage.get(bootstrappedKey) !== undefined || !isEmpty) return { kind: 'member' };
  return { kind: join ? 'joins' : 'new' };
}

/** True if the node was ever configured to join a region, in which case it must not create one. */
export function hasJoined(storage: DirectoryStateStorage): boolean {
  return storage.get(joinedKey) !== undefined;
}

/** Records that the node is one of the region's initial voters. */
export function markBootstrapped(storage: DirectoryStateStorage): Promise<void> {
  return write(storage, { [bootstrappedKey]: presentMarker, [lostKey]: null, [joinedKey]: null });
}

export function markDataLost(storage: DirectoryStateStorage, knownBy: string): Promise<void> {
  return write(storage, { [lostKey]: new TextEncoder().encode(knownBy), [joinedKey]: joiningMarker });
}

export function markJoining(storage: DirectoryStateStorage): Promise<void> {
  return write(storage, { [joinedKey]: joiningMarker, [lostKey]: null });
}

/** Records that the node has caught up with everything that the region had committed. */
export function markCaughtUp(storage: DirectoryStateStorage): Promise<void> {
  return write(storage, { [joinedKey]: joinedMarker });
}

/**
 * True if the last start with `--sole-survivor` completed, and the node has not been started without the flag since.
 */
export function isSoleSurvivorDone(storage: DirectoryStateStorage): boolean {
  return storage.get(soleSurvivorKey) !== undefined;
}

export function setSoleSurvivorDone(storage: DirectoryStateStorage, isDone: boolean): Promise<void> {
  return write(storage, { [soleSurvivorKey]: isDone ? presentMarker : null });
}

function write(storage: DirectoryStateStorage, records: Readonly<Record<string, Uint8Array | null>>): Promise<void> {
  return storage.submit(Object.entries(records).map(([key, value]): StorageWrite => ({ key, value })));
}
