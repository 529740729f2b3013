import { encryptionOf } from '@skerry/delivery-records';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../test/support/directories.mjs';
import {
  ageEncrypt,
  createIdentity,
  hasSops,
  sopsDecrypt,
  sopsEncrypt,
  sopsSet,
  type Identity,
} from '../../../../test/support/encryption.ts';
import { commandInputOf } from './command/environment.ts';
import { decrypterOf } from './decryption.ts';
import { hostOf, type AgentHost } from './testing/agent-host.ts';

const root = createTestDirectory('escapes');
afterAll(() => removeTestDirectory(root));

const credential = { private_key: '-----BEGIN KEY-----\nhunter2\n-----END KEY-----\n' };
const exact = {
  COMPACT: JSON.stringify(credential),
  INDENTED: `${JSON.stringify(credential, null, 2)}\n`,
  MIXED: 'C:\\new \\\n é \\\\n',
};
const written = '# a \\n comment\nPW="hunter2" # note\nexport LINES="a\\nb"\nSINGLE=\'C:\\new\'\n';
const variables = { PW: '"hunter2" # note', LINES: 'a\nb', SINGLE: 'C:\\new', QUOTED: 'a\\nb', ...exact };

describe.skipIf(!hasSops)('an encrypted dotenv file (skipped without age and sops)', () => {
  const options = { decrypts: ['age', 'sops'], command: { envFrom: ['db.env', 'vars'] } };
  let identity: Identity;
  let ciphertext: Buffer;
  let plaintext: Uint8Array;

  async function decrypt(name: string, file: Uint8Array): Promise<Uint8Array> {
    const env = { PATH: process.env['PATH'], HOME: root };
    const run = decrypterOf({ ageIdentity: identity.file, sops: true, env, timeoutMs: 30_000, onOutput: null });
    const format = encryptionOf(name) ?? 'age';
    return (await run(file, { name, format, signal: new AbortController().signal })) as Uint8Array;
  }

  beforeAll(async () => {
    identity = createIdentity(root);
    const values = { ...exact, QUOTED: '"a\\nb"' };
    ciphertext = sopsSet('db.env', sopsEncrypt('db.env', written, { to: [identity] }), { values, identity });
    plaintext = await decrypt('db.sops.env', ciphertext);
  });

  function variablesIn(content: Uint8Array | undefined): object {
    const files = new Map([['db.env', content ?? new Uint8Array()]]);
    return Object.fromEntries(commandInputOf(files, ['db.env']).variables);
  }

  async function hostWith(content: Uint8Array): Promise<AgentHost> {
    const host = hostOf('volume', options);
    await host.start();
    await host.install({ 'db.sops.env': ciphertext.toString() }, { decrypted: new Map([['db.env', content]]) });
    return host;
  }

  test('gives the command the values that sops set has stored, and stays the file that sops writes', () => {
    expect(variablesIn(plaintext)).toEqual(variables);
    expect(Buffer.from(plaintext)).toEqual(sopsDecrypt('db.env', ciphertext, identity));
  });

  test('has the same variables for the next agent, which does not decrypt it again', async () => {
    const { initialPlaintext } = await (await hostWith(plaintext)).start();
    expect(variablesIn(initialPlaintext?.get('db.sops.env'))).toEqual(variables);
  });

  test('is decrypted again if the record lacks its escapes, as one of 0.6 does', async () => {
    const host = await hostWith(Buffer.from(plaintext));
    expect((await host.start()).initialPlaintext?.size).toBe(0);
    await host.install({ 'db.sops.env': ciphertext.toString() }, { decrypted: new Map([['db.env', plaintext]]) });
    expect((await host.start()).initialPlaintext?.size).toBe(1);
  });

  test('gets the warnings of a plain file once, without its values, also if age has encrypted it', async () => {
    const host = await hostWith(plaintext);
    const sealed = ageEncrypt('A=1\nB=$hunter2\n', [identity], { armor: true });
    const decrypted = new Map([
      ['db.env', plaintext],
      ['vars', await decrypt('vars.age', sealed)],
    ]);
    await host.install({ 'db.sops.env': ciphertext.toString(), 'vars.age': sealed.toString() }, { decrypted });
    expect(host.log.filter((line) => line.startsWith('warning'))).toEqual([
      expect.stringMatching(/^warning: "db.env", line 2 after decryption: Skerry keeps the quotes/),
      expect.stringMatching(/^warning: "vars", line 2 after decryption: other tools expand/),
    ]);
    expect(host.log.join()).not.toContain('hunter2');
  });
});
