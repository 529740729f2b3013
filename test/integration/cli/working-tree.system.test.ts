import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Client } from '@skerry/client';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { GitCheckout } from '../../../packages/delivery/delivery/src/testing/git-checkouts.ts';
import { writeTree } from '../../../packages/delivery/delivery/src/testing/repositories.ts';
import { HttpRegion } from '../../../packages/apps/server/src/testing/http-region.ts';
import { bootstrapToken } from '../../../packages/apps/server/src/testing/secure-region.ts';
import type { CommandResult } from '../../support/harness/cli.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { createIdentity, hasSops, sopsEncrypt } from '../../support/encryption.ts';

/* What `plan` and `apply` print and store if the working tree is not the commit, or a secret is not encrypted. */

let region: HttpRegion;
let db: Client;

beforeAll(async () => {
  region = await HttpRegion.start(['a'], { partitions: 1 });
  await region.untilFinalized();
  db = await connect({ endpoints: [region.secure.server.clientUrl], accessToken: bootstrapToken });
});
afterAll(async () => {
  await db.close();
  await region.stop();
});

function cli(...words: string[]): Promise<CommandResult> {
  return skerry(region.secure.server.clientUrl, words, { env: { SKERRY_ACCESS_TOKEN: bootstrapToken } });
}

const manifestOf = (prefix: string): string => `prune: true\ntargets: [{ prefix: ${prefix}, from: [config/] }]`;

const modes: [string, (checkout: GitCheckout, prefix: string) => string[]][] = [
  ['manifest', ({ root }) => ['--file', join(root, 'skerry.yaml')]],
  ['prefix', ({ root }, prefix) => [join(root, 'config'), '--prefix', prefix, '--prune']],
];

/** Plans in each format, and expects this exit code and text, but never the password. */
async function expectPlans(flags: readonly string[], code: number, text: string): Promise<void> {
  for (const format of ['table', 'markdown', 'json']) {
    const result = await cli('plan', ...flags, '--show-secrets', '-o', format);
    expect(result).toMatchObject({ code, out: expect.stringContaining(text) });
    expect(result.out + result.err).not.toContain('hunter2');
  }
}

describe.each(modes)('with a %s,', (mode, flagsOf) => {
  test('an absent or outdated submodule changes no key', async () => {
    const prefix = `submodule-${mode}/`;
    const shared = GitCheckout.create({ log: 'old' });
    const origin = GitCheckout.create(
      { 'skerry.yaml': manifestOf(prefix), 'config/app': '1' },
      { 'config/common': shared },
    );
    const stale = origin.clone('--recurse-submodules');
    shared.commit({ log: 'new' });
    origin.git('submodule update --remote').commit();
    expect((await cli('apply', ...flagsOf(origin, prefix))).code).toBe(0);
    for (const clone of [origin.clone(), stale.git('pull')]) {
      await expectPlans(flagsOf(clone, prefix), 2, 'git submodule update --init --recursive');
      const { code, out } = await cli('apply', ...flagsOf(clone, prefix), '--skip-schema', '-o', 'json');
      expect([code, JSON.parse(out).reason, out]).toEqual([
        2,
        'invalid',
        expect.stringMatching(/"reason": ?"submodule"/),
      ]);
      expect((await db.get(`${prefix}common/log`)).value).toBe('new');
    }
  });

  test('an ignored private key is stored only with --generated, and no plan shows an ignored file', async () => {
    const prefix = `ignored-${mode}/`;
    const checkout = GitCheckout.create({ 'skerry.yaml': manifestOf(prefix), 'config/app': '1', '.gitignore': 'x.*' });
    checkout.write({ 'config/x.key': 'AGE-SECRET-KEY-1hunter2', 'config/x.json': '"hunter2"' });
    const flags = flagsOf(checkout, prefix);
    await expectPlans(flags, 2, '--generated');
    expect([(await cli('apply', ...flags)).code, (await db.list(prefix)).entries]).toEqual([2, []]);
    await expectPlans([...flags, '--generated', '*.key'], 0, 'git ignores');
    expect((await cli('apply', ...flags, '--generated', '*.key')).code).toBe(0);
    expect((await db.get(`${prefix}x.json`)).value).toBe('"hunter2"');
    rmSync(join(checkout.root, 'config/x.key'));
    await expectPlans(flags, 0, 'delete');
    await cli('schema', 'set', `ignored-${mode}`, '--keys', `${prefix}x.json`, '--format', 'json');
    checkout.write({ 'config/x.json': '{"a": hunter2}' });
    await expectPlans(flags, 2, 'x.json');
  });
});

// Skipped where age or sops is not installed.
describe.skipIf(!hasSops)('a SOPS file with its own rule (skipped without age and sops)', () => {
  let files: Record<'good' | 'typed' | 'unmatched', string>;
  beforeAll(() => {
    const to = [createIdentity(writeTree({}))];
    const encrypt = (text: string): string =>
      sopsEncrypt('a.yaml', text, { to, flags: ['--encrypted-regex', '^(data|stringData)$'] }).toString();
    const good = encrypt('kind: Secret\nstringData:\n  user: shop\n');
    const typed = good.replace('stringData:\n', '$&    password: hunter2\n');
    files = { good, typed, unmatched: encrypt('password: hunter2\n') };
  });

  test.each(modes)(
    'with a %s is refused if it has a plain value, unless it is already stored',
    async (mode, flagsOf) => {
      const prefix = `sops-${mode}/`;
      const checkout = new GitCheckout(
        writeTree({ 'skerry.yaml': manifestOf(prefix), 'config/db.sops.yaml': files.unmatched }),
      );
      const flags = flagsOf(checkout, prefix);
      await expectPlans(flags, 2, 'has only plain values');
      checkout.write({ 'config/db.sops.yaml': files.good, 'config/secrets.enc.yaml': files.good });
      await expectPlans(flags, 0, 'rename it to secrets.sops.yaml');
      checkout.write({ 'config/db.sops.yaml': files.typed, 'config/secrets.enc.yaml': files.typed });
      await expectPlans(flags, 2, 'line 3: the file is not encrypted with SOPS');
      expect([(await cli('apply', ...flags, '--skip-schema')).code, (await db.list(prefix)).entries]).toEqual([2, []]);
      for (const name of ['db.sops.yaml', 'secrets.enc.yaml']) await db.set(prefix + name, files.typed);
      await expectPlans(flags, 0, 'It is already stored');
      expect((await cli('apply', ...flagsOf(checkout.write({ 'config/app': '1' }), prefix))).code).toBe(0);
      await expectPlans(flagsOf(checkout.write({ 'config/secrets.enc.yaml': files.good }), prefix), 0, 'update');
    },
  );

  test('is refused offline, and by a node with a schema, if it has a plain value', async () => {
    const root = writeTree({ 'skerry.yaml': manifestOf('offline/'), 'config/db.sops.yaml': files.typed });
    await expectPlans(['--offline', '--file', join(root, 'skerry.yaml')], 2, 'config/db.sops.yaml, line 3');
    await cli('schema', 'set', 'sops-files', '--keys', 'node/*', '--format', 'sops');
    for (const file of [files.typed, files.unmatched])
      await expect(db.set('node/db.sops.yaml', file)).rejects.toMatchObject({ code: 'SCHEMA_VIOLATION' });
    expect((await db.set('node/db.sops.yaml', files.good)).valid).toBe(true);
  });
});
