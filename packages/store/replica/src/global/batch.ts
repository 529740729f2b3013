import { compareText } from '@skerry/base';
import type { VersionCondition } from '@skerry/api';
import {
  applyOperation,
  deadlineOf,
  defaultLimits,
  isTombstone,
  prepareExpiryDelete,
  prepareOperation,
  registerValue,
  stampAfter,
  stampMax,
  stampToText,
  valueAsOf,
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
import type { Ballot, Era, EvaluatedCall, GlobalRequest, RequestId, WriteRequest } from '../state/global/messages.ts';
import { outcomeName } from '../state/global/outcomes.ts';
import type { CommandResult } from '../state/result.ts';
import { deadlineFieldOf } from '../state/values/view.ts';
import { expiryTimeMs } from './majority.ts';
import type { Turns } from './turns.ts';

/** A proposal is one entry in every log, so it must be quick to send and to apply. It takes one call of any size. */
const callsMax = 256;
const bytesMax = 256 * 1_024;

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

  /** The request must have no outcome in the state. It is left out if it has one in this batch, or must wait for a turn. */
  add(request: GlobalRequest): void {
    const { key } = request;
    if (request.kind === 'expire') {
      const op = this.#expiryOf(key, request.timeMs);
      if (op !== null) this.#push({ key, op, note: null, region: null, outcome: null });
    } else if (this.#names.has(outcomeName(key, request.id.name))) return;
    else if (request.kind === 'fence') this.#decide(request, { kind: 'notApplied' }, null);
    else this.#addWrite(request);
  }

  #addWrite(request: WriteRequest): void {
    const { turns } = this.#options;
    const timeMs = Math.max(request.timeMs, expiryTimeMs(this.#replica));
    const stored = this.#valueOf(request.key);
    const live = valueAsOf(stored, timeMs);
    const current = valueType(live) === null ? null : live;
    const refusal = refusalOf(request, current);
    if (refusal !== null) {
      if (current !== null) turns.recordLoss(request, valueVersion(current));
      // The caller learns that the value has expired, so no region with a slower clock may return it later.
      return this.#decide(request, refusal, this.#expiryOf(request.key, timeMs));
    }
    if (turns.mustWait(request)) return;
    turns.recordWin(request);
    const { value } = request;
    const expiresAtMs = request.keepsDeadline === true ? deadlineOf(current) : (request.expiresAtMs ?? undefined);
    if (value === null && (stored === null || isTombstone(stored)))
      return this.#decide(request, { kind: 'applied', stamp: null }, null);
    const stamp = stampAfter(this.#clock, this.#replica.nodeContext.clocks.wallMs(), this.#options.ballot.id);
    this.#clock = stamp;
    const op = prepareOperation(
      stored,
      value === null ? { type: 'delete' } : { type: 'register', value, expiresAtMs },
      { dot: this.#nextDot(), stamp, limits, timeMs },
    );
    const written = op && applyOperation(stored, op).state;
    this.#decide(request, { kind: 'applied', stamp: value && stamp, ...deadlineFieldOf(written) }, op);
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

  #decide(request: Exclude<GlobalRequest, { kind: 'expire' }>, result: CommandResult, op: Operation | null): void {
    const { key, id } = request;
    const { note = null, region = null } = request.kind === 'write' && result.kind === 'applied' ? request : {};
    const fingerprint = id.idempotency?.fingerprint ?? null;
    this.#names.add(outcomeName(key, id.name));
    this.#bytes += result.kind === 'refused' ? (result.value?.length ?? 0) : 0;
    const timeMs = this.#outcomeTimeMs(id);
    const postdatedMs = Math.max(0, timeMs - this.#options.decisionMs);
    this.#push({ key, op, note, region, outcome: { name: id.name, timeMs, postdatedMs, fingerprint, result } });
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

/** The result of a write that does not apply to `current`, which is null for a missing key. Null if the write applies. */
function refusalOf({ key, expected, precondition }: WriteRequest, current: Value | null): CommandResult | null {
  if (current !== null && valueType(current) !== 'register') return { kind: 'error', code: 'WRONG_TYPE' };
  const stamp = current && valueVersion(current);
  if (precondition !== null && !isMet(precondition, stamp)) {
    const detail = `the current value of ${JSON.stringify(key)} does not satisfy the precondition`;
    return { kind: 'conditionFailed', failure: { code: 'PRECONDITION_FAILED', detail } };
  }
  const value = registerValue(current);
  if (expected === null || sameValue(value, expected.value)) return null;
  return { kind: 'refused', value, stamp, ...deadlineFieldOf(current) };
}

/** A missing key sorts below every version. */
function isMet({ relation, version }: VersionCondition, stamp: Stamp | null): boolean {
  const order = compareText(stamp === null ? '' : stampToText(stamp), version ?? '');
  return relation === '=' ? order === 0 : relation === '<' ? order < 0 : order > 0;
}
