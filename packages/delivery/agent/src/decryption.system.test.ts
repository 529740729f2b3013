import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { readEnvironment } from '@skerry/delivery';
import { encryptionOf } from '@skerry/delivery-records';
import { Encrypter, Stanza } from 'age-encryption';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../test/support/directories.mjs';
import {
  ageDecrypt,
  ageEncrypt,
  createIdentity,
  hasSops,
  sopsDecrypt,
  sopsEncrypt,
  sopsRelease,
  type Identity,
} from '../../../../test/support/encryption.ts';
import { decrypterOf } from './decryption.ts';

const root = createTestDirectory('decryption');
afterAll(() => removeTestDirectory(root));

describe.skipIf(!hasSops)('decryption (skipped without age and sops)', () => {
  let own: Identity;
  let other: Identity;
  beforeAll(() => {
    [own, other] = [createIdentity(root, 'own'), createIdentity(root, 'other')];
  });

  async function decrypt(
    name: string,
    file: Uint8Array,
    { identity = own.file, path = '', timeoutMs = 30_000, variables = {} } = {},
  ): Promise<Buffer> {
    const env = { PATH: path || process.env['PATH'], HOME: root, ...variables };
    const run = decrypterOf({ ageIdentity: identity, sops: true, env, timeoutMs, onOutput: null });
    const signal = new AbortController().signal;
    return Buffer.from(await run(file, { name, format: encryptionOf(name) ?? 'age', signal }));
  }
  const edited = (file: Buffer, edit: (text: string) => string): Buffer =>
    Buffer.from(edit(file.toString('latin1')), 'latin1');
  const withCrlf = (file: Buffer): Buffer => edited(file, (text) => text.replaceAll('\n', '\r\n'));
  const chunkBytes = 65_536;

  test("a SOPS file gets the agent's Vault token sent only to a Vault that the agent's environment names", async () => {
    const tokens: unknown[] = [];
    const vault = createServer(({ headers }, response) => {
      tokens.push(headers['x-vault-token']);
      response.writeHead(403).end();
    }).listen(0, '127.0.0.1');
    onTestFinished(() => vault.close().closeAllConnections());
    await once(vault, 'listening');
    const address = `http://127.0.0.1:${(vault.address() as AddressInfo).port}`;
    const key = {
      vault_address: address,
      engine_path: 'transit',
      key_name: 'shop',
      created_at: '2026-01-01T00:00:00Z',
      enc: 'vault:v1:AAAA',
    };
    const withVault = (to: Identity): Buffer =>
      edited(sopsEncrypt('db.sops.yaml', 'password: first\n', { to: [to] }), (text) =>
        text.replace('\nsops:\n', `$&    hc_vault: [${JSON.stringify(key)}]\n`),
      );
    const sentWith = async (variables: object): Promise<unknown[]> => {
      const decrypting = decrypt('db.sops.yaml', withVault(other), {
        variables: { VAULT_TOKEN: 'dummy', ...variables },
      });
      await expect(decrypting).rejects.toThrow('sops exited with 128');
      return tokens.splice(0);
    };
    expect(await sentWith({})).toEqual([]);
    expect(await sentWith({ SOPS_HC_VAULT_ALLOWLIST: '' })).toEqual([]);
    expect(await sentWith({ SOPS_HC_VAULT_ALLOWLIST: 'none', VAULT_ADDR: address })).toEqual([]);
    expect(await sentWith({ VAULT_ADDR: address })).toEqual(['dummy']);
    expect(await sentWith({ SOPS_HC_VAULT_ALLOWLIST: address })).toEqual(['dummy']);
    await expect(decrypt('db.sops.yaml', withVault(other))).rejects.toThrow('VAULT_ADDR');
    expect(String(await decrypt('db.sops.yaml', withVault(own)))).toBe('password: first\n');
  });

  test.each([0, 1, 48, chunkBytes, 2 * chunkBytes + 1])(
    'the agent decrypts an age file of %i bytes to the same bytes as age',
    async (size) => {
      const plaintext = randomBytes(size);
      const armored = ageEncrypt(plaintext, [other, own], { armor: true });
      const unterminated = edited(armored, (text) => text.trimEnd());
      for (const file of [ageEncrypt(plaintext, [own]), armored, withCrlf(armored), unterminated]) {
        expect(ageDecrypt(file, own).equals(plaintext)).toBe(true);
        expect((await decrypt('a.age', file)).equals(plaintext)).toBe(true);
      }
    },
  );

  test.each<[string, string | Buffer]>([
    ['db.sops.yaml', '# note\r\npassword: "s\\xE9cret"\r\nlist: [1, 0644, no]\r\n---\r\nempty: ""\r\n'],
    ['db.sops.json', '{"password":"sécret","big":12345678901,"nested":[{"a":null}]}'],
    ['db.sops.env', '# note\nPASSWORD=a=b "c"\\nd\n'],
    ['db.sops.ini', '[db]\npassword = secret\n'],
    ["-$(it's) a.sops.$(x)", Buffer.from(Array.from({ length: 200_000 }, (_, index) => index % 256))],
  ])('the agent decrypts %s to the same bytes as sops', async (name, plaintext) => {
    const file = sopsEncrypt(name, plaintext, { to: [other, own] });
    expect((await decrypt(name, file)).equals(sopsDecrypt(name, file, own))).toBe(true);
    if (name.endsWith('yaml'))
      expect(await decrypt(name, withCrlf(file))).toEqual(sopsDecrypt(name, withCrlf(file), own));
  });

  test('a stored age file with more recipients than a schema accepts opens, and the key is not imported for each', async () => {
    const encrypter = new Encrypter();
    const stanza = new Stanza(['X25519', randomBytes(32).toString('base64').slice(0, -1)], randomBytes(32));
    encrypter.addRecipient({ wrapFileKey: () => Array.from({ length: 1_024 }, () => stanza) });
    encrypter.addRecipient(own.recipient);
    const file = await encrypter.encrypt('secret');
    const importKey = vi.spyOn(crypto.subtle, 'importKey');
    onTestFinished(() => importKey.mockRestore());
    expect(String(await decrypt('a.age', file))).toBe('secret');
    expect(importKey.mock.calls.filter(([format]) => format === 'pkcs8').length).toBeLessThan(5);
  });

  test('a truncated age file is refused, also if it stops at the end of its header or of a chunk', async () => {
    const file = ageEncrypt(randomBytes(chunkBytes + 10), [own]);
    const payload = file.length - (16 + chunkBytes + 16 + 10 + 16);
    const armored = ageEncrypt('secret', [own], { armor: true });
    const cuts = [30, payload - 1, payload, payload + 16, payload + 16 + chunkBytes + 16, file.length - 1];
    for (const cut of [...cuts.map((size) => file.subarray(0, size)), armored.subarray(0, -10)])
      await expect(decrypt('a.age', cut)).rejects.toThrow(/^it is truncated or damaged$/);
  });

  test('a failure names its cause, and quotes neither the file nor the key', async () => {
    const key = readFileSync(own.file, 'utf8');
    const identityOf = (text: string) => {
      writeFileSync(join(root, 'edited.key'), text);
      return { identity: join(root, 'edited.key') };
    };
    const file = ageEncrypt('secret', [own]);
    await expect(decrypt('a.age', Buffer.from('password: hunter2\n'))).rejects.toThrow(/^it is not an age file$/);
    await expect(decrypt('a.age', file, { identity: other.file })).rejects.toThrow(
      /^it is not encrypted to this identity$/,
    );
    await expect(decrypt('a.age', file, { identity: root })).rejects.toThrow(/cannot be read \(EISDIR\)$/);
    await expect(decrypt('a.age', file, identityOf(key.trim().slice(0, -1)))).rejects.toThrow(
      /^the key in line 3 .* is damaged$/,
    );
    await expect(decrypt('a.age', file, identityOf(own.recipient))).rejects.toThrow('has no line that starts with');
    const saved = `\uFEFF${readFileSync(other.file, 'utf8')}AGE-PLUGIN-X-1\n ${key}`.replaceAll('\n', '\r\n');
    expect((await decrypt('a.age', file, identityOf(saved))).toString()).toBe('secret');
  });

  test.each<[string, (text: string) => string]>([
    ['trailing spaces', (text) => text.replaceAll('\n', ' \t\n')],
    [
      'indentation, a byte-order mark and a stray line',
      (text) => `\uFEFFPublic key: x\r\n${text.replaceAll(/^/gm, '  ')}`,
    ],
    ['another key first', (text) => readFileSync(other.file, 'utf8') + text],
  ])('an identity file with %s opens age files and SOPS files alike', async (_, save) => {
    const identity = join(root, 'saved.key');
    writeFileSync(identity, save(readFileSync(own.file, 'utf8')));
    const files = { 'a.age': ageEncrypt('A=b\n', [own]), 'a.sops.env': sopsEncrypt('a.env', 'A=b\n', { to: [own] }) };
    for (const [name, file] of Object.entries(files))
      expect((await decrypt(name, file, { identity })).toString()).toBe('A=b\n');
  });

  test('a failure of sops blames an unusable identity file, and not the recipients', async () => {
    const file = sopsEncrypt('a.env', 'A=b\n', { to: [own] });
    const identity = join(root, 'damaged.key');
    await expect(decrypt('a.sops.env', file, { identity })).rejects.toThrow(/128 \(the identity .* \(ENOENT\)\)$/);
    writeFileSync(identity, readFileSync(own.file, 'utf8').trim().slice(0, -1));
    await expect(decrypt('a.sops.env', file, { identity })).rejects.toThrow(/128 \(the key in line 3 .* is damaged\)$/);
    writeFileSync(identity, `\uFEFF${readFileSync(own.file, 'utf8')}`, 'utf16le');
    await expect(decrypt('a.sops.env', file, { identity })).rejects.toThrow(/damaged.key is not UTF-8 text/);
  });

  test('a failure of sops gives its exit status and what that means', async () => {
    const name = 'db.sops.yaml';
    const file = sopsEncrypt(name, 'user: shop\npassword: hunter2\n', { to: [own] });
    const reasonOf = (given: Buffer, identity = own.file): Promise<unknown> =>
      decrypt(name, given, { identity }).catch(({ message }: Error) => message);
    expect([
      await reasonOf(file, other.file),
      await reasonOf(edited(file, (text) => text.replace(/^user:.*\n/, ''))),
      await reasonOf(edited(file, (text) => `added: hunter2\n${text}`)),
      await reasonOf(Buffer.from('password: hunter2\n')),
    ]).toEqual([
      'sops exited with 128 (this instance has no usable key for any of the recipients)',
      'sops exited with 51 (it was changed after it was encrypted)',
      'sops exited with 25 (one of its values is damaged or not encrypted)',
      'sops exited with 1 (it is not a valid SOPS file)',
    ]);
  });

  /** Rewrites the metadata of an INI file to the form that every release of SOPS but 3.13.0 and 3.13.1 writes. */
  const withEscapes = (file: Buffer): Buffer =>
    edited(file, (text) => text.replace(/"""(.*?)"""/gs, (_, key: string) => key.replaceAll('\n', '\\n')));

  // Other releases read that form.
  test.skipIf(!/^3\.13\.[01]$/.test(sopsRelease()))(
    'a failure of SOPS 3.13.1 on the INI file of another release blames that release (skipped with other releases)',
    async () => {
      const file = sopsEncrypt('db.ini', '[db]\npassword = hunter2\n', { to: [own] });
      await expect(decrypt('db.sops.ini', withEscapes(file))).rejects.toThrow(
        /^sops exited with 128 \(SOPS 3.13.. cannot decrypt the INI files of other releases; install SOPS 3.13.2/,
      );
      await expect(decrypt('db.sops.ini', file, { identity: other.file })).rejects.toThrow('has no usable key');
    },
  );

  test('a failure of a later SOPS on such an INI file blames the key', async () => {
    const bin = createTestDirectory('bin', root);
    const script = '#!/bin/sh\ncase "$*" in *--version) echo sops 3.13.10 ;; *) exit 128 ;; esac\n';
    writeFileSync(join(bin, 'sops'), script, { mode: 0o700 });
    const file = withEscapes(sopsEncrypt('db.ini', '[db]\npassword = hunter2\n', { to: [own] }));
    await expect(decrypt('db.sops.ini', file, { path: bin })).rejects.toThrow('has no usable key');
  });

  test('the variables of a file that sops has decrypted are those of the plain file', async () => {
    const plain = '\uFEFFA=two words # é\r\nexport B="a\\nb $HOME"\r\n#C=1\r\nD=\'a\\nb\'\r\nE=x\r\\ny\r\nF=\r\n';
    const decrypted = await decrypt('a.sops.env', sopsEncrypt('a.env', plain, { to: [own] }));
    const expected = { A: 'two words # é', B: 'a\nb $HOME', D: 'a\\nb', E: 'x\r\ny', F: '' };
    for (const content of [decrypted, Buffer.from(plain)])
      expect(Object.fromEntries(readEnvironment([['a.env', content]]))).toEqual(expected);
  });

  test('a sops that hangs after part of its output is stopped, and that part is not used', async () => {
    writeFileSync(join(root, 'sops'), '#!/bin/sh\necho part; /bin/sleep 600\n');
    chmodSync(join(root, 'sops'), 0o700);
    await expect(decrypt('a.sops.env', Buffer.from('x'), { path: root, timeoutMs: 500 })).rejects.toThrow(
      /^sops timed out after 500 ms$/,
    );
  });
});
