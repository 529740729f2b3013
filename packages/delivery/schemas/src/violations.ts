import type { EncryptionFormat, Violation } from '@skerry/protocol';
import type { EncryptionProblem } from './encrypted/index.ts';
import type { Compilation } from './json-schema/compile.ts';
import { findingsMax, findingsOf } from './json-schema/explain.ts';
import type { ParsedDocument, ParseError } from './parsing/document.ts';
import { pointerOf } from './wording.ts';

interface Subject {
  /** The name of the schema. */
  readonly name: string;
  readonly secret: boolean;
}

export function parseViolation(error: ParseError, { name, secret }: Subject): Violation {
  return {
    schema: name,
    path: '',
    line: error.line,
    rule: error.rule,
    message: `the value ${error.explained(secret)}`,
  };
}

export function encryptionViolation(
  { line, message }: EncryptionProblem,
  name: string,
  encryption: EncryptionFormat,
): Violation {
  return { schema: name, path: '', line, rule: 'encryption', message: `the value ${message}`, encryption };
}

/**
 * Returns the violations in line order. In the path of a secret value, `*` replaces each property that the schema does
 * not name.
 */
export function schemaViolations(
  compilation: Compilation,
  documents: readonly ParsedDocument[],
  { name, secret }: Subject,
): Violation[] {
  const rootLocation = { schema: name, path: '', line: null };
  if (compilation.kind === 'refused')
    return [{ ...rootLocation, rule: '$schema', message: `the schema cannot be used: ${compilation.problem}` }];
  const { schema, propertyNames } = compilation;
  const isShown = (step: string | number): boolean => !secret || typeof step === 'number' || propertyNames.has(step);
  const violations: Violation[] = [];
  try {
    for (const { value, lineOf, typeNote } of documents) {
      if (violations.length >= findingsMax) break;
      for (const { path, rule, text } of findingsOf(schema, value, secret)) {
        const pointer = pointerOf(path.map((step) => (isShown(step) ? step : '*')));
        const note = rule === 'type' && typeNote !== undefined ? `; ${typeNote}` : '';
        violations.push({
          schema: name,
          path: pointer,
          line: lineOf(path),
          rule,
          message: `${pointer || 'the value'} ${text}${note}`,
        });
      }
    }
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    return [{ ...rootLocation, rule: 'limit', message: 'the value is too deeply nested or too large for this schema' }];
  }
  return violations.sort((a, b) => (a.line ?? 0) - (b.line ?? 0));
}
