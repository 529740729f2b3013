import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import type { Build } from '../../../packages/store/protocol/src/testing/arbitraries.ts';
import type { Sender } from '../../../packages/store/protocol/src/testing/shapes.ts';
import { packWire, type Wire } from '../../../packages/store/protocol/src/wire/message-pack.ts';
import type { Release } from '../../support/harness/builds.ts';

/** One line of a fixture: a frame that a release has encoded, and how that release decoded it and its altered copies. */
export interface RecordedFrame {
  readonly sender: Sender;
  readonly frame: Uint8Array;
  readonly message: Parameters<Build['encodeFrame']>[0][number];
  /** The fields that no earlier line has. Each has one outcome for each of {@link alterations}. */
  readonly fields: readonly {
    readonly field: string;
    readonly path: readonly number[];
    readonly outcomes: readonly string[];
  }[];
}

export function fixtureOf(release: Release): URL {
  return new URL(`testdata/frames/${release}.jsonl.gz`, import.meta.url);
}

export function lineOf(frame: RecordedFrame): string {
  const withHex = (_: string, value: unknown): unknown =>
    value instanceof Uint8Array ? { hex: Buffer.from(value).toString('hex') } : value;
  return `${JSON.stringify(frame, withHex)}\n`;
}

export function readFrames(release: Release): RecordedFrame[] {
  const withBytes = (_: string, value: { readonly hex?: string } | null): unknown =>
    value?.hex === undefined ? value : new Uint8Array(Buffer.from(value.hex, 'hex'));
  const lines = gunzipSync(readFileSync(fixtureOf(release)))
    .toString()
    .trimEnd()
    .split('\n');
  return lines.map((line) => JSON.parse(line, withBytes) as RecordedFrame);
}

export function decode(
  build: Build,
  sender: Sender,
  frame: Uint8Array,
): ReturnType<Build['decodeClientFrame' | 'decodeServerFrame']> {
  return sender === 'client' ? build.decodeClientFrame(frame) : build.decodeServerFrame(frame);
}

const otherTypes: readonly Wire[] = [null, false, true, 1, 'a', Uint8Array.of(1), []];
const numbers = [-1, 0, 0.5, NaN, Infinity, 65_537, ...[16, 32, 48, 53].flatMap((bits) => [2 ** bits - 1, 2 ** bits])];
const texts = ['', '\ud800', 'a b', 'a.', '-1', '-0', '01', 'A'.repeat(32), ...[32, 64, 65].map((n) => 'a'.repeat(n))];

/**
 * The values that replace a field: one of each type, and those of its own type that lie on both sides of the protocol's limits.
 * None is a tag, choice or field that a later release is likely to add. The fixtures depend on the order.
 */
export function alterations(wire: Wire): readonly Wire[] {
  if (typeof wire === 'number') return [...otherTypes, ...numbers];
  if (typeof wire === 'string') return [...otherTypes, ...texts];
  if (!Array.isArray(wire)) return otherTypes;
  return [...otherTypes, wire.slice(0, -1), [9_999, ...wire.slice(1)], [...wire, ...new Array<Wire>(30).fill(null)]];
}

export function valueAt(wire: Wire, path: readonly number[]): Wire {
  return path.reduce((outer, at) => (outer as Wire[])[at] as Wire, wire);
}

export function replaceAt(wire: Wire, [at, ...rest]: readonly number[], value: Wire): Wire {
  return at === undefined ? value : (wire as Wire[]).with(at, replaceAt(valueAt(wire, [at]), rest, value));
}

/** Returns `ok` if the build accepts the message, and otherwise the code with which it refuses the request or the frame. */
export function outcomeOf(build: Build, sender: Sender, message: Wire): string {
  try {
    const [decoded] = decode(build, sender, packWire([message]));
    return decoded?.kind === 'refused' ? decoded.code : 'ok';
  } catch (error) {
    // Each build has its own error class.
    if (error instanceof Error && 'code' in error) return String(error.code);
    throw error;
  }
}
