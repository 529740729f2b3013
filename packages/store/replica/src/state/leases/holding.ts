import { assert } from '@skerry/base';
import type { Stamp } from '@skerry/crdt';
import type { Machine } from '../machine.ts';
import type { LeaseAttachment } from '../values/key-record.ts';
import { leaseMark } from '../legacy/lease-mark.ts';
import { hasRule } from '../legacy/replay-rules.ts';

/*
 * How puts, locks and unlocks change the lease of a key. The functions that compute the new attachment change nothing,
 * so a program (a transaction of the etcd or Consul API) can evaluate all of its steps before it writes. Their
 * `current` is null if the key does not exist.
 */

export type { LeaseAttachment };

type State = Pick<Machine, 'leases' | 'header'>;

/** The session that holds the key; null if the key has no lease, or one that is not a session. */
export function holderOf(
  { leases }: Pick<State, 'leases'>,
  current: Pick<LeaseAttachment, 'lease'> | null,
): string | null {
  const lease = current?.lease ?? null;
  return lease !== null && leases.isSession(lease) ? lease : null;
}

/**
 * A put without a lease keeps a session and detaches any other lease. A put with a lease must not replace a session, because another
 * session could then acquire the key. As in Consul, every put resets the lock index.
 */
export function attachmentAfterPut(
  state: State,
  current: LeaseAttachment | null,
  lease: string | null,
): LeaseAttachment | 'noLease' | 'heldByOther' {
  const holder = holderOf(state, current);
  if (lease === null) return { lease: holder, lockIndex: 0 };
  if (state.leases.findLive(lease) === null) return 'noLease';
  return holder === null || holder === lease ? { lease, lockIndex: 0 } : 'heldByOther';
}

/** The checks are in Consul's order, which decides the reason that a client sees. */
export function attachmentAfterLock(
  state: State,
  { key, session }: { readonly key: string; readonly session: string },
  current: LeaseAttachment | null,
): LeaseAttachment | 'lockDelay' | 'noSession' | 'heldByOther' {
  const { leases, header } = state;
  if (leases.lockDelays.isDelayed(key, header.clusterMs)) return 'lockDelay';
  if ((leases.findLive(session)?.keyless?.session ?? null) === null) return 'noSession';
  // A key on an etcd or native lease may be that client's lock, so it counts as held.
  const holder = current?.lease ?? null;
  const lockIndex = current?.lockIndex ?? 0;
  if (holder === null) return { lease: session, lockIndex: lockIndex + 1 };
  return holder === session ? { lease: session, lockIndex } : 'heldByOther';
}

/** An unlock starts no lock delay. */
export function attachmentAfterUnlock(current: LeaseAttachment | null, session: string): LeaseAttachment | 'notHolder' {
  return current?.lease === session ? { lease: null, lockIndex: current.lockIndex } : 'notHolder';
}

/**
 * Writes a register with exactly this lease and lock index. The caller has checked the key's type and the value's size.
 */
export function putRegister(
  { leases, values, header }: Pick<Machine, 'leases' | 'values' | 'header'>,
  key: string,
  {
    value,
    flags,
    lease,
    lockIndex,
    expiresAtMs,
  }: LeaseAttachment & {
    readonly value: Uint8Array;
    readonly flags: bigint;
    readonly expiresAtMs?: number | undefined;
  },
): Stamp {
  const isMarked = !hasRule(header.clusterVersion, 'valueAttributes') && lease !== null && !leases.releasesKeys(lease);
  const stamp = isMarked ? { ...values.nextStamp(), replica: leaseMark(header.origin, { key: null }) } : null;
  const result = values.write(key, { type: 'register', value, flags, expiresAtMs }, { lease, lockIndex }, stamp);
  assert('stamp' in result, 'a checked write of a register cannot fail', { key });
  return result.stamp;
}
