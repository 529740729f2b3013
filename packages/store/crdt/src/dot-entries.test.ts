import { replicaId } from '@skerry/base';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { dotToText, type Dot } from './dot.ts';
import { DotEntries, type DotEntry, type EntryIndex } from './dot-entries.ts';
import { dotDigest } from './digest-hash.ts';

const dotOf = (sequence: number): Dot => ({ replica: replicaId(1 + (sequence % 3)), sequence });
const entryOf = (sequence: number, payload: number): DotEntry<number> => ({ dot: dotOf(sequence), payload });

/** An index that adds up the payloads and counts its updates. */
class Sum implements EntryIndex<number> {
  sum = 0;
  told = 0;

  add({ payload }: DotEntry<number>): void {
    this.sum += payload;
    this.told++;
  }

  delete({ payload }: DotEntry<number>): void {
    this.sum -= payload;
    this.told++;
  }
}

function contentsOf(entries: DotEntries<number>): Record<string, number> {
  return Object.fromEntries(entries.values().map(({ dot, payload }) => [dotToText(dot), payload] as const));
}

describe('DotEntries, an immutable map keyed by dot', () => {
  it('every version of the map keeps its contents, in whatever order versions are derived and read', () => {
    const step = fc.record({ of: fc.nat(), sequence: fc.integer({ min: 1, max: 9 }), payload: fc.option(fc.nat(99)) });
    fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), fc.array(fc.nat(), { maxLength: 30 }), (steps, asked) => {
        const versions = [DotEntries.of<number>([])];
        const models: Record<string, number>[] = [{}];
        for (const { of, sequence, payload } of steps) {
          const [before, model] = [versions[of % versions.length]!, models[of % models.length]!];
          const name = dotToText(dotOf(sequence));
          const { [name]: _, ...others } = model;
          versions.push(payload === null ? before.without(name) : before.with(entryOf(sequence, payload)));
          models.push(payload === null ? others : { ...others, [name]: payload });
        }
        for (const at of [...asked, ...versions.keys()]) {
          const [version, model] = [versions[at % versions.length]!, models[at % models.length]!];
          expect(contentsOf(version)).toEqual(model);
          expect(version.size).toBe(Object.keys(model).length);
          expect(version.index(() => new Sum()).sum).toBe(Object.values(model).reduce((a, b) => a + b, 0));
          expect(version.digest).toEqual(DotEntries.of(version.values()).digest);
        }
      }),
    );
  });

  it('adding or removing an entry updates the index incrementally', () => {
    let entries = DotEntries.of(Array.from({ length: 1_000 }, (_, i) => entryOf(i + 1, i)));
    const index = entries.index(() => new Sum());
    expect(index.told).toBe(1_000);
    for (let i = 0; i < 100; i++) entries = entries.with(entryOf(2_000 + i, i)).without(dotToText(dotOf(i + 1)));
    expect(entries.index(() => new Sum())).toBe(index);
    expect(index.told).toBe(1_200);
  });

  it('the digest of a dot is deterministic, and equals that of a collection with only that dot', () => {
    expect(dotDigest(dotOf(7))).toEqual(dotDigest(dotOf(7)));
    expect(DotEntries.of([entryOf(7, 1)]).digest).toEqual(dotDigest(dotOf(7)));
  });
});
