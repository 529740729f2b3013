import fc from 'fast-check';
import { expect, it } from 'vitest';
import { decryptedName, encryptionOf, equivalentNames, sopsTypeOf } from './encrypted-names.ts';

it.each<readonly [string, string | null, string]>([
  ['tls.key.age', 'age', 'tls.key'],
  ['a/.env.age', 'age', 'a/.env'],
  ['a/db.sops.yaml', 'sops', 'a/db.yaml'],
  ['a.sops.b/db.sops.sops.env', 'sops', 'a.sops.b/db.sops.env'],
  ['db.sops.yaml.age', 'age', 'db.sops.yaml'],
  ...[
    '.sops.yaml',
    'a/.sops.yaml',
    '.age',
    'a/.age',
    'db.sops',
    'db.sops.',
    'a.age/b',
    'a.sops.d/b',
    'db.AGE',
    'a.age\n',
  ].map((path) => [path, null, path] as const),
])('%j has the format %s, and is delivered as %j', (path, format, name) => {
  expect([encryptionOf(path), decryptedName(path)]).toEqual([format, name]);
});

it('decryptedName leaves a file name unchanged if its encryption format is not among the formats to decrypt', () => {
  expect([decryptedName('a.age', ['sops']), decryptedName('a.sops.env', ['age'])]).toEqual(['a.age', 'a.sops.env']);
});

it('the syntax of a SOPS file follows from its extension', () => {
  const names = ['a.sops.yml', 'a.sops.json', 'a.sops.env', 'a.sops.ini', 'a.sops.toml', 'a.sops.constructor'];
  expect(names.map(sopsTypeOf)).toEqual(['yaml', 'json', 'dotenv', 'ini', 'binary', 'binary']);
});

it('equivalentNames returns exactly the paths that have the same name as the given path after decryption', () => {
  const path = fc
    .array(fc.constantFrom('a', '/', '.age', '.sops', '.env'), { maxLength: 4 })
    .map((all) => all.join(''));
  const property = fc.property(
    path,
    fc.array(path, { minLength: 50 }),
    fc.subarray(['age', 'sops']),
    (one, others, formats) => {
      const names = equivalentNames(one, formats);
      for (const other of [one, ...others])
        expect(names.includes(other)).toBe(decryptedName(other, formats) === decryptedName(one, formats));
    },
  );
  fc.assert(property, { seed: 68 });
});
