import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { Skerry } from '../../compat/lib/skerry.ts';
import { temporaryDirectory } from '../../support/harness/cleanup.ts';
import { outputOf, Program } from '../../support/harness/program.ts';
import { createIdentity, hasAge, hasSops, sopsDecrypt, sopsEncrypt } from '../../support/encryption.ts';
import { Checkout } from '../cli/repository-checkout.ts';

const repository = fileURLToPath(new URL('../../../', import.meta.url));

/** The code blocks of a language below a heading, without their indentation. */
function blocksOf(heading: string, language: string, page = 'docs/secrets.md'): string[] {
  const sections = readFileSync(join(repository, page), 'utf8').split(/^## /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? '';
  const blocks = [...section.matchAll(new RegExp(`^( *)\`\`\`${language}\n(.*?)^ *\`\`\``, 'gms'))];
  if (blocks.length === 0) throw new Error(`${page} has no ${language} block below "${heading}"`);
  return blocks.map(([, indent = '', code = '']) => code.replaceAll(new RegExp(`^${indent}`, 'gm'), ''));
}

/** The output must contain the lines of the section's sample, in which `…` stands for any text. */
function expectSample(output: string, heading: string): void {
  const parts = (blocksOf(heading, 'text')[0] ?? '').split(/[…\n]/);
  for (const part of parts) expect.soft(output).toContain(part);
}

/** A shell in a copy of the example repository, on a cluster of one node. */
class Reader {
  readonly root: string;
  readonly checkout: Checkout;
  readonly #env: Readonly<Record<string, string>>;

  private constructor(root: string, checkout: Checkout, endpoint: string) {
    this.root = root;
    this.checkout = checkout;
    this.#env = {
      PATH: [repository, process.env['PATH']].join(delimiter),
      HOME: root,
      EDITOR: `cp ${join(root, 'typed')}`,
      SKERRY_ENDPOINTS: endpoint,
      SOPS_AGE_KEY_FILE: join(root, 'alice.key'),
    };
  }

  static async start(): Promise<Reader> {
    const skerry = await Skerry.start({ sizes: [1], protocols: [] });
    onTestFinished(() => skerry.stop());
    const root = temporaryDirectory();
    writeFileSync(join(root, '.gitconfig'), '[user]\nname = Alice\nemail = alice@example.com\n');
    const checkout = await Checkout.ofExample(join(root, 'config-repo'));
    const reader = new Reader(root, checkout, skerry.region().nodes[0]?.clientUrl ?? '');
    await reader.run('skerry apply');
    return reader;
  }

  /** The shell waits for the commands that it has started in the background. */
  start(script = ''): Program {
    const options = { cwd: this.checkout.directory, env: this.#env, input: '' };
    const shell = new Program(['bash', '-ec', `exec 2>&1\n${script}\nwait`], options);
    onTestFinished(() => shell.kill());
    return shell;
  }

  /** An editor that the script opens saves this password. */
  run(script = '', password = ''): Promise<string> {
    writeFileSync(join(this.root, 'typed'), `password: ${password}\n`);
    return outputOf(this.start(script));
  }

  /** Replaces a placeholder such as `age1alice…` with the recipient of `alice.key`. */
  writeRules(rules = ''): void {
    const recipientOf = (_: string, name: string): string => /age1\w+/.exec(this.read(`${name}.key`))?.[0] ?? '';
    this.checkout.write('.sops.yaml', rules.replaceAll(/age1(\w+)…/g, recipientOf));
  }

  read(path: string): string {
    return existsSync(join(this.root, path)) ? readFileSync(join(this.root, path), 'utf8') : '';
  }
}

test.skipIf(!hasSops)('the steps of the page "Secrets" work in order (skipped without age and sops)', async () => {
  const reader = await Reader.start();
  const { root, checkout } = reader;
  const file = 'services/search/prod/default/db.sops.yaml';
  const delivered = (): string => reader.read('search-config/db.yaml');

  const [createKeys, createFile, startAgent] = blocksOf('The first secret', 'sh');
  const [rules = ''] = blocksOf('The first secret', 'yaml');
  await reader.run(createKeys);
  reader.writeRules(rules);
  expectSample(await reader.run(createFile, 'first'), 'The first secret');
  await reader.start(startAgent).until('a healthy agent', () => reader.read('agent.log').includes(': healthy'));
  expect(delivered()).toBe('password: first\n');

  const [rotate] = blocksOf('Rotate a secret', 'sh');
  expectSample(await reader.run(rotate, 'second'), 'Rotate a secret');
  expect(delivered()).toBe('password: second\n');

  const [add, remove] = blocksOf('Add or remove a recipient', 'sh');
  const bob = createIdentity(root, 'bob');
  reader.writeRules(rules.replace(']', ', age1bob…]'));
  await reader.run(add);
  const known = checkout.read(file);
  expect(sopsDecrypt(file, known, bob).toString()).toBe('password: second\n');
  reader.writeRules(rules);
  await reader.run(remove);
  await reader.run(rotate, 'third');
  expect(delivered()).toBe('password: third\n');
  // The data key in the file that Bob knows must not open the new password either.
  const recipients = /^ {4}age:.*(?=^ {4}lastmodified)/ms;
  const withOldDataKey = checkout.read(file).replace(recipients, recipients.exec(known)?.[0] ?? '');
  expect(() => sopsDecrypt(file, withOldDataKey, bob)).toThrow(/authentication failed/);

  createIdentity(root, 'region2');
  reader.writeRules(blocksOf('A secret for one region', 'yaml')[0]);
  await reader.run(blocksOf('A secret for one region', 'sh')[0], 'regional');
  const regional = 'skerry agent --once --prefix prod/search/ --layers default,region-2 --dir ../regional --sops';
  await expect(reader.run(`unset SOPS_AGE_KEY_FILE; ${regional} --age-identity ../search.key`)).rejects.toThrow(
    'cannot decrypt',
  );
  await reader.run(`${regional} --age-identity ../region2.key`);
  expect([reader.read('regional/db.yaml'), delivered()]).toEqual(['password: regional\n', 'password: third\n']);

  checkout.write(file, sopsEncrypt(file, 'password: fourth\n', { to: [bob] }).toString());
  const failure = await reader.start('git commit -qam "forget a recipient"; skerry apply').ended;
  expect([failure.code, delivered()]).toEqual([2, 'password: third\n']);
  expectSample(failure.stdout, 'Diagnose a failure');

  await reader.run(blocksOf('Refuse unencrypted values', 'sh')[0]);
  for (const name of ['db.sops.yaml', 'tls.key.age'])
    await expect(reader.run(`skerry kv set prod/search/default/${name} 'a: b'`)).rejects.toThrow('SCHEMA_VIOLATION');
  appendFileSync(join(checkout.directory, file), 'token: hunter2\n');
  const refusal = await reader.start('skerry plan --offline').ended;
  expect([refusal.code, refusal.stdout.includes(file), refusal.stdout.includes('hunter2')]).toEqual([2, true, false]);
});

// The example's files are encrypted with age and sops.
test.skipIf(!hasSops)(
  'the age key of the example repository decrypts the files of that repository (skipped without age and sops)',
  async () => {
    const reader = await Reader.start();
    const [startAgent] = blocksOf('The encrypted file', 'sh', 'examples/config-repo/README.md');
    await reader.start(startAgent).prints(': healthy');
    expect(reader.read('checkout-config/db.yaml')).toBe('user: checkout\npassword: example-password\n');
    await reader.run('sops edit common/default/new.sops.yaml', 'new');
    const decrypt = 'SOPS_AGE_KEY_FILE=example-only.key sops decrypt common/default/new.sops.yaml';
    expect(await reader.run(decrypt)).toBe('password: new\n');
  },
);

// The manual's commands run age.
test.skipIf(!hasAge)(
  'an encrypted backup needs no temporary file, can be restored, and fails with skerry (skipped without age)',
  async () => {
    const reader = await Reader.start();
    const [script] = blocksOf('Encryption at rest', 'sh', 'docs/security.md');
    await reader.run('skerry kv set app/password hunter2');
    expect(await reader.run(`mkdir ../backup; cd ../backup; export TMPDIR=$PWD/missing\n${script}`)).toContain('whole');
    expect(await reader.run('grep -rl app/password ../backup || true')).toBe('');

    await reader.run('skerry kv del app/password');
    await reader.run('cd ../backup; age -d -i backup-key.txt monday.jsonl.age | skerry backup restore - --mode merge');
    expect(await reader.run('skerry kv get app/password')).toBe('hunter2\n');

    const untilSaved = script?.replace(/^age -d.*/m, '');
    const refused = reader.run(`mkdir ../failed; cd ../failed; export SKERRY_CLUSTER=another\n${untilSaved}`);
    await expect(refused).rejects.toThrow('WRONG_CLUSTER');
  },
);
