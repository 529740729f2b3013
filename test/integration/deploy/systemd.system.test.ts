import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startNodeProgram } from '../../support/harness/node.ts';
import { outputOf, Program } from '../../support/harness/program.ts';
import { singleNode } from '../../support/harness/settings.ts';
import { blocksOf } from '../containers/manual.ts';
import { containerfile } from './image.ts';

// Tests cannot start systemd, so these apply the unit's settings themselves.
const unit = readFileSync(new URL('../../../infra/systemd/skerry.service', import.meta.url), 'utf8');
const isLinux = process.platform === 'linux';
const hasCompiler = isLinux && spawnSync('cc', ['--version']).status === 0;

function setting(section: 'Unit' | 'Service', name: string): string {
  const text = unit.split(/^\[/m).find((part) => part.startsWith(`${section}]`)) ?? '';
  return new RegExp(`^${name}=(.*)$`, 'm').exec(text)?.[1] ?? '';
}

/** Splits a command line and replaces its variables, as systemd does. */
function commandOf(line: string, mainPid: number): string[] {
  const words = Array.from(line.matchAll(/'([^']*)'|\S+/g), ([word, quoted]) => quoted ?? word);
  return words.map((word) =>
    word.replace(/\$\$|^\$MAINPID$|\$\{MAINPID\}/g, (found) => (found === '$$' ? '$' : String(mainPid))),
  );
}

// The seccomp filter is a C program.
test.skipIf(!hasCompiler)(
  "a node listens on 0.0.0.0 with only the unit's address families (skipped without Linux and cc)",
  async () => {
    const directory = temporaryDirectory();
    const restrict = join(directory, 'restrict');
    const families = setting('Service', 'RestrictAddressFamilies').replaceAll(' ', ',');
    execFileSync('cc', [`-DALLOWED=${families}`, '-o', restrict, join(import.meta.dirname, 'deny-address-families.c')]);
    const env = {
      ...singleNode(directory),
      SKERRY_HOST: '0.0.0.0',
      SKERRY_TLS_PROXY: 'true',
      SKERRY_BOOTSTRAP_TOKEN: crypto.randomUUID(),
      SKERRY_ADVERTISE_CLIENT_URL: 'ws://127.0.0.1:1',
      SKERRY_ADVERTISE_PEER_URL: 'ws://127.0.0.1:2',
      SKERRY_ADVERTISE_ADMIN_URL: 'http://127.0.0.1:3',
    };
    const node = killedAtEnd(startNodeProgram([], { wrapper: [restrict], env }));
    await node.prints('node started');
    node.signal('SIGTERM');
    await outputOf(node);
  },
);

test.skipIf(!isLinux)('a node survives a reload before any of its code has run (skipped without Linux)', async () => {
  // The shell stands in for the time that Node.js needs to start.
  const wrapper = ['sh', '-c', 'sleep 0.3; exec "$@"', 'sh'];
  const node = killedAtEnd(startNodeProgram([], { wrapper, env: singleNode(temporaryDirectory()) }));
  await outputOf(killedAtEnd(new Program(commandOf(setting('Service', 'ExecReload'), node.child.pid as number))));
  await node.prints('settings reloaded');
});

test.skipIf(!isLinux)('a reload fails if the node exits during its start (skipped without Linux)', async () => {
  const node = new Program(['sleep', '0.3']);
  const reload = killedAtEnd(new Program(commandOf(setting('Service', 'ExecReload'), node.child.pid as number)));
  expect([(await node.ended).code, (await reload.ended).code]).toEqual([0, 1]);
});

test('the unit sends SIGTERM only to the node, and restarts it however often it fails', () => {
  expect([setting('Service', 'KillMode'), setting('Unit', 'StartLimitIntervalSec')]).toEqual(['mixed', '0']);
});

test("the unit lets a node save its code cache, and gives it the image's settings for the allocator", () => {
  const variables = Array.from(unit.matchAll(/^Environment=(.*)$/gm), ([, assignments]) => assignments);
  expect(setting('Service', 'CacheDirectory')).toBe('skerry');
  expect(variables).toEqual(['XDG_CACHE_HOME=/var/cache', /^ENV (MALLOC_.*)$/m.exec(containerfile)?.[1]]);
});

test("the agent's units in the archive are those that the manual shows", () => {
  const shipped = ['skerry-agent', 'skerry-fetch'].map((name) =>
    readFileSync(new URL(`../../../infra/systemd/${name}.service`, import.meta.url), 'utf8').replace(/^#.*\n/, ''),
  );
  expect(shipped).toEqual(blocksOf('agent.md', 'Run under systemd', 'ini'));
});
