import type { Candidate } from '../../../node/src/delivery/checks/schemas/schema.ts';

export function candidate(key: string, schema: string | null, value: string): Candidate {
  const schemas = [{ name: 'app', keys: ['**'], format: null, schema, secret: false }];
  return { key, value: Buffer.from(value), schemas, secret: false };
}

export const backtracking: Candidate = candidate('a.txt', 'pattern: ^(a+)+$', `${'a'.repeat(60)}!`);
