import { ByteReader, ByteWriter, replicaId, utf8Decode, utf8Encode } from '@skerry/base';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  compareStamps,
  decodeOperation,
  decodeValue,
  dotToText,
  encodeOperation,
  encodeValue,
  equalDots,
  operationDelta,
  prepareOperation,
  registerFlags,
  registerValue,
  type Value,
} from '../index.ts';
import { registerRequests, replicaCount, steps } from '../testing/arbitraries.ts';
import { Cluster, type HistoryEntry } from '../testing/cluster.ts';
import { isOvertaken, testLaws } from '../testing/laws.ts';

function view(state: Value | null): string | null {
  const bytes = registerValue(state);
  return bytes === null ? null : utf8Decode(bytes);
}

/** The write with the highest timestamp wins, regardless of the order of arrival. */
function model(history: readonly HistoryEntry[]): string | null {
  const last = [...history].sort((a, b) => compareStamps(a.operation.stamp, b.operation.stamp)).at(-1);
  return last?.request.type === 'register' ? utf8Decode(last.request.value) : null;
}

const set = (text: string) => ({ type: 'register', value: utf8Encode(text) }) as const;

describe('register', () => {
  testLaws({ requests: registerRequests, view, model });

  it('reports the loser of two concurrent writes, and no loser if the writer saw the value that it replaced', () => {
    const cluster = new Cluster(2);
    cluster.write(0, set('first'));
    cluster.write(0, set('second'));
    expect(cluster.discarded).toEqual([]);
    cluster.write(1, set('other'), { skewMs: 100 });
    cluster.settle();
    expect(view(cluster.member(0).state)).toBe('other');
    const losers = cluster.discarded.map(({ reason, loser }) => [
      reason,
      loser.type === 'register' && loser.value && utf8Decode(loser.value),
    ]);
    expect(losers).toContainEqual(['laterStamp', 'second']);
  });

  it('I12: every write is visible, replaced by a write that saw it, or reported as discarded', () => {
    fc.assert(
      fc.property(steps(registerRequests), (run) => {
        const cluster = new Cluster(replicaCount).run(run);
        cluster.settle();
        const visible = cluster.member(0).state?.parts.find((part) => part.type === 'register')?.dot;
        const reported = new Set(
          cluster.discarded.map(({ loser }) => (loser.type === 'register' ? dotToText(loser.dot) : '')),
        );
        for (const entry of cluster.history) {
          const { dot } = entry.operation;
          const isAccounted = visible !== undefined && equalDots(dot, visible);
          expect(isAccounted || isOvertaken(entry, cluster.history, () => true) || reported.has(dotToText(dot))).toBe(
            true,
          );
        }
      }),
    );
  });

  it('a delete wins over a concurrent write with an older timestamp', () => {
    const cluster = new Cluster(2);
    cluster.write(0, set('old'));
    cluster.write(1, { type: 'delete' }, { skewMs: 100 });
    cluster.settle();
    expect(cluster.members.map(({ state }) => view(state))).toEqual([null, null]);
  });
});

describe('the flags of a register', () => {
  const replica = replicaId(1);
  const identity = { dot: { replica, sequence: 1 }, stamp: { wallMs: 1, counter: 0, replica } };

  function encoded(flags: bigint | undefined): { operation: Uint8Array; value: Uint8Array } {
    const op = prepareOperation(null, { ...set('v'), flags }, identity)!;
    const [operation, value] = [new ByteWriter(), new ByteWriter()];
    encodeOperation(operation, op);
    encodeValue(value, operationDelta(op));
    return { operation: operation.finish(), value: value.finish() };
  }

  it('keep all 64 bits in operations and in states', () => {
    fc.assert(
      fc.property(fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }), (flags) => {
        const { operation, value } = encoded(flags);
        expect(registerFlags(operationDelta(decodeOperation(new ByteReader(operation))))).toBe(flags);
        expect(registerFlags(decodeValue(new ByteReader(value)))).toBe(flags);
      }),
    );
  });

  it('add nothing to the encoding if they are 0', () => {
    expect(encoded(0n)).toEqual(encoded(undefined));
  });

  it.each([-1n, 2n ** 64n])('cannot be %s', (flags) => {
    expect(() => encoded(flags)).toThrow(RangeError);
  });
});
