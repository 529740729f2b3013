/** The prefix of the system keys. Clients can use only the delivery records among them. */
export const systemPrefix = '\u0000skerry/';

/** The system keys of the markers of unfinished purges, which no client can read or write. */
export const purgeMarkerPrefix: string = `${systemPrefix}purge/`;

export function isSystemKey(key: string): boolean {
  return key.startsWith(systemPrefix);
}

/** The record of a global lock is stored under this prefix and the lock's key. */
export const lockRecordPrefix: string = `${systemPrefix}lock/`;

export function isLockRecordKey(key: string): boolean {
  return key.charCodeAt(0) === 0 && key.startsWith(lockRecordPrefix);
}
