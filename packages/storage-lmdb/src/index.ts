export { corruptCode, StorageOpenError, type StorageOpenErrorCode } from './errors.ts';
export type { GroupCommitLimits } from './group-commit.ts';
export { verifyFolder, type VerifyOptions, type VerifyReport } from './guard.ts';
export { formatVersion, formatWithoutJournal, type StorageIdentity } from './identity.ts';
export { keepPrivate } from './keep-private.ts';
export type { FolderStorage, StorageStats } from './lmdb-storage.ts';
export { downgradeFolder, openStorage, type OpenStorageOptions } from './open-storage.ts';
export { retireFolder } from './retire-folder.ts';
export type { ScrubProgress } from './scrub.ts';
