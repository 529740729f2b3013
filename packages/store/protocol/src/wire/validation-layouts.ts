import type { ValidateOperation, Validation, ValidationAnswer, Violation } from '@skerry/api';
import {
  added,
  binary,
  bool,
  integer,
  keyText,
  list,
  nullable,
  oneOf,
  record,
  text,
  type KindAlternatives,
  type RecordField,
} from './layout.ts';

const entry = record<ValidateOperation['entries'][number]>('value to validate', {
  key: keyText,
  value: nullable(binary),
});
const violation = record<Violation>('violation', {
  schema: text,
  path: text,
  line: nullable(integer(1)),
  rule: text,
  message: text,
  encryption: added(oneOf('age', 'sops')),
});
const validation = record<Validation>('validation', { schemas: list(text), secret: bool, violations: list(violation) });

export const validationOperations: KindAlternatives<ValidateOperation> = { validate: [90, { entries: list(entry) }] };

export const validationAnswers: KindAlternatives<ValidationAnswer> = {
  validation: [90, { results: list(validation) }],
};

export const validationRecords: readonly Pick<RecordField<never>, 'name' | 'fields'>[] = [entry, validation, violation];
