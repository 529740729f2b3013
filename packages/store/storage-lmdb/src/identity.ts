import { randomBytes, randomUUID } from 'node:crypto';
import { closeSync, existsSync, fsyncSync, openSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { replicaId, replicaIdMax, type ReplicaId } from '@skerry/base';
import { StorageCorruptError } from '@skerry/replica';
import type { Environment } from './environment.ts';
import { StorageOpenError } from './errors.ts';
import { decodeValue, encodeOwnKey, encodeValue } from './record.ts';

/**
 * The storage format. Increment it for every change to the files or records, including commands in the log, that would
 * make an older version misread a newer version's data, or the reverse. `test/integration/versions` keeps a data
 * directory of each format, and explains what to do when its tests fail.
 */
export const formatVersion = 9;

/** The format with a journal but without compression. Upgrading such a directory only changes its format number. */
const formatUncompressed = 8;

/**
 * The format of `data.mdb` without a journal. A new directory starts in this format, and opening a directory upgrades
 * it.
 */
export const formatWithoutJournal = 7;

export const identityFileName = 'SKERRY';

/**
 * The identity of a data directory, chosen at random when the directory is created. It is stored both in the LMDB
 * environment and in a separate file. A directory in which either part was lost or replaced is rejected, because it
 * would reuse sequence numbers under its old identity.
 */
export interface StorageIdentity {
  readonly replica: ReplicaId;
  /** Identifies this incarnation of the directory in logs and messages. It is as unique as the replica ID. */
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

/**
 * Differs between a data directory and a copy of its files, but not in a snapshot of its disk. The device is left out, because its
 * number can change at a reboot.
 */
export function directoryIdOf(folder: string): string {
  const { ino, birthtimeNs } = statSync(join(folder, identityFileName), { bigint: true });
  return `${ino}/${birthtimeNs}`;
}

/** Writes the identity file atomically, by syncing a temporary file and renaming it. */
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

/** Syncs the directory, so that new and renamed files in it survive a power failure. */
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
