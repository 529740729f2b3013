import fc from 'fast-check';
import { rangeOperation, sortTargets, type Answer, type ControlOperation, type Operation } from '@skerry/api';

const text = fc.string({ unit: 'grapheme', maxLength: 4 });
const uint = fc.maxSafeNat();
const positive = fc.integer({ min: 1 });
const yes = fc.constant(true as const);
const some = <T extends object>(fields: { [Name in keyof T]: fc.Arbitrary<T[Name]> }): fc.Arbitrary<Partial<T>> =>
  fc.record(fields, { requiredKeys: [] }) as fc.Arbitrary<Partial<T>>;
const both = <A, B>(a: fc.Arbitrary<A>, b: fc.Arbitrary<B>): fc.Arbitrary<A & B> =>
  fc.tuple(a, b).map(([one, other]) => ({ ...one, ...other }));

const keyState = both(
  fc.record({
    key: text,
    value: fc.option(fc.uint8Array({ maxLength: 4 })),
    createRevision: uint,
    modRevision: uint,
    changeCount: uint,
  }),
  some({ lease: text, flags: fc.constant('18446744073709551615'), lockIndex: uint }),
);
const read = both(
  fc.record({ key: text }),
  some({
    end: text,
    revision: uint,
    limit: positive,
    keysOnly: yes,
    countOnly: yes,
    sortBy: fc.constantFrom(...sortTargets),
    descending: yes,
    minModRevision: uint,
    maxModRevision: uint,
    minCreateRevision: uint,
    maxCreateRevision: uint,
  }),
);
const rangeOptions = fc.record({
  consistent: fc.boolean(),
  staleReadPrefixes: fc.constantFrom([], ['']),
  filtered: fc.boolean(),
  lastChange: fc.boolean(),
});

export const intervalOperation: fc.Arbitrary<Operation | ControlOperation> = fc.oneof(
  both(
    fc.tuple(read, rangeOptions).map(([one, options]) => rangeOperation(one, options)),
    some({ separator: text }),
  ),
  both(
    fc.record({ kind: fc.constant('changes' as const), key: text }),
    some({
      end: text,
      fromRevision: uint,
      previous: yes,
      keysOnly: yes,
      progressEveryMs: positive,
      filtered: yes,
      within: fc.array(text, { maxLength: 2 }),
    }),
  ),
  uint.map((revision) => ({ kind: 'compact', key: '', revision }) as const),
);

const summary = both(
  fc.record({ count: uint, more: fc.boolean(), revision: uint, term: uint, hasLeader: fc.boolean() }),
  some({ stalenessMs: uint, lastChange: uint }),
);
const events = fc.array(both(keyState, some({ deleted: yes, previous: keyState })), { maxLength: 2 });
const header = { latestRevision: uint, term: uint };

export const intervalAnswer: fc.Arbitrary<Answer> = fc.oneof(
  fc.tuple(keyState, summary).map(([state, one]): Answer => {
    const entries = [{ ...state, version: null, purged: false }];
    return { kind: 'range', entries, next: null, timeout: false, summary: one };
  }),
  both(
    fc.record({ kind: fc.constant('changes' as const), events, revision: uint, ...header }),
    some({ progress: yes, behind: yes }),
  ),
  fc.record({ kind: fc.constant('compacted' as const), compactRevision: uint, ...header }),
  uint.map((revision): Answer => ({ kind: 'compact', timeout: false, outcome: 'applied', revision })),
);
