import type { Condition, Operand, ProgramOperation, ProgramStep, PutStep, Relation } from '@skerry/api';
import { utf8Encode } from '@skerry/base';

export function program(...steps: ProgramStep[]): ProgramOperation {
  return { kind: 'program', steps, consistent: true };
}

export function put(key: string, value: string, options: Partial<PutStep> = {}): PutStep {
  return { kind: 'put', key, value: utf8Encode(value), ...options };
}

export function when(key: string, relation: Relation, operand: Operand): Condition {
  return { interval: { key }, relation, operand };
}

export function isMissing(key: string): Condition {
  return when(key, '=', { kind: 'createRevision', number: 0 });
}
