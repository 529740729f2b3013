import { isLockRecordKey, lockRecordPrefix, prefixEnd } from '@skerry/api';
import { assertPresent } from '@skerry/base';
import { equalStamps, type Stamp } from '@skerry/crdt';
import type { Replica } from '../replica.ts';
import { messageCommand } from '../state/global/commands.ts';
import type { GlobalRequest } from '../state/global/messages.ts';
import type { AppliedBatch } from '../state/state-machine.ts';
import { lockRecordIn, lockRecordKey } from './lock-records.ts';

/** A request can be lost with a leader, so it is repeated while the record stays. */
const repeatMs = 2_000;
const requestsPerEntry = 256;

/**
 * Ends the global locks that are not renewed, on a partition's leader (I20). The TTL counts on the monotonic clock, from when this leader
 * first saw the last renewal, which is after its holder sent it. The deletion names that renewal, so it loses to a later one.
 */
export class LockExpiry {
  /** No lock is due before this time. */
  dueMs: number = Number.POSITIVE_INFINITY;
  readonly #replica: Replica;
  readonly #held: Map<string, { readonly renewal: Stamp; dueMs: number }> = new Map();

  constructor(replica: Replica) {
    this.#replica = replica;
    const { keys } = replica.state;
    const from = keys.user(lockRecordPrefix);
    const to = keys.user(assertPresent(prefixEnd(lockRecordPrefix), 'the end of the prefix'));
    const found = Array.from(replica.state.visibleRecords({ from, to }), ({ key }) => key.slice(from.length));
    for (const key of found) this.#observe(key);
  }

  onApplied({ changes }: AppliedBatch): void {
    for (const { key } of changes) if (isLockRecordKey(key)) this.#observe(key.slice(lockRecordPrefix.length));
  }

  /** Call it only while a majority is heard, so that a cut does not fill the log with requests. */
  requestDeletions(): void {
    const { nodeContext, proposals } = this.#replica;
    const { monoMs } = nodeContext.now;
    if (monoMs < this.dueMs) return;
    const requests: GlobalRequest[] = [];
    this.dueMs = Number.POSITIVE_INFINITY;
    for (const [key, lock] of this.#held) {
      if (lock.dueMs <= monoMs && requests.length < requestsPerEntry) {
        requests.push({ kind: 'endLock', key, renewal: lock.renewal });
        lock.dueMs = monoMs + repeatMs;
      }
      this.dueMs = Math.min(this.dueMs, lock.dueMs);
    }
    if (requests.length > 0) proposals.proposeOwn(messageCommand({ kind: 'requests', requests }));
  }

  #observe(key: string): void {
    const { state, nodeContext } = this.#replica;
    const lock = lockRecordIn(state.read(lockRecordKey(key))?.value ?? null);
    const known = this.#held.get(key);
    if (lock === null) return void this.#held.delete(key);
    if (known !== undefined && equalStamps(known.renewal, lock.renewal)) return;
    const dueMs = nodeContext.now.monoMs + lock.ttlMs;
    this.#held.set(key, { renewal: lock.renewal, dueMs });
    this.dueMs = Math.min(this.dueMs, dueMs);
  }
}
