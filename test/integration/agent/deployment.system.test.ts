import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Client } from '@skerry/client';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { Skerry } from '../../compat/lib/skerry.ts';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startAgent } from '../../support/harness/cli.ts';
import type { Program } from '../../support/harness/program.ts';
import { hasCommand } from '../storage/processes.ts';

const read = (path: string): string => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');
const blockOfManual = (language: string, index = 0): string =>
  [...read('docs/agent.md').matchAll(new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\``, 'gms'))][index]?.[1] ?? '';
const before = (word: string, command: readonly string[]): string[] => command.slice(0, command.indexOf(word));

const containerfile = read('infra/containers/Containerfile');
const init = before('skerry', JSON.parse(/^ENTRYPOINT (.*)$/m.exec(containerfile)?.[1] ?? '[]') as string[]);
const container = ['unshare', '--pid', '--mount-proc', '--kill-child'];
const canRunContainers = hasCommand('tini') && spawnSync('unshare', [...container.slice(1), 'true']).status === 0;

const canMount = spawnSync('unshare', ['--mount', 'true']).status === 0;

let skerry: Skerry;
let db: Client;

beforeAll(async () => {
  skerry = await Skerry.start({ sizes: [1], protocols: [] });
  db = await skerry.region().client();
  await db.set('shop/main', 'A');
});

afterAll(() => skerry.stop());

function agentUnder(wrapper: readonly string[], flags: readonly string[], cwd = temporaryDirectory()): Program {
  const files = ['--prefix', 'shop/', '--dir', 'files', '--layout', 'volume'];
  const env = { SKERRY_ENDPOINTS: skerry.region().nodes[0]?.clientUrl ?? '' };
  return killedAtEnd(startAgent([...files, ...flags], { wrapper, cwd, env }));
}

describe.skipIf(!canRunContainers)('in a PID namespace (skipped without root and tini)', () => {
  /** Each run appends the number of zombies in the namespace, and then times out while it has a child. */
  const health = "cat /proc/[0-9]*/status 2>/dev/null | grep -c '^State:.Z' >> zombies; sleep 60; exit";

  async function zombiesAfterTimeouts(wrapper: readonly string[]): Promise<number> {
    const directory = temporaryDirectory();
    const file = join(directory, 'zombies');
    const flags = ['--health', health, '--health-interval', '50ms', '--health-timeout', '200ms'];
    const agent = agentUnder([...container, ...wrapper], flags, directory);
    const counts = (): string[] => (existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : []);
    await agent.until('eight timeouts', () => counts().length > 8);
    // The init may need a moment for the latest child, so the lowest of the last counts is the lasting one.
    return Math.min(...counts().slice(-3).map(Number));
  }

  test("health commands that time out leave no zombie under the image's init", async () => {
    expect(await zombiesAfterTimeouts(init)).toBe(0);
  });

  test('health commands that time out leave zombies without an init process', async () => {
    expect(await zombiesAfterTimeouts([])).toBeGreaterThan(2);
  });
});

test('the image installs an init process, and the pod in the manual still runs it although `command` replaces the entry point', () => {
  expect(containerfile).toMatch(new RegExp(`apt-get install .* ${init[0]} `));
  const { spec } = parse(blockOfManual('yaml')) as { spec: Record<string, { image: string; command: string[] }[]> };
  const containers = [...(spec['initContainers'] ?? []), ...(spec['containers'] ?? [])];
  const ofSkerry = containers.filter(({ image }) => image.startsWith('skerry:'));
  expect(ofSkerry.map(({ command }) => before('skerry', command))).toEqual([init, init]);
});

describe.skipIf(!hasCommand('nginx'))('with an absolute include path in nginx.conf (skipped without nginx)', () => {
  const [good, typo] = ['default_type text/plain;', 'default_typo text/plain;'];

  /** Returns a function that stores a site, and resolves with the exit code and the output of an agent that fetches it. */
  function nginxHost(
    check: (dir: string) => string,
  ): (include: 'absolute' | 'relative', site: string) => Promise<[unknown, string]> {
    const directory = temporaryDirectory();
    const dir = join(directory, 'files');
    const prefix = `${basename(directory)}/`;
    const paths = ['client_body', 'proxy', 'fastcgi', 'scgi', 'uwsgi'].map((name) => `${name}_temp_path ${name};`);
    const command = check(dir).replace('nginx -t', `nginx -e stderr -p ${directory} -t`);
    return async (include, site) => {
      const sites = `${include === 'absolute' ? `${dir}/` : ''}sites/*.conf`;
      const main = `pid pid; error_log stderr; events {} http { access_log off; ${paths.join(' ')} include ${sites}; }`;
      await db.set(`${prefix}nginx.conf`, main);
      await db.set(`${prefix}sites/shop.conf`, site);
      const { code, stdout, stderr } = await agentUnder(
        [],
        ['--prefix', prefix, '--once', '--check', command],
        directory,
      ).ended;
      return [code, stdout + stderr];
    };
  }

  const refused = [2, expect.stringContaining('unknown directive "default_typo"')];

  test('the --check command from the manual tests the old files and the agent warns, until the path is made relative', async () => {
    const check = /--check '(.*?)'/.exec(blockOfManual('ini'))?.[1]?.replaceAll('$$', '$') ?? '';
    const deliver = nginxHost(() => check);
    expect(await deliver('absolute', typo)).toEqual([
      0,
      expect.stringMatching(/warning: "nginx.conf" names \/.*files/),
    ]);
    expect(await deliver('absolute', good)).toEqual(refused);
    expect(await deliver('relative', good)).toEqual([0, expect.not.stringContaining('warning')]);
    expect(await deliver('relative', typo)).toEqual(refused);
  });

  // A bind mount needs root.
  test.skipIf(!canMount)(
    'the check with a bind mount from the manual tests the new files (skipped without root)',
    async () => {
      const script = /^exec unshare .*$/m.exec(read('docs/agent.md'))?.[0] ?? '';
      const deliver = nginxHost((dir) => script.replaceAll('/etc/shop', dir));
      expect(await deliver('absolute', good)).toEqual([0, expect.anything()]);
      expect(await deliver('absolute', typo)).toEqual(refused);
      expect(await deliver('absolute', `${good} # corrected`)).toEqual([0, expect.stringContaining('switched')]);
    },
  );
});

test('SIGHUP stops the agent cleanly, without a reload', async () => {
  const agent = agentUnder([], ['--reload', 'true']);
  await agent.prints(': healthy');
  agent.signal('SIGHUP');
  const { code, stdout } = await agent.ended;
  expect([code, stdout.match(/ (reloaded|stopped)$/gm)]).toEqual([0, [' reloaded', ' stopped']]);
});

test("systemd restarts the manual's unit however often, and with whichever code, the agent exits", () => {
  const [, unit, service] = blockOfManual('ini').split(/^\[\w+\]$/m);
  expect(unit).toMatch(/^StartLimitIntervalSec=0$/m);
  expect(service).toMatch(/^Restart=always$/m);
});

test("a restart of the application does not stop the manual's unit, so the agent sees a crash", () => {
  expect(blockOfManual('ini')).not.toMatch(/^(?:PartOf|BindsTo|Requires|Requisite|StopPropagatedFrom)=/m);
});

test("the manual's unit and pod stop the agent before the application", () => {
  expect(blockOfManual('ini')).toMatch(/^After=.*nginx\.service/m);
  const { spec } = parse(blockOfManual('yaml')) as { spec: { containers: object[] } };
  expect(spec.containers).toMatchObject([{ name: 'shop', lifecycle: { preStop: {} } }, { name: 'agent' }]);
});

test.each([0, 1])(
  "systemd unit %i of the manual keeps the agent's files in memory across restarts and its cache on disk, and loads the age private key as a credential",
  (index) => {
    const unit = blockOfManual('ini', index);
    const setting = (name: string): string => new RegExp(`^${name}=([^:\n]*)`, 'm').exec(unit)?.[1] ?? '';
    expect(unit).toContain(`--dir /run/${setting('RuntimeDirectory')} `);
    expect(unit).toContain(`--age-identity \${CREDENTIALS_DIRECTORY}/${setting('LoadCredential')} `);
    expect(unit).toContain(`--cache /var/lib/${setting('StateDirectory')} `);
    expect(setting('RuntimeDirectoryPreserve')).toBe('yes');
  },
);

test("the pod in the manual keeps the agent's files in memory, below the sticky root of the volume, and mounts the age private key only in the agent containers", () => {
  const config = { name: 'config', mountPath: '/config' };
  const agent = {
    command: expect.arrayContaining(['--dir=/config/shop', '--age-identity=/identity/age.key']),
    volumeMounts: [config, { name: 'run' }, { name: 'identity', mountPath: '/identity' }],
  };
  expect(parse(blockOfManual('yaml'))).toMatchObject({
    spec: {
      volumes: [{ name: 'config', emptyDir: { medium: 'Memory' } }, { name: 'run' }, { name: 'identity', secret: {} }],
      initContainers: [agent],
      containers: [{ volumeMounts: [config, { name: 'run' }] }, agent],
    },
  });
});

test.skipIf(!hasCommand('systemd-analyze'))("systemd accepts the manual's units (skipped without systemd)", () => {
  const directory = temporaryDirectory();
  const files = ['skerry-agent.service', 'skerry-fetch.service'].map((name) => join(directory, name));
  for (const [index, file] of files.entries()) writeFileSync(file, blockOfManual('ini', index));
  const { status, stderr } = spawnSync('systemd-analyze', ['verify', ...files], { encoding: 'utf8' });
  expect([status, stderr.split('\n').filter((line) => /skerry-(agent|fetch)/.test(line))]).toEqual([0, []]);
});
