import { expect, test } from 'vitest';
import { compare } from './compare.ts';
import { markEncrypted } from './encrypted/mark-plan.ts';
import type { Plan } from './plan-types.ts';
import { planWarnings, valueWarnings, type WarnedValue } from './value-warnings.ts';

function planOf(paths: readonly string[]): Plan {
  const files = new Map(paths.map((path) => [path, Buffer.from('pin: 0123')]));
  const snapshot = { prefix: 'p/', region: null, behind: false, unmanaged: 0, record: null, recordVersion: null };
  return compare(files, { ...snapshot, stored: new Map() }, () => false);
}

test('a file that must be encrypted has no warnings, and the warnings of an unencrypted copy do not quote it', () => {
  const schemas = [{ pattern: 'vault.yaml', format: 'sops', secret: false, schema: null } as const];
  const plan = markEncrypted(planOf(['db.sops.yaml', 'db.yaml', 'vault.yaml']), schemas);
  expect(planWarnings(plan, {})).toEqual([expect.stringMatching(/^p\/db.yaml, line 1: (?!.*0123)/)]);
  expect(planWarnings(plan, { showSecrets: true })).toHaveLength(1);
});

test('after 100 warnings of a prefix, further files are only counted', () => {
  const plan = planOf(Array.from({ length: 130 }, (_, at) => `${at}.yaml`));
  expect(planWarnings(plan, {}).slice(100)).toEqual(['30 more files have warnings']);
});

test.each<[string, Partial<WarnedValue>, number]>([
  ['app.env', {}, 1],
  ['.env.production', {}, 1],
  ['app.env', { hasSchema: true }, 1],
  ['variables', { format: 'dotenv' }, 1],
  ['app.env', { format: null }, 0],
  ['db.sops.env', {}, 0],
  ['setup.env.sh', {}, 0],
])('an unquoted comment in %s with %j has %i warnings', (name, subject, count) => {
  const value = Buffer.from('TIMEOUT_MS=500 # half a second\n');
  expect(valueWarnings({ key: `p/${name}`, value, secret: false, ...subject })).toHaveLength(count);
});
