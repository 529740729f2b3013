import { statSync, chmodSync, existsSync, mkdirSync, rmSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { lockFileName } from '@skerry/directory-lock';
import {
  compactionFolderName,
  dataFileName,
  environmentStats,
  openEnvironment,
  type Environment,
} from './environment.ts';
import { StorageOpenError } from './errors.ts';
import { lockDataFolder } from './data-lock.ts';
import { explainDenial } from './denied-access.ts';
import { verifyFolder, type VerifiedKeys, type VerifyOptions } from './guard.ts';
import {
  createIdentity,
  identityFileName,
  readIdentityFile,
  readIdentityRecord,
  syncFolder,
  writeIdentityFile,
  writeIdentityRecord,
  type StorageIdentity,
} from './identity.ts';
import { fileNamePrefix } from './journal/format.ts';
import { keepPrivate } from './keep-private.ts';
import { retiredPrefix } from './retire-folder.ts';

export interface OpenFolderOptions {
  readonly folder: string;
  /**
   * Whether to create a storage with a new identity if none exists (the default). If false, that fails with
   * FOLDER_MISSING.
   */
  readonly create?: boolean;
  /**
   * The database's size limit. The storage reports itself as full when less than the reserve is left. Default 64 GiB.
   */
  readonly mapBytesMax?: number;
  /** Options for the check before the directory is opened. The scrubber later checks the remaining records. */
  readonly verify?: VerifyOptions;
  /** Called with a log message if other users of the machine can access the directory and that could not be fixed. */
  readonly onOpenToOthers?: (warning: string) => void;
}

/** A data directory of any supported format that has been locked and checked. */
export interface OpenFolder {
  readonly folder: string;
  readonly environment: Environment;
  /** The identity as read from the identity file, which determines the directory's format. */
  readonly identity: StorageIdentity;
  readonly mapBytesMax: number;
  /** The result of the initial check. It is invalid once records have been written directly to `environment`. */
  readonly verified: VerifiedKeys;
  readonly unlock: () => void;
}

const gibibyte = 1_024 * 1_024 * 1_024;
export const defaultMapBytesMax: number = 64 * gibibyte;
/** The limit on the initial size of the memory map. LMDB enlarges the map when the data outgrows it. */
const firstMapBytesMax = 16 * gibibyte;

/** Opens or creates a data directory and passes its ownership to `take`. If either step fails, nothing stays open. */
export function openFolder<T>(options: OpenFolderOptions, take: (folder: OpenFolder) => Promise<T>): Promise<T> {
  return lockAndOpen(options, take).catch((error: unknown) => {
    throw explainDenial(error, resolve(options.folder), isOwnFile);
  });
}

async function lockAndOpen<T>(options: OpenFolderOptions, take: (folder: OpenFolder) => Promise<T>): Promise<T> {
  const folder = resolve(options.folder);
  const create = options.create ?? true;
  if (statSync(folder, { throwIfNoEntry: false }) === undefined) {
    if (!create) throw new StorageOpenError('FOLDER_MISSING', `${folder} does not exist`);
    makeFolder(folder);
  }
  const unlock = lockDataFolder(folder);
  let environment: Environment | null = null;
  try {
    const fileIdentity = readIdentityFile(folder);
    requireParts(folder, { create, hasIdentity: fileIdentity !== null });
    const verified = await verifyFolder(folder, options.verify);
    const mapBytesMax = options.mapBytesMax ?? defaultMapBytesMax;
    environment = openEnvironment(folder, Math.min(mapBytesMax, firstMapBytesMax));
    const identity = agreeOnIdentity(folder, environment, fileIdentity);
    // An interrupted compaction leaves its copy behind.
    rmSync(join(folder, compactionFolderName), { recursive: true, force: true });
    const warning = keepPrivate(folder, isOwnFile);
    if (warning !== null) options.onOpenToOthers?.(warning);
    return await take({ folder, environment, identity, mapBytesMax, verified, unlock });
  } catch (error) {
    await environment?.close();
    unlock();
    throw error;
  }
}

/**
 * Matches by prefix, which also covers related files such as LMDB's lock file and temporary files that await a rename.
 */
function isOwnFile(name: string): boolean {
  return [dataFileName, identityFileName, lockFileName, retiredPrefix, fileNamePrefix].some((own) =>
    name.startsWith(own),
  );
}

/** Creates the directory and its missing parents durably, so that they survive a power failure. */
function makeFolder(folder: string): void {
  makeLevels(folder);
  chmodSync(folder, 0o700);
}

/**
 * Avoids Node's `recursive` option, which loops forever if an existing directory allows no new entries, as in /proc.
 */
function makeLevels(folder: string): void {
  const exists = (): boolean => statSync(folder, { throwIfNoEntry: false })?.isDirectory() === true;
  if (exists()) return;
  if (dirname(folder) !== folder) makeLevels(dirname(folder));
  try {
    mkdirSync(folder);
  } catch (error) {
    // Another node that starts on this machine may have created a shared parent meanwhile.
    if (!exists()) throw error;
  }
  syncFolder(dirname(folder));
}

function requireParts(
  folder: string,
  { create, hasIdentity }: { readonly create: boolean; readonly hasIdentity: boolean },
): void {
  const hasData = existsSync(join(folder, dataFileName));
  if (hasIdentity && !hasData) {
    throw new StorageOpenError(
      'IDENTITY_MISMATCH',
      `${folder} has an identity file, but its ${dataFileName} is missing`,
    );
  }
  if (!hasData && !create) throw new StorageOpenError('FOLDER_MISSING', `${folder} contains no Skerry data`);
}

/**
 * Creates the identity of a new directory. In an existing directory, both copies of the identity must exist and match.
 */
function agreeOnIdentity(folder: string, environment: Environment, inFile: StorageIdentity | null): StorageIdentity {
  const inRecord = readIdentityRecord(environment);
  if (inFile !== null && inRecord !== null) {
    if (inFile.replica === inRecord.replica && inFile.incarnation === inRecord.incarnation) return inFile;
    throw new StorageOpenError(
      'IDENTITY_MISMATCH',
      `${folder}: the identity file belongs to ${inFile.incarnation}, but the database belongs to ${inRecord.incarnation}`,
    );
  }
  if (inFile !== null)
    throw new StorageOpenError('IDENTITY_MISMATCH', `${folder}: the database has no identity record`);
  // The identity file is missing. A crash during creation can cause that, but then no data was ever written.
  const { recordCount } = environmentStats(environment);
  if (recordCount > (inRecord === null ? 0 : 1)) {
    throw new StorageOpenError('IDENTITY_MISMATCH', `${folder} contains data but no identity file`);
  }
  const identity = inRecord ?? createIdentity();
  if (inRecord === null) writeIdentityRecord(environment, identity);
  syncFolder(folder);
  writeIdentityFile(folder, identity);
  return identity;
}
