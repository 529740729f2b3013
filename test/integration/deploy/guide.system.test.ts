// Runs the commands of docs/deploy.md. The nodes are real, and `operator.ts` stands in for SSH and systemd.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { killedAtEnd } from '../../support/harness/cleanup.ts';
import { startNodeProgram } from '../../support/harness/node.ts';
import type { Program } from '../../support/harness/program.ts';
import { freeBasePort } from '../../support/ports.ts';
import { blocksOf } from '../containers/manual.ts';
import { Operator } from './operator.ts';

const host = '127.0.0.1';
const commandsOf = (heading: string): string[] => blocksOf('deploy.md', heading, 'sh');

/** Moves the manual's nodes to loopback. To save time, only the first region keeps all three. */
function onLoopback(commands: string, basePort: number): string {
  return commands
    .replaceAll(/,10\.0\.[23]\.[23]/g, '')
    .replaceAll(
      /10\.0\.(\d)\.(\d)(?::7110)?/g,
      (_, region: string, node: string) => `${host}:${basePort + 100 * Number(region) + 10 * Number(node)}`,
    );
}

/** Starts each service that `install.sh` has started, with the command and the directory of its unit. */
function startServices(operator: Operator): Program[] {
  const units = operator.callsOn(host, 'systemctl').flatMap((call) => /^start (.*)/.exec(call)?.[1] ?? []);
  return units.map((name) => {
    const unit = readFileSync(operator.pathOn(host, `/etc/systemd/system/${name}`), 'utf8');
    const [, flags = ''] = /^ExecStart=\S+ skerry server (.*)$/m.exec(unit) ?? [];
    const [, directory = ''] = /^WorkingDirectory=(.*)$/m.exec(unit) ?? [];
    const words = flags.split(' ').map((word) => (word.startsWith('/') ? operator.pathOn(host, word) : word));
    return killedAtEnd(startNodeProgram(words, { cwd: operator.pathOn(host, directory) }));
  });
}

/** Returns a function that types commands into one shell, and resolves to their standard output. */
function typeInto(shell: Program, basePort: number): (commands: string) => Promise<string> {
  const prompt = '<ready>\n';
  return async (commands) => {
    const start = shell.stdout.length;
    shell.child.stdin?.write(`${onLoopback(commands, basePort)}\nprintf '${prompt}'\n`);
    await shell.until('the next prompt', () => shell.stdout.slice(start).endsWith(prompt));
    return shell.stdout.slice(start, -prompt.length);
  };
}

test('the guide needs at most eight commands from the archive to the first replicated write', () => {
  const commands = [...commandsOf('Install without Node.js'), ...commandsOf('Deploy three regions')].join('');
  expect(
    commands
      .replaceAll('\\\n', '')
      .trim()
      .split(/\n|;|&&/).length,
  ).toBeLessThanOrEqual(8);
});

test('the commands of the guide lead to three secured regions and a protected service', async () => {
  const operator = new Operator();
  const type = typeInto(operator.shell(), await freeBasePort());
  const refusalOf = (command: string): Promise<string> => type(`${command} 2>&1 || true`);
  const [init = '', deploy = '', wait = '', check = ''] = commandsOf('Deploy three regions');

  await type(`${init}${deploy}rm -r shop/ca`);
  const nodes = startServices(operator);
  expect(nodes).toHaveLength(5);
  // The shell only sees that a node is missing. Its log has the reason.
  const waited = await type(wait).catch((error: Error) =>
    [error.message, ...nodes.map((node) => node.describe())].join('\n'),
  );
  expect(waited, waited).toBe('done\n');
  expect(await type(check)).toMatch(/regions north,south,west\nhello\n$/);
  const inWest = '--endpoint wss://10.0.3.1:7110 --tls-ca shop/ca.pem';
  expect(await refusalOf(`env -u SKERRY_CONFIG skerry kv get greeting ${inWest}`)).toContain('UNAUTHENTICATED');

  await type(commandsOf('Replace the first token').join(''));
  for (const node of nodes) node.signal('SIGHUP');
  await Promise.all(nodes.map((node) => node.prints('settings reloaded')));
  expect(await refusalOf('env -u SKERRY_ACCESS_TOKEN_FILE skerry kv get greeting')).toContain('UNAUTHENTICATED');

  const [roles = '', protect = '', fetch = ''] = commandsOf('Protect a service');
  // An instance has no profile.
  await type(`${roles}${protect}unset SKERRY_CONFIG\n${fetch}`);
  expect(readFileSync(join(operator.directory, 'config', 'app.yaml'), 'utf8')).toBe('timeoutMs: 500');
  const write = `SKERRY_ACCESS_TOKEN_FILE=shop/ci.token skerry kv set prod/shop/app.yaml x ${inWest}`;
  expect(await refusalOf(write)).toMatch(/^PROTECTED/);

  // The profile still works after its directory has moved and its first region is lost.
  await type('mv shop moved; export SKERRY_CONFIG=moved/operator.json SKERRY_ACCESS_TOKEN_FILE=moved/ops.token');
  for (const node of nodes.slice(0, 3)) node.signal('SIGKILL');
  const status = await type('skerry status 2>&1');
  expect(status).toMatch(/^Warning: north is unreachable, so this response comes from (south|west)/);
  expect(status).toMatch(/^Could not ask north, .*north-1: .*ECONNREFUSED/m);
  expect(await refusalOf('skerry backup save --local saved.jsonl')).toContain('nothing was saved');
});
