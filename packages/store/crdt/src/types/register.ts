import { compareBytes, DecodeError, emptyBytes, type ByteReader, type ByteWriter } from '@skerry/base';
import {
  compareDots,
  decodeDot,
  decodeOptionalDot,
  encodeDot,
  encodeOptionalDot,
  equalDots,
  type Dot,
} from '../dot.ts';
import { checkLimit } from '../limits.ts';
import { mixDot, mixNumber, mixStamp } from '../digest-hash.ts';
import { compareStamps, decodeStamp, encodeStamp, equalStamps, stampZero, type Stamp } from '../stamp.ts';
import type { DotRenamer, RemovedWrites, TypeDescription } from '../type-description.ts';
import { readUnsigned, writeUnsigned } from './document/wide-integers.ts';
import {
  decodeDeadlines,
  encodeDeadlines,
  filterDeadlines,
  mergeDeadlines,
  mixDeadlines,
  neverMs,
  type Deadline,
  type Deadlines,
} from '../expiry/deadlines.ts';

/**
 * A last-writer-wins register (Johnson and Thomas 1975): the write with the highest timestamp is the value. A delete
 * writes null, so its tombstone is ordered like any other write.
 */
export interface RegisterState {
  readonly type: 'register';
  readonly stamp: Stamp;
  readonly dot: Dot;
  /** Null is a tombstone. */
  readonly value: Uint8Array | null;
  /** The write that the writer saw as the current value, or null. It distinguishes an overwrite from a conflict. */
  readonly replaces: Dot | null;
  /** An unsigned 64-bit number that the writer stored with the value. It is absent if it is 0, and on a tombstone. */
  readonly flags?: bigint;
  /** The deadline that the write gave. A tombstone has one if it deleted an expired value for good. */
  readonly expiresAtMs?: number;
  /** The changes of that deadline, and those for a later write that has not arrived yet. */
  readonly deadlines?: Deadlines;
}

/** Set if `value` is bytes, delete if it is null. */
export interface RegisterOperation {
  readonly type: 'register';
  readonly value: Uint8Array | null;
  readonly replaces: Dot | null;
  readonly flags?: bigint;
  readonly expiresAtMs?: number;
}

export interface RegisterRequest {
  readonly type: 'register';
  readonly value: Uint8Array;
  readonly flags?: bigint | undefined;
  readonly expiresAtMs?: number | undefined;
}

export interface DeletedRegister {
  readonly type: 'register';
  readonly replaces: Dot | null;
}

export interface RegisterView {
  readonly type: 'register';
  readonly value: Uint8Array;
}

export const register: TypeDescription<
  RegisterState,
  RegisterOperation,
  RegisterRequest,
  DeletedRegister,
  RegisterView
> = {
  type: 'register',
  merge(a, b, losses) {
    const { state, loser } = mergeRegisters(a, b);
    if (loser !== null) losses.push({ reason: 'laterStamp', loser, stamp: loser.stamp, winnerStamp: state.stamp });
    return (a.deadlines ?? b.deadlines) === undefined
      ? state
      : withDeadlines(state, mergeDeadlines(a.deadlines, b.deadlines));
  },
  isLiving: ({ value }) => value !== null,
  weight: () => 1,
  compact: (state) => state,
  digest({ dot, stamp, expiresAtMs, deadlines }) {
    mixDot(dot);
    mixStamp(stamp);
    if (expiresAtMs !== undefined) mixNumber(expiresAtMs);
    mixDeadlines(deadlines);
  },
  dots: ({ dot }) => [dot],
  // Registers merge by timestamp, so nothing is removed here.
  withoutSeen: (state) => state,
  knows: ({ dot, replaces }, write) => equalDots(dot, write) || (replaces !== null && equalDots(replaces, write)),
  isSeen: ({ dot }, seen) => seen.has(dot),
  encode(w, state) {
    encodeStamp(w, state.stamp);
    encodeDot(w, state.dot);
    encodeDeadlines(w, state.deadlines);
    encodeWrite(w, state);
  },
  decode(r) {
    const stamp = decodeStamp(r);
    const dot = decodeDot(r);
    const deadlines = decodeDeadlines(r);
    const state = delta(decodeWrite(r), dot, stamp);
    return deadlines === undefined ? state : { ...state, deadlines };
  },

  prepare(state, { value, flags, expiresAtMs = neverMs }, { limits }) {
    checkLimit(limits, 'valueBytesMax', value.length);
    const replaces = state?.dot ?? null;
    const write: RegisterOperation =
      expiresAtMs === neverMs
        ? { type: 'register', value, replaces }
        : { type: 'register', value, replaces, expiresAtMs };
    if (flags === undefined || flags === 0n) return write;
    if (!isValidFlags(flags)) throw new RangeError(`the flags ${flags} are not an unsigned 64-bit number`);
    return { ...write, flags };
  },
  delta,
  removes: replacedWrites,
  residual: ({ replaces }) => (replaces === null ? null : { type: 'register', replaces }),
  rename: renameReplaced,
  encodeWrite,
  decodeWrite,

  observe: ({ dot }) => ({ type: 'register', replaces: dot }),
  deletion: ({ replaces }, dot, stamp) => delta({ type: 'register', value: null, replaces }, dot, stamp),
  removedByDelete: replacedWrites,
  renameDeleted: renameReplaced,
  encodeDeleted: (w, { replaces }) => encodeOptionalDot(w, replaces),
  decodeDeleted: (r) => ({ type: 'register', replaces: decodeOptionalDot(r) }),

  // Registers are written by their own commands, not by updates.
  requestCodes: [],
  encodeRequest: () => undefined,
  decodeRequest() {
    throw new DecodeError('a register cannot be written by an update');
  },

  view: ({ value }) => ({ type: 'register', value: value ?? emptyBytes }),
};

function delta(op: RegisterOperation, dot: Dot, stamp: Stamp): RegisterState {
  const { value, replaces, expiresAtMs } = op;
  const state: RegisterState =
    expiresAtMs === undefined
      ? { type: 'register', stamp, dot, value, replaces }
      : { type: 'register', stamp, dot, value, replaces, expiresAtMs };
  return op.flags === undefined ? state : { ...state, flags: op.flags };
}

/** True if the deadline was set for the value that the register holds. */
export function isBoundTo({ target }: Pick<Deadline, 'target'>, { dot, value }: RegisterState): boolean {
  return value !== null && target !== null && equalDots(target, dot);
}

/** Keeps only the deadlines of writes that have not lost to `winner`. */
function withDeadlines(winner: RegisterState, all: Deadlines): RegisterState {
  const deadlines = filterDeadlines(
    all,
    (one) => isBoundTo(one, winner) || compareStamps(one.writtenAt, winner.stamp) > 0,
  );
  return deadlines === winner.deadlines ? winner : { ...winner, deadlines };
}

/**
 * True for a tombstone that no user wrote, so that its loss is no conflict. It has either deleted an expired value, or
 * only holds a deadline that arrived before its write.
 */
function isAutomatic({ value, stamp, expiresAtMs, deadlines }: RegisterState): boolean {
  return value === null && (expiresAtMs !== undefined || (deadlines !== undefined && equalStamps(stamp, stampZero)));
}

function isValidFlags(flags: bigint): boolean {
  return flags > 0n && flags < 1n << 64n;
}

function replacedWrites({ replaces }: DeletedRegister): RemovedWrites {
  return { dots: replaces === null ? [] : [replaces] };
}

function renameReplaced<T extends DeletedRegister>(write: T, renamer: DotRenamer): T {
  return { ...write, replaces: write.replaces === null ? null : renamer.dot(write.replaces) };
}

/** True if the write saw `state` and has a later timestamp, so that it replaces `state` without a conflict. */
export function overwrites(write: RegisterState, state: RegisterState): boolean {
  return write.replaces !== null && equalDots(write.replaces, state.dot) && compareStamps(write.stamp, state.stamp) > 0;
}

/**
 * Returns the winner, and the loser if the winner's writer had not seen it. A write records only its direct
 * predecessor, so after a state exchange, a value that was replaced through intermediate writes is also reported as a
 * loser.
 */
function mergeRegisters(a: RegisterState, b: RegisterState): { state: RegisterState; loser: RegisterState | null } {
  const order = compareRegisters(a, b);
  if (order === 0) return { state: a, loser: null };
  const state = order > 0 ? a : b;
  const loser = order > 0 ? b : a;
  const knewLoser =
    equalDots(state.dot, loser.dot) || (state.replaces !== null && equalDots(state.replaces, loser.dot));
  return { state, loser: knewLoser || isAutomatic(loser) ? null : loser };
}

/**
 * Orders by timestamp. Equal timestamps mean the same write unless a replica ID was reused, and the tie-breakers keep
 * replicas convergent even then.
 */
function compareRegisters(a: RegisterState, b: RegisterState): number {
  return (
    compareStamps(a.stamp, b.stamp) ||
    compareDots(a.dot, b.dot) ||
    Number(a.value !== null) - Number(b.value !== null) ||
    compareBytes(a.value ?? emptyBytes, b.value ?? emptyBytes) ||
    Math.sign(Number((a.flags ?? 0n) - (b.flags ?? 0n))) ||
    (a.expiresAtMs ?? neverMs) - (b.expiresAtMs ?? neverMs) ||
    Number(a.replaces !== null) - Number(b.replaces !== null) ||
    (a.replaces === null || b.replaces === null ? 0 : compareDots(a.replaces, b.replaces))
  );
}

/** Written instead of the boolean that marks the presence of a value. The flags and the value follow. */
const flagsMarker = 2;
/** Precedes the deadline of a write. */
const deadlineMarker = 3;

function encodeWrite(w: ByteWriter, op: Omit<RegisterOperation, 'type'>): void {
  if (op.expiresAtMs !== undefined) w.u8(deadlineMarker).u48(op.expiresAtMs);
  if (op.flags === undefined) w.bool(op.value !== null);
  else writeUnsigned(w.u8(flagsMarker), op.flags);
  if (op.value !== null) w.bytes(op.value);
  encodeOptionalDot(w, op.replaces);
}

function decodeWrite(r: ByteReader): RegisterOperation {
  if (!r.skipU8(deadlineMarker)) return decodeContent(r);
  const expiresAtMs = r.u48();
  const { type, value, replaces, flags } = decodeContent(r);
  return flags === undefined ? { type, value, replaces, expiresAtMs } : { type, value, replaces, expiresAtMs, flags };
}

function decodeContent(r: ByteReader): RegisterOperation {
  if (r.skipU8(flagsMarker)) {
    const flags = readUnsigned(r);
    if (!isValidFlags(flags)) throw new DecodeError(`invalid flags of a register: ${flags}`);
    return { type: 'register', value: r.bytes(), replaces: decodeOptionalDot(r), flags };
  }
  const value = r.bool() ? r.bytes() : null;
  return { type: 'register', value, replaces: decodeOptionalDot(r) };
}
