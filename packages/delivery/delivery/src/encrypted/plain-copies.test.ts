import { utf8Encode } from '@skerry/base';
import { expect, test } from 'vitest';
import { apply } from '../apply.ts';
import { plan } from '../plan.ts';
import { connectToNewNode } from '../testing/clients.ts';

type Texts = Record<string, string>;

const [sealed, plain] = ['age-encryption.org/v1\n', 'password: hunter2'];

test.each<[string, Texts, Texts, string[], number]>([
  ['is decrypted in place', { 'db.enc.yaml': sealed }, { 'db.enc.yaml': plain }, ['p/db.enc.yaml'], 1],
  ['is encrypted in place', { 'db.yaml': plain }, { 'db.yaml': sealed }, ['p/db.yaml'], 0],
  ['is encrypted and renamed', { 'db.yaml': plain }, { 'db.enc.yaml': sealed }, ['p/db.yaml'], 0],
  [
    'has a decrypted copy',
    { a: '' },
    { 'db.enc.yaml': sealed, 'db.dec.yaml': plain, 'db.json': '1' },
    ['p/db.dec.yaml'],
    1,
  ],
])('a plan hides the plaintext of a file that %s', async (_, before, after, hidden, problemCount) => {
  const db = await connectToNewNode();
  const planOf = (texts: Texts) =>
    plan(db, new Map(Object.entries(texts).map(([path, text]) => [path, utf8Encode(text)])), {
      prefix: 'p/',
      prune: true,
    });
  await apply(db, await planOf(before));
  const { entries, problems } = await planOf(after);
  expect(entries.filter(({ secret }) => secret).map(({ key }) => key)).toEqual(hidden);
  expect(problems.filter(({ reason }) => reason === 'plaintext')).toHaveLength(problemCount);
});
