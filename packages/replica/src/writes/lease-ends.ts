import { ByteReader, clientId, type ClientId } from '@skerry/base';
import { stampToText, valueStamp } from '@skerry/crdt';
import { ExactDeletes } from './exact-deletes.ts';
import { ownClient } from './own-client.ts';
import type { PartitionCore } from '../group/core.ts';
import { sessionBirthMs } from '../state/sessions.ts';
import { commandBytes, decodeCommand, type Command, type CommandId } from '../state/command.ts';
import { lockOfLease, touchOfLease } from '../state/transactions/locks.ts';
import { endsPerStepMax as stepMax } from '../state/leases/ending.ts';
import { orderIn } from '../state/leases/lease-order.ts';
import { noteMark } from '../state/leases/leases.ts';

/** A note that nobody took away is of no use any more: all have forgotten the client. */
const noteMs = 48 * 3_600_000;

/** A revocation of a lease that has too many keys for one turn. */
interface Revocation {
  readonly id: CommandId;
  readonly note: string;
  isNoted: boolean;
}

/**
 * Leader: ends leases step by step where so many keys and leases are over at once that one command for all would stop everybody for
 * seconds. Each step is made of commands that any client could have sent, and begins when the one before is applied.
 *
 * The leader decides by what it has applied, so what is on its way must not change that. A fence goes first: once it is applied,
 * so is every renewal that was there before. Later ones of leases that are over wait until these are gone.
 *
 * Most keys of a lease that a client revokes may be deleted before the revocation itself enters the log. So a note comes first, which
 * is a lease, too: its name says who revokes what. The next leader finds it, and goes on, before it lets anybody hear that the
 * revocation is not applied.
 *
 * Where there are other regions, every lease ends here, because its keys need {@link ExactDeletes}. A keyless lease is the
 * exception: the state machine ends its keys exactly, and one step's keys in one revision (`state/leases/ending.ts`).
 */
export class LeaseEnds {
  readonly #partition: PartitionCore;
  /** What was over by then is being ended; null: nothing is. */
  #untilMs: number | null = null;
  /** What was over before has ended: to step over it again each time would cost more than the steps. */
  #sinceMs = 0;
  /** Leases that clients revoke, with too many keys for one turn: most of these go before the revocation enters the log. */
  readonly #revoked: Map<string, Revocation> = new Map();
  /** Notes to take away once the revocation is applied, by {@link nameOf}. */
  readonly #notes: Map<string, string> = new Map();
  #isNew = false;
  #client: ClientId | null = null;
  #sequence = 0;
  #deletes: ExactDeletes | null = null;
  /** Commands of the last step that are not applied. */
  #open = 0;

  constructor(partition: PartitionCore) {
    this.#partition = partition;
  }

  get isRunning(): boolean {
    return this.#untilMs !== null || this.#revoked.size > 0;
  }

  /** Until it is known what an earlier leader had begun. */
  get isNew(): boolean {
    return this.#isNew;
  }

  elected(): void {
    this.#isNew = true;
  }

  /** Goes on with what an earlier leader had begun. False: not all of its entries are applied yet. */
  catchUp(): boolean {
    const { currentTerm, proposals, state } = this.#partition;
    if (state.header.term !== currentTerm) return false;
    for (const note of state.leases.namesFrom(noteMark)) {
      const [, client = '', sequence, lease = ''] = note.split(noteMark);
      const id = { client: clientId(client), sequence: Number(sequence), answeredBelow: 0 };
      this.#notes.set(nameOf(id), note);
      // While the state is being replaced, no write takes effect.
      if (!proposals.add(commandBytes({ kind: 'leaseRevoke', id, lease }), null) && state.header.reseeding === null)
        return false;
    }
    this.#isNew = false;
    return true;
  }

  stop(): void {
    this.#isNew = false;
    this.#untilMs = null;
    this.#revoked.clear();
    this.#notes.clear();
    this.#client = null;
    this.#deletes = null;
    this.#open = 0;
  }

  /** Begins, unless what is over by `clusterMs` is little enough to end at once: false then. */
  begin(clusterMs: number): boolean {
    const { leases } = this.#partition.state;
    const due = leases.due(clusterMs, stepMax + 1);
    let work = due.length;
    for (const lease of due) if (work <= stepMax) work += leases.keysOf(lease, stepMax).length;
    if (work <= stepMax && !this.#isReplicated) return false;
    // Where the log has no room for the fence, a renewal may still wait for it, too: the next tick tries again.
    if (!this.#propose((id) => ({ kind: 'fence', id }))) return true;
    this.#untilMs = clusterMs;
    this.#sinceMs = 0;
    return true;
  }

  /** False once nothing is left to end. */
  step(): boolean {
    if (this.#open > 0) return this.isRunning;
    const { state } = this.#partition;
    for (const [lease, revocation] of this.#revoked) {
      const { id: revocationId, note } = revocation;
      if (!this.#mayApply(revocationId)) {
        this.#revoked.delete(lease);
        continue;
      }
      if (!revocation.isNoted) {
        revocation.isNoted = this.#propose((id) => ({ kind: 'leaseGrant', id, lease: note, ttlMs: noteMs }));
        return true;
      }
      const keys = state.leases.keysOf(lease, 2 * stepMax).slice(stepMax);
      if (!this.#isKeyless(lease)) this.#deleteAll(keys);
      else if (keys.length > 0) this.#propose((id) => ({ kind: 'leaseDrain', id, lease }));
      if (keys.length > 0) return true;
      this.#revoked.delete(lease);
    }
    const over = this.#untilMs === null ? [] : state.leases.due(this.#untilMs, stepMax, this.#sinceMs);
    this.#sinceMs = state.leases.find(over[0] ?? '')?.expiresMs ?? 0;
    const due = over.filter((lease) => !this.#isLocked(lease));
    if (due.length === 0) this.#untilMs = null;
    let left = stepMax;
    for (const lease of due) {
      if (left <= 0) break;
      const keys = state.leases.keysOf(lease, left);
      if (keys.length < left || this.#isKeyless(lease)) {
        this.#propose((id) => ({ kind: 'leaseRevoke', id, lease }));
        left -= keys.length + 1;
        continue;
      }
      this.#deleteAll(keys);
      left = 0;
    }
    return this.isRunning;
  }

  applied(id: CommandId): void {
    if (id.client === this.#client) this.#open--;
    const note = this.#notes.size === 0 ? undefined : this.#notes.get(nameOf(id));
    if (note === undefined || !this.#propose((own) => ({ kind: 'leaseRevoke', id: own, lease: note }))) return;
    this.#notes.delete(nameOf(id));
  }

  /**
   * It grants, renews or revokes a lease that is being ended, or revokes one that has too many keys for one turn; or it would settle
   * that something is not applied which may have begun.
   */
  holdsBack(command: Uint8Array, kind: Command['kind'] | undefined): boolean {
    if (kind === 'fence') return this.#isNew;
    const isRevoked = kind === 'leaseRevoke';
    const isExtended = kind === 'leaseGrant' || kind === 'leaseOpen' || kind === 'leaseKeepAlive';
    if (!isRevoked && (this.#untilMs === null || !isExtended)) return false;
    const decoded = decodeCommand(new ByteReader(command));
    if (!('lease' in decoded) || decoded.lease === null || decoded.id.client === this.#client) return false;
    const { leases } = this.#partition.state;
    const lease = leases.find(decoded.lease);
    if (lease === null) return false;
    if (this.#untilMs !== null && lease.expiresMs <= this.#untilMs) return true;
    const isOutdated = orderIn(decoded.id) > 0 && orderIn(decoded.id) < lease.order;
    if (!isRevoked || isOutdated || !this.#mayApply(decoded.id)) return false;
    if (leases.keysOf(decoded.lease, stepMax + 1).length <= stepMax) return false;
    if (!this.#revoked.has(decoded.lease)) {
      const note = `${noteMark}${nameOf(decoded.id)}${noteMark}${decoded.lease}`;
      this.#notes.set(nameOf(decoded.id), note);
      this.#revoked.set(decoded.lease, { id: decoded.id, note, isNoted: leases.find(note) !== null });
    }
    return true;
  }

  /**
   * The deletes to put right before a revocation, in the same log entry. The revocation then finds only keys that were attached since.
   * There are none unless the revocation is sure to take effect. `isFenced`: a fence for it is on its way, and may come first.
   */
  deletesBefore(revocation: Uint8Array, isFenced: boolean): Uint8Array[] {
    if (!this.#isReplicated || isFenced) return [];
    const { leases } = this.#partition.state;
    const { id, lease } = decodeCommand(new ByteReader(revocation)) as Extract<Command, { kind: 'leaseRevoke' }>;
    const found = leases.find(lease);
    if (found?.keyless !== null || !this.#mayApply(id) || (orderIn(id) > 0 && orderIn(id) <= found.order)) return [];
    // A client's revocation that waits for a transaction can still be fenced.
    if (id.client !== this.#client && this.#isLocked(lease)) return [];
    return leases.keysOf(lease, stepMax).flatMap((key) => this.#exactDelete(key) ?? []);
  }

  /** The last `count` of those deletes were not proposed. */
  takeBack(count: number): void {
    if (this.#deletes !== null) this.#deletes.sequence -= count;
  }

  /** A transaction holds one of its keys. The lease ends after that transaction. */
  #isLocked(lease: string): boolean {
    const { leases, spanning } = this.#partition.state;
    if (spanning.isIdle) return false;
    if (leases.keysOf(lease, stepMax + 1).length <= stepMax) return spanning.keepsOut(touchOfLease(leases, lease));
    // Every step asks, so the keys of a large lease are not listed.
    return spanning.lockedKeys().some((key) => key === lockOfLease(lease) || leases.hasKey(lease, key));
  }

  #isKeyless(lease: string): boolean {
    return (this.#partition.state.leases.find(lease)?.keyless ?? null) !== null;
  }

  get #isReplicated(): boolean {
    return this.#partition.state.header.regions.size > 0;
  }

  #exactDelete(key: string): Uint8Array | null {
    const record = this.#partition.state.read(key);
    this.#deletes ??= new ExactDeletes(this.#partition);
    return record === null ? null : this.#deletes.command(key, record.value);
  }

  #deleteAll(keys: readonly string[]): void {
    if (!this.#isReplicated) return keys.forEach((key) => this.#delete(key));
    for (const key of keys) {
      const command = this.#exactDelete(key);
      if (command !== null && !this.#partition.proposals.add(command, null)) this.takeBack(1);
    }
    // The next step begins when this is applied.
    if (keys.length > 0) this.#propose((id) => ({ kind: 'fence', id }));
  }

  /** False: a copy of what was applied, or was told not to be. By now the lease may be another one of the same name. */
  #mayApply({ client, sequence, idempotency }: CommandId): boolean {
    const { state } = this.#partition;
    const { header, sessions } = state;
    if (idempotency !== undefined && state.idempotency.has(idempotency)) return false;
    const session = sessions.find(client);
    if (session === null) return sessionBirthMs(client) >= header.sessionHorizonMs;
    return !session.revived && !session.done.has(sequence) && sequence >= session.answeredBelow;
  }

  /** Unless somebody has set it since. */
  #delete(key: string): void {
    const record = this.#partition.state.read(key);
    if (record === null) return;
    const version = stampToText(valueStamp(record.value));
    this.#propose((id) => ({
      kind: 'txn',
      id,
      compares: [{ kind: 'version', key, relation: '=', version }],
      then: [{ kind: 'delete', key }],
      otherwise: [],
    }));
  }

  /** False: the log takes nothing now. */
  #propose(commandOf: (id: CommandId) => Command): boolean {
    this.#client ??= ownClient(this.#partition);
    const sequence = this.#sequence + 1;
    // None of this client's results is ever asked for.
    const id = { client: this.#client, sequence, answeredBelow: sequence };
    if (!this.#partition.proposals.add(commandBytes(commandOf(id)), null)) return false;
    this.#sequence = sequence;
    this.#open++;
    return true;
  }
}

function nameOf({ client, sequence }: CommandId): string {
  return `${client}${noteMark}${sequence}`;
}
