import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { ageEncrypt, createIdentity, hasSops, sopsEncrypt, type Identity } from '../../support/encryption.ts';
import { runningFiles, Site, type Instance } from './site.ts';

const old = { 'db.yaml': 'user: shop\npassword: first\n', 'tls.key': 'first key\n', 'app.txt': 'first\n' };
const rotated = 'user: shop\npassword: second\n';

const reloadsOf = ({ root }: Instance): string => readFileSync(join(root, 'reloads'), 'utf8');

// The tests share two agents, and each reverts its commit.
describe.skipIf(!hasSops)('a rollout aborts at its first instance (skipped without age and sops)', () => {
  let site: Site;
  let identity: Identity;
  let stranger: Identity;
  /** A Vault that never responds. */
  const vault = createServer();
  const vaultAddress = (): string => `http://127.0.0.1:${(vault.address() as AddressInfo).port}`;

  const database = (plaintext: string, to: Identity): string =>
    sopsEncrypt('db.sops.yaml', plaintext, { to: [to] }).toString();

  beforeAll(async () => {
    site = await Site.start({ sizes: [1] });
    [identity, stranger] = [createIdentity(site.root), createIdentity(site.root, 'stranger')];
    await site.commit('add the secrets', {
      'shop/db.sops.yaml': database(old['db.yaml'], identity),
      'shop/tls.key.age': ageEncrypt(old['tls.key'], [identity]),
      'shop/app.txt': old['app.txt'],
    });
    await site.run('apply');
    const flags = ['--prefix', 'shop/', '--age-identity', identity.file, '--sops', '--command-timeout', '3s'];
    const reload = ['--reload', 'echo reloaded >> reloads'];
    await once(vault.listen(0, '127.0.0.1'), 'listening');
    const env = { VAULT_ADDR: vaultAddress(), VAULT_TOKEN: 'dummy' };
    await Promise.all(['web-1', 'web-2'].map((name) => site.addInstance(name, [...flags, ...reload], 0, env)));
  });

  afterAll(() => {
    vault.close().closeAllConnections();
    return site.stop();
  });

  /** Applies the file together with a change of a plain file, and returns the reason that names the first instance. */
  async function reasonFor(name: string, content: string | Uint8Array, line = 'apply'): Promise<string> {
    const { instances, checkout } = site;
    const logLengths = instances.map(({ agent }) => agent.stdout.length);
    await site.commit('rotate', { [`shop/${name}`]: content, 'shop/app.txt': 'second\n' });
    onTestFinished(async () => void (await checkout.git('revert', 'HEAD')));

    const output = await site.run(line, 2);
    const involved = instances.filter(({ agent }, index) => agent.stdout.length > (logLengths[index] ?? 0));
    expect(involved, output).toHaveLength(1);
    expect(output).toMatch(/aborted: web-. is back on the previous version, and 1 instance never received the change/);
    expect(instances.map(runningFiles)).toEqual([old, old]);
    expect(instances.map(reloadsOf)).toEqual(['reloaded\n', 'reloaded\n']);
    return new RegExp(`${involved[0]?.name}.*?(cannot decrypt .*)`).exec(output)?.[1] ?? output;
  }

  test('if an age file has the wrong recipient', async () => {
    expect(await reasonFor('tls.key.age', ageEncrypt('second key\n', [stranger]))).toMatch(
      /^cannot decrypt "tls.key.age": it is not encrypted to this identity/,
    );
  });

  test('if a SOPS file has the wrong recipient', async () => {
    expect(await reasonFor('db.sops.yaml', database(rotated, stranger))).toMatch(
      /^cannot decrypt "db.sops.yaml": sops exited with 128/,
    );
  });

  test('if an age file is truncated after a complete chunk', async () => {
    // A chunk has 64 KiB and a tag of 16 bytes, so everything that remains is authentic.
    const truncated = ageEncrypt('k'.repeat(65_536 + 100), [identity]).subarray(0, -(100 + 16));
    expect(await reasonFor('tls.key.age', truncated)).toMatch(/^cannot decrypt "tls.key.age": .*(truncated|damaged)/);
  });

  test('if a SOPS file is truncated, and the apply is told not to check it', async () => {
    const whole = database(rotated, identity);
    const line =
      'apply services/shop --prefix shop/ --generated db.sops.yaml --stages 1,100% --bake 200ms --untested warn';
    expect(await reasonFor('db.sops.yaml', whole.slice(0, whole.indexOf('    mac:')), line)).toMatch(
      /^cannot decrypt "db.sops.yaml": /,
    );
  });

  test('if an encrypted field was removed from a SOPS file', async () => {
    expect(await reasonFor('db.sops.yaml', database(rotated, identity).replace(/^user: .*\n/, ''))).toMatch(
      /^cannot decrypt "db.sops.yaml": sops exited with 51/,
    );
  });

  test('if sops hangs, because its key service never responds', async () => {
    const hangUp = once(vault, 'connection').then(([socket]) => once(socket as NodeJS.EventEmitter, 'close'));
    const key = {
      vault_address: vaultAddress(),
      engine_path: 'transit',
      key_name: 'shop',
      created_at: '2026-01-01T00:00:00Z',
      enc: 'vault:v1:AAAA',
    };
    const file = database(rotated, stranger).replace('\nsops:\n', `$&    hc_vault: [${JSON.stringify(key)}]\n`);
    expect(await reasonFor('db.sops.yaml', file)).toMatch(
      /^cannot decrypt "db.sops.yaml": sops timed out after 3000 ms/,
    );
    // The connection closes only if the agent has killed sops.
    await hangUp;
  });
});
