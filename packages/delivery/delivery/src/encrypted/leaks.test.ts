import { expect, test, vi } from 'vitest';
import { sopsYamlSample } from '../../../../../test/support/encrypted-samples.ts';
import { apply } from '../apply.ts';
import { plan } from '../plan.ts';
import { connectToNewNode } from '../testing/clients.ts';
import { filesOf } from '../testing/files.ts';

const sealed = ['db.enc.yaml', sopsYamlSample()] as const;

test.each([
  ['holds a private key', 'tls.key', '-----BEGIN EC PRIVATE KEY-----\nhunter2\n'],
  ['holds a private key', 'utf16.key', Buffer.from('AGE-SECRET-KEY-1hunter2', 'utf16le').toString()],
  ['holds a private key', 'account.json', '{"kty": "oct", "k": "hunter2"}'],
  ['may be the decrypted form of p/db.enc.yaml', 'db.yaml', 'password: hunter2'],
  ['is not encrypted with SOPS', 'mail.sops.yaml', 'password: hunter2'],
  ['cannot be evaluated', 'api.sops.yaml', sopsYamlSample(undefined, 'encrypted_regex: (')],
])('a file that %s, such as %s, reaches no node unless "generated" matches it', async (cause, path, text) => {
  const db = await connectToNewNode();
  const validate = vi.spyOn(db, 'validate');
  const files = filesOf([sealed, [path, text]]);
  const refused = await plan(db, files, { prefix: 'p/' });
  expect(refused.problems).toEqual([
    { key: `p/${path}`, reason: 'plaintext', message: expect.stringContaining(cause) },
  ]);
  expect(refused.problems[0]?.message).toContain('--generated');
  expect(refused.problems[0]?.message).not.toContain('hunter2');
  await expect(apply(db, refused, { skipSchema: true })).rejects.toMatchObject({ code: 'INVALID' });
  expect(validate.mock.calls.flatMap(([values]) => values.map(({ key }) => key))).toEqual(['p/db.enc.yaml']);
  expect((await db.list('p/')).entries).toEqual([]);

  await apply(db, await plan(db, files, { prefix: 'p/', generated: [path] }));
  expect((await db.get(`p/${path}`)).value).toBe(text);
  // A value that is already stored does not block other changes.
  expect((await plan(db, filesOf([sealed, [path, text], ['other', '']]), { prefix: 'p/' })).problems).toEqual([]);
});
