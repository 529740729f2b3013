/**
 * The `key` of a lease operation that is not tied to a key, as in etcd and Consul. It needs a region with one partition. Such a lease
 * belongs to the token that granted it, and the responses to its grant, renewals and revocation carry a revision.
 */
export const noKey = '';

export const leaseTtlMsMax: number = 366 * 24 * 3_600_000;

/** The TTL of a session that lasts until it is revoked: about 2,200 years. */
export const foreverMs: number = 2 ** 46;

export const lockDelayMsMax = 60_000;
export const sessionDescriptionBytesMax = 2_048;

/** Makes a lease a session, which can lock keys. A write without a lease keeps a key's session, whereas it detaches any other lease. */
export interface SessionSettings {
  /** What happens to the session's keys when it ends: `release` keeps them without a holder. */
  readonly behavior: 'release' | 'delete';
  /** How long no session can lock those keys afterwards. */
  readonly lockDelayMs: number;
  /** Stored and returned unchanged. The Consul API keeps the session's name, node and declared TTL here. */
  readonly description: string;
}

export interface SessionInfo extends SessionSettings {
  /** The {@link LeasesAnswer.sessionIndex} that the session's creation produced. */
  readonly createIndex: number;
}

/** The lease ID is chosen by the client: 1 to 64 of [A-Za-z0-9._-]. */
export interface LeaseGrantOperation {
  readonly kind: 'leaseGrant';
  readonly lease: string;
  readonly ttlMs: number;
  /** Selects the partition, because a lease holds keys of one partition. It can be {@link noKey}. */
  readonly key: string;
  /** Only with {@link noKey}. */
  readonly session?: SessionSettings;
}

/** As in Consul, a session expires after twice its declared TTL. Without one, it lasts until it is revoked. */
export function sessionGrant(
  lease: string,
  session: SessionSettings,
  declaredTtlMs: number | null,
): LeaseGrantOperation {
  const ttlMs = declaredTtlMs === null ? foreverMs : Math.ceil(2 * declaredTtlMs);
  return { kind: 'leaseGrant', lease, ttlMs, key: noKey, session };
}

/** Inspects one lease, or lists the leases whose IDs begin with `name`. It needs a region with one partition. */
export interface LeasesOperation {
  readonly kind: 'leases';
  readonly name: string;
  readonly prefix: boolean;
  /** With `prefix`, `after` and `limit` page the leases. Otherwise they page the lease's keys. The limit can be 0. */
  readonly after: string;
  readonly limit: number;
  readonly consistent: boolean;
  /** Delays the response until {@link LeasesAnswer.sessionIndex} is above this. */
  readonly waitAbove?: number;
}

export interface LeaseInfo {
  readonly lease: string;
  readonly ttlMs: number;
  readonly remainingMs: number;
  readonly session?: SessionInfo;
  /** The attached keys that the caller may read, in order. Absent in a listing. */
  readonly keys?: readonly string[];
}

export interface LeasesAnswer {
  readonly kind: 'leases';
  /** In the order of their IDs. A lease that does not exist has no entry. */
  readonly entries: readonly LeaseInfo[];
  /** Pass as `after` for the next page; null on the last page. */
  readonly next: string | null;
  readonly revision: number;
  /** At least 1. It rises whenever a session is created or ends, and is unrelated to the revisions of keys. */
  readonly sessionIndex: number;
  readonly timeout: boolean;
}
