import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { outputOf, Program } from '../../support/harness/program.ts';
import { freeBasePort } from '../../support/ports.ts';
import { repository } from './project.ts';

const run = (...command: string[]): Promise<string> =>
  outputOf(killedAtEnd(new Program(command, { isAttached: true })));

/** Makes the archive, and unpacks it as the manual does. */
async function unpackInto(prefix: string): Promise<void> {
  const flags = ['--only', 'archive', '--allow-unsupported-node'];
  const output = await run(process.execPath, join(repository, 'infra', 'run.mjs'), 'pack', ...flags);
  const archive = join(repository, 'dist', 'archive', output.trim().split('\n').at(-1) ?? '');
  mkdirSync(prefix);
  await run('tar', '-xzf', archive, '-C', prefix, '--strip-components=1');
}

test('the archive runs a node and an agent with no Node.js on the path', { timeout: 300_000 }, async () => {
  const directory = temporaryDirectory();
  const prefix = join(directory, 'my programs');
  await unpackInto(prefix);
  expect(readdirSync(join(prefix, 'bin'))).toEqual(['skerry']);
  expect(readFileSync(join(prefix, 'lib/skerry/runtime/LICENSE'), 'utf8')).toContain('Copyright Node.js contributors');
  expect(readdirSync(join(prefix, 'share/skerry'), { recursive: true })).toEqual(
    expect.arrayContaining([
      'systemd/skerry.service',
      'systemd/skerry-agent.service',
      'systemd/skerry-fetch.service',
      'monitoring/alerts.yaml',
      'monitoring/dashboard.json',
      'nats/permissions.conf',
    ]),
  );

  // The path has only a shell, and a relative link to the command.
  const path = join(directory, 'path');
  mkdirSync(path);
  symlinkSync('/bin/sh', join(path, 'sh'));
  symlinkSync('../my programs/bin/skerry', join(path, 'skerry'));
  const start = (...args: string[]): Program =>
    killedAtEnd(new Program(['skerry', ...args], { cwd: directory, env: { PATH: path } }));
  const skerry = (...args: string[]): Promise<string> => outputOf(start(...args));

  await skerry('cluster', 'init', 'cluster', '--region', 'north=10.0.1.1');
  expect(readFileSync(join(directory, 'cluster/nodes/north-1/skerry.service'), 'utf8')).toBe(
    readFileSync(join(prefix, 'share/skerry/systemd/skerry.service'), 'utf8'),
  );

  const basePort = await freeBasePort();
  const dev = start('dev', '--regions', '1', '--nodes', '1', '--base-port', String(basePort));
  await dev.prints('Ready');
  // A worker process of the node loads the document.
  await skerry('doc', 'set', 'note', '{"title": "Shopping list"}');
  const served = await fetch(`http://127.0.0.1:${basePort + 110}/v1/doc/note?raw`);
  expect(await served.text()).toBe('{"title":"Shopping list"}');
  expect(await skerry('lock', 'l', '--', 'sh', '-c', 'command -v node || echo "$PATH"')).toBe(`${path}\n`);

  await skerry('kv', 'set', 'shop/mode', 'slow');
  const agent = start('agent', '--prefix', 'shop/', '--dir', 'shop', '--reload', 'skerry kv get shop/mode > reloaded');
  const reloaded = join(directory, 'reloaded');
  const hasReloaded = (mode: string): boolean => existsSync(reloaded) && readFileSync(reloaded, 'utf8') === `${mode}\n`;
  // The command reads the key, so the first version's reload must end before the key changes.
  await agent.until('the reload of the first version', () => hasReloaded('slow'));
  await skerry('kv', 'set', 'shop/mode', 'fast');
  await agent.until('the reload', () => hasReloaded('fast'));
  expect(readFileSync(join(directory, 'shop', 'mode'), 'utf8')).toBe('fast');

  // A launcher that stayed in between would die of the signal, instead of exiting with 0.
  for (const program of [agent, dev]) {
    program.signal('SIGTERM');
    await program.until('the exit', () => program.child.exitCode !== null || program.child.signalCode !== null);
    expect(program.child.exitCode).toBe(0);
  }
});
