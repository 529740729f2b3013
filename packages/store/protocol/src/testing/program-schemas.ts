import { stepFailureReasons, type ProgramAnswer, type ProgramOperation, type ProgramStep } from '@skerry/api';
import { isWellFormed } from '@skerry/base';
import { z } from 'zod';
import { keyStateShape, selectionShape, type ShapeOf } from './interval-schemas.ts';

const text = z.string().refine(isWellFormed, { error: 'not well-formed Unicode' });
const uint = z.int().min(0);
const bytes = z.custom<Uint8Array>((value) => value instanceof Uint8Array, 'expected bytes').meta({ title: 'bytes' });
const interval = z.strictObject({ key: text, end: text.exactOptional() });

const condition = z.strictObject({
  interval,
  relation: z.enum(['=', '!=', '<', '>']),
  operand: z.discriminatedUnion('kind', [
    z.strictObject({ kind: z.literal('value'), value: bytes }),
    z.strictObject({ kind: z.literal('createRevision'), number: z.int() }),
    z.strictObject({ kind: z.literal('modRevision'), number: z.int() }),
    z.strictObject({ kind: z.literal('changeCount'), number: z.int() }),
    z.strictObject({ kind: z.literal('leaseNumber'), decimal: text }),
    z.strictObject({ kind: z.literal('session'), session: text }),
  ]),
  ifEmpty: z.boolean().exactOptional(),
});

const steps: z.ZodType<readonly ProgramStep[]> = z.lazy(() => z.array(step));
const step = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('read'),
    read: interval.extend({ revision: uint.exactOptional(), ...selectionShape }),
  }),
  z.strictObject({
    kind: z.literal('put'),
    key: text,
    value: bytes.nullable(),
    lease: text.exactOptional(),
    keepLease: z.literal(true).exactOptional(),
    flags: text.exactOptional(),
    onlyIf: condition.exactOptional(),
    report: z.enum(['previous', 'written']).exactOptional(),
  }),
  z.strictObject({
    kind: z.literal('delete'),
    interval,
    onlyIf: condition.exactOptional(),
    report: z.literal('previous').exactOptional(),
  }),
  z.strictObject({ kind: z.literal('branch'), conditions: z.array(condition), then: steps, otherwise: steps }),
  z.strictObject({ kind: z.literal('assert'), condition }),
  z.strictObject({
    kind: z.literal('lock'),
    action: z.enum(['acquire', 'release']),
    key: text,
    value: bytes,
    flags: text.exactOptional(),
    session: text,
  }),
]);

type Shape<T extends { readonly kind: string }> = ShapeOf<Omit<T, 'kind'>> & { kind: z.ZodLiteral<T['kind']> };

export const programOperationShape: Shape<ProgramOperation> = {
  kind: z.literal('program'),
  steps,
  consistent: z.boolean(),
};

const keyState = z.strictObject(keyStateShape);

export const programAnswerShape: Shape<ProgramAnswer> = {
  kind: z.literal('program'),
  timeout: z.boolean(),
  outcome: z.enum(['applied', 'refused', 'notApplied', 'undecided']),
  revision: uint,
  term: uint,
  results: z.array(
    z.discriminatedUnion('kind', [
      z.strictObject({ kind: z.literal('entries'), entries: z.array(keyState), count: uint, more: z.boolean() }),
      z.strictObject({ kind: z.literal('branch'), succeeded: z.boolean() }),
    ]),
  ),
  failures: z.array(z.strictObject({ step: uint, reason: z.enum(stepFailureReasons), found: keyState.nullable() })),
  ticket: text.exactOptional(),
  behind: z.literal(true).exactOptional(),
};
