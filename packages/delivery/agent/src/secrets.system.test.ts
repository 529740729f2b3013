import { readdirSync, readFileSync, unlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { armoredSample, sopsYamlSample } from '../../../../test/support/encrypted-samples.ts';
import {
  candidate,
  hostOf,
  layouts,
  textsIn,
  versionOf,
  type AgentHost,
  type HostOptions,
  type Texts,
} from './testing/agent-host.ts';
import { CommandOutput } from './command-output.ts';
import { digestOf } from './file-set.ts';
import { runHook } from './hooks.ts';

const decrypts = ['age', 'sops'];

/** The arguments of `install` for a version with one secret. */
function secret(
  password: string,
  ciphertext = `sealed ${password.at(-1)}`,
  fields = {},
): Parameters<AgentHost['install']> {
  const decrypted = versionOf({ main: 'A', db: password }).values;
  return [
    { main: 'A', 'db.age': ciphertext },
    { decrypted, ...fields },
  ];
}

/** Each password that some file below the host's root contains. */
function passwordsOn({ root }: AgentHost): string[] {
  const found = readdirSync(root, { recursive: true, withFileTypes: true }).flatMap((entry) => {
    if (!entry.isFile()) return [];
    const content = readFileSync(join(entry.parentPath, entry.name));
    return (entry.name.endsWith('.gz') ? gunzipSync(content) : content).toString().match(/hunter\d/g) ?? [];
  });
  return [...new Set(found)].toSorted();
}

const textsOf = (files: ReadonlyMap<string, Uint8Array> | undefined): Texts =>
  Object.fromEntries([...(files ?? [])].map(([name, bytes]) => [name, Buffer.from(bytes).toString()]));

describe.each(layouts)('with the layout %s', (layout) => {
  async function started(options: HostOptions = {}): Promise<AgentHost> {
    const host = hostOf(layout, { decrypts, ...options });
    await host.start();
    await host.install(...secret('hunter1'));
    return host;
  }

  test('plaintext exists only in the running version and the fallback version', async () => {
    const host = hostOf(layout, { decrypts, check: '! grep -q hunter4 "$SKERRY_DIR/db"' });
    await host.start();
    await host.install({ main: 'A', db: 'hunter0' });
    await host.install(...secret('hunter1'));
    expect([host.content(), passwordsOn(host)]).toEqual([{ main: 'A', db: 'hunter1' }, ['hunter1']]);
    await host.install(...secret('hunter2', undefined, candidate));
    expect(passwordsOn(host)).toEqual(['hunter1', 'hunter2']);
    await host.installer.keep(versionOf(...secret('hunter2')));
    expect(passwordsOn(host)).toEqual(['hunter2']);
    await host.installer.check(versionOf(...secret('hunter3', undefined, candidate)), new AbortController().signal);
    await host.installer.verify();
    expect(passwordsOn(host)).toEqual(['hunter2']);
    await expect(host.install(...secret('hunter4'))).rejects.toThrow('check exited with 1');
    expect(passwordsOn(host)).toEqual(['hunter2']);
  });

  test('a secret that is re-encrypted with the same plaintext is saved, but causes no version switch and no reload', async () => {
    const host = await started();
    const logged = host.log.length;
    await host.install(...secret('hunter1', 'again', candidate));
    await host.install(...secret('hunter1', 'again'));
    expect([host.loaded.length, host.log.slice(logged)]).toEqual([1, []]);
    expect(textsOf((await host.start()).initial)).toEqual({ main: 'A', 'db.age': 'again' });
  });

  test('an agent that restarts while a candidate runs restores the plaintext of the stored secret', async () => {
    const host = await started();
    await host.install(...secret('hunter2', undefined, candidate));
    expect(textsOf((await host.start()).initialPlaintext)).toEqual({ 'db.age': 'hunter1' });
    expect([host.read('db'), passwordsOn(host)]).toEqual(['hunter1', ['hunter1']]);
  });

  test('after an edit, a restart must decrypt only a secret that was itself edited', async () => {
    const host = await started();
    unlinkSync(join(host.linkPath, 'main'));
    expect(textsOf((await host.start()).initialPlaintext)).toEqual({ 'db.age': 'hunter1' });
    expect(host.content()).toEqual({ main: 'A', db: 'hunter1' });
    writeFileSync(join(host.linkPath, 'db'), 'hunter7');
    const left = await host.start();
    expect([textsOf(left.initial), textsOf(left.initialPlaintext)]).toEqual([{ main: 'A', 'db.age': 'sealed 1' }, {}]);
  });

  test("a directory's name does not let a reader of the log guess the plaintext", async () => {
    const hosts = [await started(), await started()];
    const digests = hosts.map((host) => /[\da-f]{32}/.exec(readdirSync(host.root, { recursive: true }).join())?.[0]);
    expect(new Set([...digests, digestOf(secret('hunter1')[1]?.decrypted ?? new Map())]).size).toBe(3);
  });

  test('an agent that restarts with other decryption flags does not start from its saved files, unless the flags affect none of them', async () => {
    const host = await started();
    expect((await host.start({ decrypts: ['age'] })).initial).toBeDefined();
    expect((await host.start({ decrypts: [], allowsCiphertext: true })).initial).toBeUndefined();
    await host.install({ main: 'A', 'db.age': 'sealed 1' });
    expect(passwordsOn(host)).toEqual([]);
    expect((await host.start()).initial).toBeUndefined();
  });
});

test.each<[string, Texts]>([
  ['"db.sops.yaml" replaces "db.yaml", but stays encrypted without --sops', { 'db.sops.yaml': 'sealed' }],
  ['"api.sops.yaml" stays encrypted without --sops', { 'api.sops.yaml': sopsYamlSample() }],
  ['"tls.key.age" stays encrypted without --age-identity', { 'tls.key.age': armoredSample() }],
  ['rename it to secrets.sops.yaml', { 'secrets.enc.yaml': sopsYamlSample() }],
])('an agent refuses ciphertext without --allow-ciphertext, and says: %s', async (cause, files) => {
  const host = hostOf('volume');
  const before = { 'db.yaml': 'plain', 'cache.max.age': '60' };
  await host.start();
  await host.install(before);
  await expect(host.install(files)).rejects.toThrow(new RegExp(`${cause}.*--allow-ciphertext`));
  expect(textsIn(host.dir)).toEqual(before);
  await host.start({ allowsCiphertext: true });
  await host.install(files);
  expect(textsIn(host.dir)).toEqual(files);
});

test('an agent refuses a file that was encrypted twice', async () => {
  const host = hostOf('volume', { decrypts });
  await host.start();
  await expect(host.install(...secret(armoredSample()))).rejects.toThrow(
    '"db" stays encrypted, because it was encrypted twice',
  );
});

test('an agent warns once of a SOPS file that is stored with a plain value', async () => {
  const host = hostOf('volume', { allowsCiphertext: true });
  const files = { 'typed.yaml': sopsYamlSample('data: hunter2\n', 'encrypted_regex: ^data$') };
  await host.start();
  await host.install(files);
  await host.install({ ...files, main: 'B' });
  const warnings = host.log.filter((line) => line.startsWith('warning'));
  expect(warnings).toEqual([
    expect.stringMatching(/^warning: "typed.yaml", line 1: .* plain value that its encrypted_regex/),
  ]);
  expect(warnings.join()).not.toContain('hunter2');
});

describe('the output of a check or reload command', () => {
  const check = 'cat "$SKERRY_DIR/main" "$SKERRY_DIR/db"; test ! -e "$SKERRY_DIR/bad"';
  const bad = { main: 'shown', db: '', bad: '' };

  test('is quoted in an error only if neither the new version nor the running version has secrets', async () => {
    const host = hostOf('volume', { decrypts, check });
    await host.start();
    await expect(host.install(bad)).rejects.toThrow(/^check exited with 1: shown$/);
    await host.install(...secret('hunter1'));
    await expect(host.install(bad)).rejects.toThrow(/^check exited with 1$/);
    await host.install({ main: 'A', db: '' });
    await expect(host.install(bad)).rejects.toThrow(/^check exited with 1: shown$/);
  });

  test('is not quoted if a secret arrives while the command runs', async () => {
    const output = new CommandOutput(null);
    const running = runHook('echo hunter1; exit 1', { name: 'health check', env: {}, output });
    output.hasSecrets = true;
    await expect(running).rejects.toThrow(/^health check exited with 1$/);
  });

  test('is logged once on request, and is still omitted from the failure reason', async () => {
    const logged: string[] = [];
    const output = new CommandOutput((_, message) => logged.push(message));
    const host = hostOf('volume', { decrypts, output, check: 'cat "$SKERRY_DIR/db"; exit 1' });
    await host.start();
    for (let count = 0; count < 2; count++)
      await expect(host.install(...secret('hunter1'))).rejects.toThrow(/^check exited with 1$/);
    expect(logged).toEqual(['check printed: hunter1']);
  });
});
