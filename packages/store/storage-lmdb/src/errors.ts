/**
 * The reason why a data directory could not be opened. Corruption is reported separately, as a `StorageCorruptError` of
 * `@skerry/replica`.
 */
export type StorageOpenErrorCode =
  /** This process or another one has the directory open. The message contains the other process's PID. */
  | 'FOLDER_IN_USE'
  /** The directory does not exist or contains no storage, and `create` was false. */
  | 'FOLDER_MISSING'
  /** This process may not write the directory, or one of its files. The message names the owner. */
  | 'FOLDER_DENIED'
  /** The disk has no space for a compaction. */
  | 'DISK_FULL'
  /** The integrity check could not finish. This does not indicate that the data is corrupt. */
  | 'CHECK_FAILED'
  /** The directory has a storage format that this version of Skerry cannot read. */
  | 'FORMAT_VERSION'
  /** The identity in the SKERRY file and the one in the environment are not the same, or one of them is missing. */
  | 'IDENTITY_MISMATCH';

export class StorageOpenError extends Error {
  override readonly name = 'StorageOpenError';
  readonly code: StorageOpenErrorCode;
  constructor(code: StorageOpenErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}
