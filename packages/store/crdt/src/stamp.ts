import { assert, replicaIdMax, type ByteReader, type ByteWriter, type ReplicaId } from '@skerry/base';

/**
 * A timestamp from a hybrid logical clock (Kulkarni, Demirbas et al. 2014). Timestamps are totally ordered by `wallMs`,
 * then `counter`, then `replica`. The first two already satisfy Lamport's clock condition, and `replica` only breaks
 * ties.
 */
export interface Stamp {
  /** The wall-clock time in milliseconds since the Unix epoch (48 bits). */
  readonly wallMs: number;
  /** A logical counter that orders timestamps within one millisecond (16 bits). */
  readonly counter: number;
  /** The ID of the replica that issued the timestamp. */
  readonly replica: ReplicaId;
}

export const stampWallMsMax: number = 2 ** 48 - 1;
export const stampCounterMax: number = 2 ** 16 - 1;
/** Length of {@link encodeStamp}. */
export const stampBytes = 14;

/** Lower than every timestamp that a clock issues. */
export const stampZero: Stamp = { wallMs: 0, counter: 0, replica: 0 as ReplicaId };

export function compareStamps(a: Stamp, b: Stamp): number {
  return a.wallMs - b.wallMs || a.counter - b.counter || a.replica - b.replica;
}

export function equalStamps(a: Stamp, b: Stamp): boolean {
  return compareStamps(a, b) === 0;
}

export function stampMax(a: Stamp, b: Stamp): Stamp {
  return compareStamps(a, b) >= 0 ? a : b;
}

/** 14 bytes, big-endian: they sort bytewise like {@link compareStamps}. */
export function encodeStamp(w: ByteWriter, s: Stamp): void {
  if (!(s.wallMs >= 0 && s.wallMs <= stampWallMsMax && s.counter >= 0 && s.counter <= stampCounterMax))
    assert(false, 'wallMs exceeds 48 bits, or counter exceeds 16 bits', { wallMs: s.wallMs, counter: s.counter });
  w.u48(s.wallMs).u16(s.counter).u48(s.replica);
}

/** Any 14 bytes are a valid timestamp. */
export function decodeStamp(r: ByteReader): Stamp {
  const wallMs = r.u48();
  const counter = r.u16();
  return { wallMs, counter, replica: r.u48() as ReplicaId };
}

/** 28 lower-case hex digits that sort like {@link compareStamps}: what users see as `version`. */
export function stampToText(s: Stamp): string {
  putHex(Math.floor(s.wallMs / 2 ** 24), 0, 6);
  putHex(s.wallMs & 0xff_ffff, 6, 12);
  putHex(s.counter, 12, 16);
  putHex(Math.floor(s.replica / 2 ** 24), 16, 22);
  putHex(s.replica & 0xff_ffff, 22, 28);
  return String.fromCharCode(...hexBuffer);
}

/** A reused buffer for `stampToText`. Every response has a version, and `toString(16)` of a 48-bit number is slow. */
const hexBuffer: number[] = Array.from({ length: 2 * stampBytes }, () => 0);

function putHex(value: number, start: number, end: number): void {
  for (let at = end - 1, rest = value; at >= start; at--, rest >>>= 4) {
    const digit = rest & 15;
    hexBuffer[at] = digit + (digit < 10 ? 0x30 : 0x57);
  }
}

/** Inverse of {@link stampToText}; null for anything else. */
export function stampFromText(t: string): Stamp | null {
  if (t.length !== 2 * stampBytes) return null;
  const wallMs = parseHex(t, 0, 12);
  const counter = parseHex(t, 12, 16);
  const replica = parseHex(t, 16, 28);
  return wallMs < 0 || counter < 0 || replica < 0 ? null : { wallMs, counter, replica: replica as ReplicaId };
}

/** Parses lower-case hex digits, and returns -1 on any other character. Clients call this for every response. */
function parseHex(text: string, start: number, end: number): number {
  let value = 0;
  for (let i = start; i < end; i++) {
    const unit = text.charCodeAt(i);
    const digit = unit <= 0x39 ? unit - 0x30 : unit >= 0x61 ? unit - 0x57 : -1;
    if (digit < 0 || digit > 15) return -1;
    value = value * 16 + digit;
  }
  return value;
}

/**
 * The next timestamp of `replica` after `floor`: at `nowMs` if that is later, otherwise with the next counter in the
 * floor's millisecond. A counter overflow carries into `wallMs`. The counter advances even if a larger replica ID would
 * suffice, so that (`wallMs`, `counter`) satisfies Lamport's clock condition by itself.
 * A `nowMs` that is fractional, before 1970 or beyond 48 bits is brought into range, because a broken clock must not
 * stop a node.
 */
export function stampAfter(floor: Stamp, nowMs: number, replica: ReplicaId): Stamp {
  if (Number.isNaN(nowMs) || !(replica >= 0 && replica <= replicaIdMax))
    assert(false, 'bad clock reading', { nowMs, replica });
  const wallMs = Math.min(Math.max(Math.floor(nowMs), 0), stampWallMsMax);
  if (wallMs > floor.wallMs) return { wallMs, counter: 0, replica };
  if (floor.counter < stampCounterMax) return { wallMs: floor.wallMs, counter: floor.counter + 1, replica };
  // Only an unclamped timestamp from another node can fail this check. Callers must use `clampStamp` first.
  assert(floor.wallMs < stampWallMsMax, 'the clock is exhausted', { wallMs: floor.wallMs, counter: floor.counter });
  return { wallMs: floor.wallMs + 1, counter: 0, replica };
}

/**
 * The final timestamp of a write, capped at `limitMs`, so that a write from a clock that is far ahead cannot win
 * forever. `floor` is the previous result for the same replica, or null. The result is above it, which preserves the
 * order of that replica's writes when several are clamped to the same limit.
 * Order takes precedence over the limit. If `floor` is already at or above the limit (after 65,536 clamped writes in
 * one millisecond, or under a new leader whose clock is behind), the result exceeds the limit by the smallest possible
 * amount.
 */
export function clampStamp(stamp: Stamp, limitMs: number, floor: Stamp | null): Stamp {
  const limit = Math.min(Math.max(Math.floor(limitMs), 0), stampWallMsMax);
  const clamped = stamp.wallMs <= limit ? stamp : { wallMs: limit, counter: 0, replica: stamp.replica };
  if (floor === null || compareStamps(clamped, floor) > 0) return clamped;
  return stampAfter(floor, 0, stamp.replica);
}

/** The timestamp that lies `steps` places later in the total order, or earlier if `steps` is negative. */
export function shiftStamp({ wallMs, counter, replica }: Stamp, steps: number): Stamp {
  const carry = Math.floor((replica + steps) / (replicaIdMax + 1));
  const carryMs = Math.floor((counter + carry) / (stampCounterMax + 1));
  if (wallMs + carryMs < 0 || wallMs + carryMs > stampWallMsMax) return { wallMs, counter, replica };
  return {
    wallMs: wallMs + carryMs,
    counter: counter + carry - carryMs * (stampCounterMax + 1),
    replica: (replica + steps - carry * (replicaIdMax + 1)) as ReplicaId,
  };
}
