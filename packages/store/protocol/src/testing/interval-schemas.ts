import { isWellFormed } from '@skerry/base';
import {
  sortTargets,
  type Answer,
  type ChangesOperation,
  type CompactOperation,
  type KeyState,
  type RangeOperation,
  type RangeSummary,
  type Selection,
} from '@skerry/api';
import { z } from 'zod';

/** The schemas of an object's fields, for spreading into a larger object. */
export type ShapeOf<T> = {
  readonly [Name in keyof T]-?: object extends Pick<T, Name>
    ? z.ZodExactOptional<z.ZodType<NonNullable<T[Name]>>>
    : z.ZodType<T[Name]>;
};
type Kinds<T extends { readonly kind: string }> = z.ZodType<T> & z.core.$ZodTypeDiscriminable;

const text = z.string().refine(isWellFormed);
const uint = z.int().min(0);
const flag = z.literal(true).exactOptional();
const within = z.array(text).exactOptional();

export const keyStateShape: ShapeOf<KeyState> = {
  key: text,
  value: z.custom<Uint8Array>((value) => value instanceof Uint8Array).nullable(),
  createRevision: uint,
  modRevision: uint,
  changeCount: uint,
  lease: text.exactOptional(),
  flags: text.exactOptional(),
  lockIndex: uint.exactOptional(),
};

export const selectionShape: ShapeOf<Selection> = {
  limit: z.int().min(1).exactOptional(),
  keysOnly: flag,
  countOnly: flag,
  sortBy: z.enum(sortTargets).exactOptional(),
  descending: flag,
  minModRevision: uint.exactOptional(),
  maxModRevision: uint.exactOptional(),
  minCreateRevision: uint.exactOptional(),
  maxCreateRevision: uint.exactOptional(),
};

export const selectShape: ShapeOf<
  Pick<RangeOperation, 'select' | 'end' | 'orStale' | 'lastChange' | 'filtered' | 'within' | 'separator'>
> = {
  separator: text.exactOptional(),
  select: z.strictObject(selectionShape).exactOptional(),
  end: text.exactOptional(),
  orStale: flag,
  lastChange: flag,
  filtered: flag,
  within,
};

export const summarySchema: z.ZodType<RangeSummary> = z.strictObject({
  count: uint,
  more: z.boolean(),
  revision: uint,
  term: uint,
  hasLeader: z.boolean(),
  stalenessMs: uint.exactOptional(),
  lastChange: uint.exactOptional(),
});

export const intervalOperationSchema: Kinds<ChangesOperation | CompactOperation> = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('changes'),
    key: text,
    end: text.exactOptional(),
    fromRevision: uint.exactOptional(),
    previous: flag,
    keysOnly: flag,
    progressEveryMs: z.int().min(1).exactOptional(),
    filtered: flag,
    within,
  }),
  z.strictObject({ kind: z.literal('compact'), key: z.literal(''), revision: uint }),
]);

const event = z.strictObject({
  ...keyStateShape,
  deleted: flag,
  previous: z.strictObject(keyStateShape).exactOptional(),
});

export const intervalAnswerSchema: Kinds<Extract<Answer, { kind: 'changes' | 'compacted' | 'compact' }>> =
  z.discriminatedUnion('kind', [
    z.strictObject({
      kind: z.literal('changes'),
      events: z.array(event),
      revision: uint,
      latestRevision: uint,
      term: uint,
      progress: flag,
      behind: flag,
    }),
    z.strictObject({ kind: z.literal('compacted'), compactRevision: uint, latestRevision: uint, term: uint }),
    z.strictObject({
      kind: z.literal('compact'),
      timeout: z.boolean(),
      outcome: z.enum(['applied', 'refused', 'notApplied', 'undecided']),
      revision: uint,
      ticket: text.exactOptional(),
    }),
  ]);
