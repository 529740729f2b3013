import { chmodSync, copyFileSync, mkdirSync, readdirSync, readFileSync, realpathSync, symlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import { rolloutKeys } from '@skerry/delivery-records';
import { expect, test } from 'vitest';
import { identityOf } from '@skerry/processes';
import { contentOrNull, systemDisk } from '../../../packages/delivery/agent/src/disk.ts';
import { RecordFile } from '../../../packages/delivery/agent/src/stored-record.ts';
import { cleanedUp } from '../../support/harness/cleanup.ts';
import { checkoutRoot } from '../../support/harness/cli.ts';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import type { Program } from '../../support/harness/program.ts';
import { Region } from '../../support/harness/region.ts';
import { createIdentity, hasSops, sopsEncrypt, sopsSet } from '../../support/encryption.ts';
import { freePorts } from '../../support/ports.ts';
import { hasPython, isSettled, RestartingServer, type ServerRecord } from './restarting-server.ts';

/** Every value contains this word, so that a search finds any that has leaked. */
const marker = 'zq7';
const plainLines = [
  '\uFEFFFIRST=zq7 after a byte-order mark',
  '# a comment',
  'export SPACES=zq7  two  spaces',
  'HASH=zq7 # no comment',
  'DOLLAR=zq7 $HOME $(touch ran) `touch ran`',
  'DOUBLE="zq7 \'in\' quotes\\nand a newline"',
  'SINGLE=\'zq7 "in" quotes\\n\'',
  'TEXT=zq7 café 日本語 🙂',
  'dotted.name=zq7',
  'PASSWORD=zq7 replaced by the later file',
];
const secretText = 'PASSWORD=zq7 p#ss $word "é" it\'s\nKEY=zq7 one\\ntwo\n';
/** It has both newlines and the two characters `\n`, which `sops` writes alike. */
const credential = JSON.stringify({ key: 'zq7 one\ntwo' }, null, 2);
const delivered = {
  FIRST: 'zq7 after a byte-order mark',
  SPACES: 'zq7  two  spaces',
  HASH: 'zq7 # no comment',
  DOLLAR: 'zq7 $HOME $(touch ran) `touch ran`',
  DOUBLE: "zq7 'in' quotes\nand a newline",
  SINGLE: 'zq7 "in" quotes\\n',
  TEXT: 'zq7 café 日本語 🙂',
  'dotted.name': 'zq7',
  PASSWORD: 'zq7 p#ss $word "é" it\'s',
  KEY: 'zq7 one\ntwo',
};
const plainWith = (...lines: string[]): string => [...plainLines, ...lines, ''].join('\r\n');

/** Lays out the archive's launcher, with links to this build. */
function installLauncher(prefix: string): string {
  const files = join(prefix, 'lib/skerry');
  for (const directory of [join(prefix, 'bin'), join(files, 'runtime')]) mkdirSync(directory, { recursive: true });
  copyFileSync(join(checkoutRoot, 'infra/pack/skerry.sh'), join(prefix, 'bin/skerry'));
  chmodSync(join(prefix, 'bin/skerry'), 0o755);
  symlinkSync(process.execPath, join(files, 'runtime/node'));
  symlinkSync(join(checkoutRoot, 'dist'), join(files, 'dist'));
  return join(prefix, 'bin/skerry');
}

/** Whether the version that `dir` shows is the last good one on disk. */
function isRecorded(dir: string): boolean {
  const file = new RecordFile(join(dir, '..skerry'), systemDisk);
  file.load();
  return file.record?.version === basename(realpathSync(join(dir, '..data')));
}

/** The arguments of all processes. */
function commandLines(): string {
  const read = (pid: string): string => contentOrNull(`/proc/${pid}/cmdline`)?.toString() ?? '';
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(read)
    .join('\n');
}

// The test is skipped without Linux, Python or sops.
test.skipIf(process.platform !== 'linux' || !hasPython || !hasSops)(
  'an agent starts its command with the exact environment, restarts it once for a change, and exits with it',
  { timeout: 300_000 },
  async () => {
    const region = cleanedUp(await Region.start({ nodes: 1, launcher: inThisProcess }));
    const db = await region.client();
    const [port = 0, deadPort = 0, metricsPort = 0] = await freePorts(3);
    const server = new RestartingServer('web', port);
    const identity = createIdentity(server.root);
    const encrypted = (text: string): Buffer => sopsEncrypt('db.sops.env', text, { to: [identity] });
    const script = installLauncher(join(server.root, 'archive'));
    const inherited = { 'app.mode': 'a b\nç', LC_ALL: 'C.UTF-8', SKERRY_ENDPOINTS: region.nodes[0]?.clientUrl ?? '' };
    const env = { ...inherited, SOPS_AGE_KEY_FILE: identity.file };
    const usual = [
      ...'--prefix shop/ --sops --env-from app.env --env-from db.env --min-healthy 100ms'.split(' '),
      ...'--health-interval 100ms --health-timeout 5m --timeout 5m --start-timeout 5m --command-timeout 5m'.split(' '),
    ];
    const start = (...flags: string[]): Program => server.startAgent([...usual, ...flags], { script, env });
    const started = async (agent: Program, count: number): Promise<ServerRecord> => {
      const record = await agent.until(`start ${count}`, () => server.records('up')[count - 1]);
      // The log can arrive later than the files, and would then still show the previous version as healthy.
      await agent.prints(`started the command as process ${record.pid}\n`);
      await agent.until('a started version', () => isSettled(agent) && isRecorded(join(server.root, 'files')));
      return record;
    };

    const empty = await start().ended;
    expect(empty).toMatchObject({ code: 2, stderr: expect.stringContaining('there are no keys under shop/') });

    await db.set('shop/app.env', plainWith('DESCENDANT=1'));
    await db.set('shop/db.sops.env', encrypted(secretText));
    const agent = start(
      '--check',
      'env >> shell-environment',
      '--stop-timeout',
      '200ms',
      '--metrics-port',
      `${metricsPort}`,
    );
    const first = await started(agent, 1);
    expect(first.env).toEqual({
      ...inherited,
      ...delivered,
      DESCENDANT: '1',
      PATH: process.env['PATH'],
      HOME: server.root,
      PWD: realpathSync(server.root),
      CHECKPOINT_DISABLE: '1',
      SKERRY_DIR: join(realpathSync(server.root), 'files'),
      SKERRY_COMMAND_ID: expect.any(String),
    });
    expect(commandLines()).not.toContain(`${marker} `);
    for (const signal of ['SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const) {
      agent.signal(signal);
      await agent.until(signal, () => server.records('signal').some((one) => one.signal === signal));
    }

    // A new ciphertext of the same secrets is no change, and two new secrets are one change.
    const descendant = await agent.until('the descendant', () => server.records('descendant')[0]);
    await db.set('shop/db.sops.env', encrypted(secretText));
    await agent.until(
      'the new ciphertext',
      () => new Set(agent.stderr.match(/version \w+(?= \(.*: healthy$)/gm)).size > 1,
    );
    const rotated = sopsSet('db.env', encrypted('PASSWORD=zq7 new\n'), { values: { KEY: credential }, identity });
    await db.txn({
      then: [
        { set: 'shop/app.env', value: plainWith() },
        { set: 'shop/db.sops.env', value: rotated },
      ],
    });
    expect((await started(agent, 2)).env).toMatchObject({ PASSWORD: 'zq7 new', KEY: credential });
    expect(agent.stderr).toContain('warning: "db.env", line 1 after decryption: other tools start a comment');
    expect(identityOf(descendant.pid)).toBeNull();
    expect(server.records('begin')).toHaveLength(2);
    expect(agent.stderr).toContain('took a slot to restart');
    const metrics = await (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text();
    expect(metrics).toContain('skerry_agent_command_restarts_total 1\n');
    expect(metrics).toContain('skerry_agent_waiting{reason="slot"} 0\n');

    // The next agent ends the surviving command, and does not begin with the version on its disk.
    agent.signal('SIGKILL');
    await agent.until('the kill', () => agent.child.signalCode !== null);
    await db.set('shop/app.env', plainWith('MODE=new'));
    const next = start('--stop-signal', 'INT', '--stop-timeout', '5m');
    const third = await started(next, 3);
    expect(server.records('down').at(-1)).toMatchObject({ pid: server.records('up')[1]?.pid, signal: 'SIGINT' });
    expect([third.env['MODE'], server.records('begin').length]).toEqual(['new', 3]);

    // The exit of a version that has started ends the agent too.
    await fetch(`${server.url}/exit`).then((response) => response.text());
    expect(await next.ended).toMatchObject({ code: 7, stdout: 'serving\n' });
    expect((await db.list(rolloutKeys('shop/').stopped(''))).entries).toEqual([]);

    // A version that has not started is not saved, so a start without Skerry uses the last good one.
    await db.set('shop/app.env', plainWith('CRASH=1'));
    const returning = start();
    expect((await returning.until('the return', () => server.records('up')[3])).env['MODE']).toBe('new');
    expect(server.records('begin')[3]?.env['CRASH']).toBe('1');
    returning.signal('SIGTERM');
    expect((await returning.ended).code).toBe(0);
    const count = server.records('begin').length;
    const offline = start('--endpoint', `ws://127.0.0.1:${deadPort}`, '--timeout', '100ms');
    expect((await offline.until('the start', () => server.records('begin')[count])).env).toMatchObject({
      MODE: 'new',
      PASSWORD: 'zq7 new',
      KEY: credential,
    });

    const logs = [agent, next, returning, offline].map(({ output }) => output);
    expect([...logs, readFileSync(join(server.root, 'shell-environment'), 'utf8')].join()).not.toContain(`${marker} `);
    expect(readdirSync(server.root)).not.toContain('ran');
  },
);
