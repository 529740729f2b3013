import { assertPresent } from '@skerry/base';
import {
  applyOperation,
  deadlineOf,
  defaultLimits,
  equalStamps,
  isTombstone,
  prepareExpiryDelete,
  prepareOperation,
  registerValue,
  stampAfter,
  stampMax,
  stampZero,
  valueAsOf,
  valueStamp,
  valueType,
  valueVersion,
  type Dot,
  type Operation,
  type Stamp,
  type Value,
} from '@skerry/crdt';
import type { Replica } from '../replica.ts';
import { sameValue } from '../state/values/commands.ts';
import { isExpiredGlobalWrite } from '../state/global/global-state.ts';
import type {
  Ballot,
  Era,
  EvaluatedCall,
  GlobalRequest,
  RequestId,
  WriteRequest,
  Outcome,
  OutcomeFields,
} from '../state/global/messages.ts';
import { outcomeName } from '../state/global/outcomes.ts';
import type { CommandResult } from '../state/result.ts';
import { deadlineFieldOf } from '../state/values/view.ts';
import { expiryTimeMs } from './majority.ts';
import type { Turns } from './turns.ts';
import { hasKeyState, keyStateOf } from '../state/global/key-state.ts';
import type { Machine } from '../state/machine.ts';
import { compareHolds } from '../state/transactions/program/conditions.ts';
import { encodeLockRecord, lockRecordIn, lockRecordKey, type LockRecord } from './lock-records.ts';
import { commitStampOf } from './stamps.ts';

/** A proposal is one entry in every log, so it must be quick to send and to apply. It takes one call of any size. */
const callsMax = 256;
const bytesMax = 256 * 1_024;

/** A refusal is stored and sent twice, and anybody can cause one, so it names a larger value only by its version. */
const refusedBytesMax = 256;

/** The size of a value was checked when its request was admitted. */
const limits = { ...defaultLimits, valueBytesMax: Number.MAX_SAFE_INTEGER };

interface BatchOptions {
  readonly era: Era;
  readonly ballot: Ballot;
  /** The sequence number of the first call. */
  readonly first: number;
  /** The earliest time that a majority's clocks have not passed. An outcome with an earlier time could be dropped too soon. */
  readonly decisionMs: number;
  readonly turns: Turns;
}

interface WriteOptions {
  readonly requested: Stamp | undefined;
  readonly expiresAtMs?: number | undefined;
  readonly timeMs: number;
}

const deadlinePassed: CommandResult = {
  kind: 'rejected',
  code: 'DEADLINE_PASSED',
  detail: 'the value would have expired at once, so nothing was written; repeat the write with a later deadline',
};

/** Evaluates requests in order, each on the holder's state as the earlier ones leave it. The state itself stays unchanged. */
export class Batch {
  readonly calls: EvaluatedCall[] = [];
  readonly #replica: Replica;
  readonly #options: BatchOptions;
  readonly #values: Map<string, Value> = new Map();
  /** The {@link outcomeName} of each call that has an outcome. */
  readonly #names: Set<string> = new Set();
  #clock: Stamp;
  #bytes = 0;

  constructor(replica: Replica, options: BatchOptions) {
    this.#replica = replica;
    this.#options = options;
    this.#clock = replica.state.header.clock;
  }

  get isFull(): boolean {
    return this.calls.length >= callsMax || this.#bytes >= bytesMax;
  }

  /** The request must have no outcome in the state. It is left out if it has one in this batch, or must wait for a turn or its base. */
  add(request: GlobalRequest): void {
    const { key } = request;
    if (request.kind === 'expire') {
      const op = this.#expiryOf(key, request.timeMs);
      if (op !== null) this.#push({ key, op, note: null, region: null, outcome: null });
    } else if (request.kind === 'endLock') {
      const lock = this.#lockOf(key);
      if (lock !== null && equalStamps(lock.renewal, request.renewal)) this.#endLock(key, lock, stampZero);
    } else if (this.#names.has(outcomeName(key, request.id.name))) return;
    else if (request.kind === 'fence') this.#decide(request, { kind: 'notApplied' }, null);
    else if (!hasKeyState(this.#valueOf(key), this.#replica.state.header.context, request.added?.base)) return;
    else if (request.added?.lockTtlMs === undefined) this.#addWrite(request);
    else this.#addLockStep(request, request.added.lockTtlMs);
  }

  #addWrite(request: WriteRequest): void {
    const { turns } = this.#options;
    const timeMs = Math.max(request.timeMs, expiryTimeMs(this.#replica));
    const stored = this.#valueOf(request.key);
    const current = liveValueOf(stored, timeMs);
    const refusal = refusalOf(this.#replica.state, request, current);
    if (refusal !== null) {
      if (current !== null) turns.recordLoss(request, valueVersion(current));
      // The caller learns that the value has expired, so no region with a slower clock may return it later.
      return this.#decide(request, refusal, this.#expiryOf(request.key, timeMs));
    }
    const { value, added } = request;
    if (added?.stamp !== undefined && (request.expiresAtMs ?? Infinity) <= timeMs)
      return this.#decide(request, deadlinePassed, this.#expiryOf(request.key, timeMs));
    if (turns.mustWait(request)) return;
    turns.recordWin(request);
    const expiresAtMs = request.keepsDeadline === true ? deadlineOf(current) : (request.expiresAtMs ?? undefined);
    if (value === null && (stored === null || isTombstone(stored)))
      return this.#decide(request, { kind: 'applied', stamp: null }, null);
    const op = this.#prepare(request.key, value, { requested: added?.stamp, expiresAtMs, timeMs });
    const written = applyOperation(stored, op).state;
    this.#decide(request, { kind: 'applied', stamp: value && op.stamp, ...deadlineFieldOf(written) }, op);
  }

  /** The call with the outcome comes last, so that a region whose prefix covers it has all writes of the step (I20). */
  #addLockStep(request: WriteRequest, ttlMs: number): void {
    const { key, value, expected, added: { stamp: requested = stampZero } = {} } = request;
    const timeMs = Math.max(request.timeMs, expiryTimeMs(this.#replica));
    const current = liveValueOf(this.#valueOf(key), timeMs);
    const lock = this.#lockOf(key);
    const isOwn = lock !== null && sameValue(lock.value, expected?.value ?? null);
    if (value !== null && expected?.value === null && current === null && lock === null) {
      const token = commitStampOf(this.#replica.state, this.#valueOf(key), requested);
      this.#write(lockRecordKey(key), encodeLockRecord({ value, token, ttlMs }), requested);
      return this.#decide(request, { kind: 'applied', stamp: token }, this.#prepare(key, value, { requested, timeMs }));
    }
    // An ordinary write takes the lock from its holder, but does not free it, because that holder may not know yet.
    const isHeld = isOwn && current !== null && equalStamps(valueStamp(current), lock.token);
    if (isOwn && value === null) this.#endLock(key, lock, requested);
    else if (isHeld) this.#write(lockRecordKey(key), encodeLockRecord(lock), requested);
    const shown = { value: registerValue(current) ?? lock?.value ?? null, stamp: current && valueVersion(current) };
    this.#decide(
      request,
      isHeld ? { kind: 'applied', stamp: value && lock.token } : { kind: 'refused', ...shown },
      null,
    );
  }

  #endLock(key: string, { token }: LockRecord, requested: Stamp): void {
    const stored = this.#valueOf(key);
    // A proposal can be committed in part. The record goes last, so that its expiry still ends whatever is left.
    if (stored !== null && equalStamps(valueStamp(stored), token)) this.#write(key, null, requested);
    this.#write(lockRecordKey(key), null, requested);
  }

  #lockOf(key: string): ReturnType<typeof lockRecordIn> {
    return lockRecordIn(this.#valueOf(lockRecordKey(key)));
  }

  /** Adds a write that has no outcome of its own. */
  #write(key: string, value: Uint8Array | null, requested: Stamp): void {
    this.#push({
      key,
      op: this.#prepare(key, value, { requested, timeMs: 0 }),
      note: null,
      region: null,
      outcome: null,
    });
  }

  /** A request from below cluster version 0.9 has no timestamp, and gets one above all in the partition. */
  #prepare(key: string, value: Uint8Array | null, { requested, expiresAtMs, timeMs }: WriteOptions): Operation {
    const { state, nodeContext } = this.#replica;
    const stored = this.#valueOf(key);
    const stamp =
      requested === undefined
        ? stampAfter(this.#clock, nodeContext.clocks.stampMs(), this.#options.ballot.id)
        : commitStampOf(state, stored, requested);
    this.#clock = stampMax(this.#clock, stamp);
    const op = prepareOperation(
      stored,
      value === null ? { type: 'delete' } : { type: 'register', value, expiresAtMs },
      { dot: this.#nextDot(), stamp, limits, timeMs },
    );
    return assertPresent(op, 'a set, and the delete of a value, have an operation');
  }

  /** The deletion of the key's value if a global call has written it, and it has expired by `timeMs`. */
  #expiryOf(key: string, timeMs: number): Operation | null {
    const value = this.#valueOf(key);
    const { global } = this.#replica.state.values;
    if (value === null || !isExpiredGlobalWrite(global, value, timeMs)) return null;
    const { stamp, body } = prepareExpiryDelete(value);
    this.#clock = stampMax(this.#clock, stamp);
    return { dot: this.#nextDot(), stamp, body };
  }

  #decide(request: Extract<GlobalRequest, { id: RequestId }>, given: CommandResult, op: Operation | null): void {
    const { key, id } = request;
    const stored = this.#valueOf(key);
    const { result, added } = request.kind === 'write' ? storedFormOf(request, given, stored) : { result: given };
    const { note = null, region = null } = request.kind === 'write' && result.kind === 'applied' ? request : {};
    const fingerprint = id.idempotency?.fingerprint ?? null;
    this.#names.add(outcomeName(key, id.name));
    this.#bytes += result.kind === 'refused' ? (result.value?.length ?? 0) : 0;
    const timeMs = this.#outcomeTimeMs(id);
    const postdatedMs = Math.max(0, timeMs - this.#options.decisionMs);
    this.#push({ key, op, note, region, outcome: { name: id.name, timeMs, postdatedMs, fingerprint, result, added } });
  }

  /** The setting of an idempotency key can ask for more than the usual retention, so such an outcome is postdated. */
  #outcomeTimeMs({ timeMs, idempotency }: RequestId): number {
    const extraMs = (idempotency?.keepMs ?? 0) - this.#replica.nodeContext.options.timing.sessionIdleMs;
    return Math.min(2 ** 48 - 2, Math.max(timeMs, this.#options.decisionMs) + Math.max(0, extraMs));
  }

  #push(call: EvaluatedCall): void {
    const { key, op } = call;
    this.calls.push(call);
    this.#bytes += key.length + (op?.body.type === 'register' ? (op.body.value?.length ?? 0) : 0);
    if (op !== null) this.#values.set(key, applyOperation(this.#valueOf(key), op).state);
  }

  #valueOf(key: string): Value | null {
    return this.#values.get(key) ?? this.#replica.state.read(key)?.value ?? null;
  }

  #nextDot(): Dot {
    return { replica: this.#options.era, sequence: this.#options.first + this.calls.length };
  }
}

function liveValueOf(stored: Value | null, timeMs: number): Value | null {
  const live = valueAsOf(stored, timeMs);
  return valueType(live) === null ? null : live;
}

/** The result of a write that does not apply to `current`, which is null for a missing key. Null if the write applies. */
function refusalOf(state: Machine, request: WriteRequest, current: Value | null): CommandResult | null {
  const { key, expected, precondition, added: { compares = [] } = {} } = request;
  const value = registerValue(current);
  const refused = {
    kind: 'refused',
    value,
    stamp: current && valueVersion(current),
    ...deadlineFieldOf(current),
  } as const;
  if (!compares.every((one) => compareHolds(state, one, current))) return refused;
  if (current !== null && valueType(current) !== 'register') return { kind: 'error', code: 'WRONG_TYPE' };
  if (precondition !== null && !compareHolds(state, { kind: 'version', key, ...precondition }, current)) {
    const detail = `the current value of ${JSON.stringify(key)} does not satisfy the precondition`;
    return { kind: 'conditionFailed', failure: { code: 'PRECONDITION_FAILED', detail } };
  }
  return expected === null || sameValue(value, expected.value) ? null : refused;
}

/** `stored` is the value on which the request was evaluated. */
function storedFormOf(
  { added: { stamp, compares } = {} }: WriteRequest,
  result: CommandResult,
  stored: Value | null,
): Pick<Outcome, 'result' | 'added'> {
  const isRefusal = result.kind === 'refused' || result.kind === 'conditionFailed';
  if (stamp === undefined || (!isRefusal && compares === undefined)) return { result };
  const omitsValue = result.kind === 'refused' && (result.value?.length ?? 0) > refusedBytesMax;
  const added: OutcomeFields = {
    ...(isRefusal && stored !== null && { shows: keyStateOf(stored) }),
    ...(omitsValue && { omitsValue }),
    ...(compares !== undefined && { isTxn: true }),
  };
  return { result: omitsValue ? { ...result, value: null } : result, added };
}
