import type { HttpSchemaResponse } from '@skerry/protocol';

export interface SetFacts {
  /** The schema that was replaced marked its values as secret. */
  readonly wasSecret: boolean;
  readonly matchesStoredKey: boolean;
}

const keyword =
  /(?:\$ref|\b(?:type|enum|const|required|items|contains|pattern|not|if|\w+Of|(?:min|max|exclusive|dependen|unique|prefix)(?:imum|cies|[A-Zt]\w+)|\w*[pP]ropert\w+))["']?\s*:/;

/** The ways in which a schema that was set may protect less than its author thinks. */
export function warningsOf({ keys, secret, schema }: HttpSchemaResponse, facts: SetFacts): string[] {
  const warnings: string[] = [];
  if (facts.wasSecret && !secret)
    warnings.push('the values are no longer hidden; repeat the command with --secret to hide them');
  if (schema?.includes(':') === true && !keyword.test(schema))
    warnings.push(
      'the file has no JSON Schema keyword, so it accepts every value; check that the shell did not expand --keys',
    );
  if (facts.matchesStoredKey) return warnings;
  const literal = keys.find((pattern) => /\/$|[?{[]/.test(pattern));
  const hint =
    literal === undefined ? '' : `; in ${literal}, only * and ** are wildcards, and the whole key must match`;
  return [...warnings, `no stored key matches the schema yet${hint}`];
}
