import { randomBytes, randomUUID } from 'node:crypto';
import { closeSync, existsSync, fsyncSync, openSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { replicaId, replicaIdMax, type ReplicaId } from '@skerry/base';
import { StorageCorruptError } from '@skerry/replica';
import type { Environment } from './environment.ts';
import { StorageOpenError } from './errors.ts';
import { decodeValue, encodeOwnKey, encodeValue } from './record.ts';

/**
 * Counts up with each change of the records (commands in the log among them) or files after which an older version would misread what a newer one wrote, or
 * the other way round. `test/integration/versions` keeps a folder of each format, and says what to do when it fails.
 */
export const formatVersion = 9;

/** With a journal, and no record compressed. Such a folder needs no more than the new number. */
const formatUncompressed = 8;

/** `data.mdb` without a journal beside it. Such a folder is carried over when it is opened, and a new one begins as one. */
export const formatWithoutJournal = 7;

export const identityFileName = 'SKERRY';

/**
 * Who this folder is, drawn at random when it is made and kept in two places, in the environment and in a file beside
 * it. A folder of which one part was lost or replaced is refused: under its old name it would use sequence numbers again.
 */
export interface StorageIdentity {
  readonly replica: ReplicaId;
  /** Names this life of the folder in words for people and logs; as unique as the replica id. */
  readonly incarnation: string;
  /** Milliseconds since 1970. */
  readonly createdMs: number;
  readonly formatVersion: number;
}

const identityKey = encodeOwnKey('identity');

export function createIdentity(): StorageIdentity {
  return {
    replica: replicaId(randomBytes(6).readUIntBE(0, 6)),
    incarnation: randomUUID(),
    createdMs: Date.now(),
    formatVersion: formatWithoutJournal,
  };
}

/** The identity in the SKERRY file, or null if there is no such file. */
export function readIdentityFile(folder: string): StorageIdentity | null {
  const path = join(folder, identityFileName);
  if (!existsSync(path)) return null;
  return parseIdentity(readFileSync(path, 'utf8'), identityFileName);
}

/** Written aside, synced, then renamed: a crash leaves the whole file or none. */
export function writeIdentityFile(folder: string, identity: StorageIdentity): void {
  const path = join(folder, identityFileName);
  const file = openSync(`${path}.new`, 'w', 0o600);
  try {
    writeFileSync(file, `${JSON.stringify(identity, null, 2)}\n`);
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
  renameSync(`${path}.new`, path);
  syncFolder(folder);
}

export function readIdentityRecord(environment: Environment): StorageIdentity | null {
  const stored = environment.getBinary(identityKey);
  if (stored === undefined) return null;
  return parseIdentity(new TextDecoder().decode(decodeValue(identityKey, stored)), 'data.mdb');
}

export function writeIdentityRecord(environment: Environment, identity: StorageIdentity): void {
  const payload = new TextEncoder().encode(JSON.stringify(identity));
  environment.transactionSync(() => environment.putSync(identityKey, encodeValue(identityKey, payload)));
}

/** Makes names in the folder (new and renamed files) survive a power cut. */
export function syncFolder(folder: string): void {
  const descriptor = openSync(folder, 'r');
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

function parseIdentity(text: string, where: string): StorageIdentity {
  let identity: Partial<StorageIdentity>;
  try {
    identity = JSON.parse(text) as Partial<StorageIdentity>;
  } catch {
    throw new StorageCorruptError(`the identity in ${where} is not valid JSON`, where);
  }
  const found = identity.formatVersion;
  if (typeof found !== 'number') throw new StorageCorruptError(`the identity in ${where} has no format version`, where);
  if (found !== formatVersion && found !== formatUncompressed && found !== formatWithoutJournal) {
    throw new StorageOpenError(
      'FORMAT_VERSION',
      `the data directory has format ${found} according to ${where}, but this version of Skerry supports only formats ${formatWithoutJournal} to ${formatVersion}. ` +
        'The directory was not changed, and the version that created it can still open it. See docs/upgrading.md',
    );
  }
  const { replica, incarnation, createdMs } = identity;
  const isReplicaId =
    typeof replica === 'number' && Number.isInteger(replica) && replica >= 0 && replica <= replicaIdMax;
  if (!isReplicaId || typeof incarnation !== 'string' || typeof createdMs !== 'number') {
    throw new StorageCorruptError(`the identity in ${where} is incomplete or invalid`, where);
  }
  return { replica: replicaId(replica), incarnation, createdMs, formatVersion: found };
}
