import { copyFileSync, existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@skerry/client';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Skerry } from '../../compat/lib/skerry.ts';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startAgent } from '../../support/harness/cli.ts';
import type { Program } from '../../support/harness/program.ts';
import { ageEncrypt, createIdentity, hasSops, sopsEncrypt } from '../../support/encryption.ts';
import { endProcessesIn } from '../../support/leftover-processes.ts';
import { freePorts } from '../../support/ports.ts';

const deadEndpoint = async (): Promise<string> => `ws://127.0.0.1:${(await freePorts(1))[0]}`;

function agentIn(root: string, flags: readonly string[], env: Readonly<Record<string, string>>): Program {
  const onKill = (): void => void endProcessesIn(root);
  return killedAtEnd(startAgent(['--prefix', 'shop/', '--dir', 'files', ...flags], { cwd: root, env, onKill }));
}

test('an agent with --sops does not start without that program', async () => {
  const root = temporaryDirectory();
  const { code, stderr } = await agentIn(root, ['--sops'], { PATH: root, SKERRY_ENDPOINTS: await deadEndpoint() })
    .ended;
  expect([code, readdirSync(root)]).toEqual([1, []]);
  expect(stderr).toContain('--sops needs the program sops, which is not on the PATH');
});

describe.skipIf(!hasSops)('an agent that decrypts (skipped without age and sops)', () => {
  let skerry: Skerry;
  let db: Client;

  beforeAll(async () => {
    skerry = await Skerry.start({ sizes: [1], protocols: [] });
    db = await skerry.region().client();
  }, 120_000);

  afterAll(() => skerry.stop());

  test('rereads its private key after a failure, and restarts from its files while Skerry is down and the key is missing', async () => {
    const root = temporaryDirectory();
    const read = (path: string): string | null =>
      existsSync(join(root, path)) ? readFileSync(join(root, path), 'utf8') : null;
    const [own, next] = [createIdentity(root, 'own'), createIdentity(root, 'next')];
    const flags = ['--age-identity', 'own.key', '--sops', '--reload', 'cat files/token files/db.env | tee -a loaded'];
    await db.set('shop/token.age', ageEncrypt('first\n', [own]));
    await db.set('shop/db.sops.env', sopsEncrypt('db.sops.env', 'PASSWORD=one\n', { to: [own] }));
    const env = { SKERRY_ENDPOINTS: skerry.cluster.nodes[0]?.clientUrl ?? '' };
    const agent = agentIn(root, flags, env);
    await agent.prints(': healthy');
    expect(read('loaded')).toBe('first\nPASSWORD=one\n');

    await db.set('shop/token.age', ageEncrypt('second\n', [next]));
    await agent.prints('unhealthy: cannot decrypt "token.age": it is not encrypted to this identity');
    expect(read('files/token')).toBe('first\n');
    copyFileSync(next.file, own.file);
    await agent.until('the retry', () => agent.stdout.split(': healthy').length > 2);
    agent.signal('SIGTERM');
    expect(await agent.ended).toMatchObject({ code: 0, stderr: '' });
    expect(read('loaded')).toBe('first\nPASSWORD=one\nsecond\nPASSWORD=one\n');

    await db.set('shop/main', 'changed');
    const checked = await agentIn(root, [...flags, '--once', '--check', 'cat files/token; exit 1'], env).ended;
    expect(checked.stdout).toContain('--log-command-output logs it');
    expect(checked.stdout + checked.stderr).not.toContain('second');

    const offline = agentIn(root, [...flags, '--age-identity', 'missing.key'], {
      SKERRY_ENDPOINTS: await deadEndpoint(),
    });
    await offline.prints(': healthy');
    expect(offline.stdout).toContain('missing.key cannot be read');
    expect(offline.stdout).not.toContain('reloaded');
    expect([read('files/token'), read('files/db.env')]).toEqual(['second\n', 'PASSWORD=one\n']);
  });

  test('starts its command from --cache after a reboot while Skerry is down, and keeps no plaintext on the disk', async () => {
    const root = temporaryDirectory();
    const own = createIdentity(root, 'own');
    await db.set('orders/app.env', 'TIMEOUT_MS=500\n');
    await db.set('orders/db.sops.env', sopsEncrypt('db.sops.env', 'PASSWORD=hunter2\n', { to: [own] }));
    const flags = '--prefix orders/ --cache disk --age-identity own.key --sops'.split(' ');
    const env = { SKERRY_ENDPOINTS: skerry.cluster.nodes[0]?.clientUrl ?? '' };
    expect(await agentIn(root, [...flags, '--once', '--timeout', '5m'], env).ended).toMatchObject({ code: 0 });

    const command = ['--', 'sh', '-c', 'echo "started with $TIMEOUT_MS $PASSWORD"; exec sleep 600'];
    const afterReboot = '--dir empty --env-from app.env --env-from db.env --timeout 100ms'.split(' ');
    const offline = agentIn(root, [...flags, ...afterReboot, ...command], { SKERRY_ENDPOINTS: await deadEndpoint() });
    await offline.prints('started with 500 hunter2');
    await offline.prints("old at the agent's start), because ");
    offline.signal('SIGTERM');
    const { stdout, stderr } = await offline.ended;
    expect(stdout).toBe('started with 500 hunter2\n');
    expect(stderr).not.toMatch(/hunter2|layout link/);
    expect(readdirSync(join(root, 'disk'))).toEqual(['stored-version']);
    expect(readFileSync(join(root, 'disk/stored-version'), 'latin1')).not.toContain('hunter2');
  });
});
