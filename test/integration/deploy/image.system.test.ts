import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { filesOf } from '../../../packages/cli/src/certs/files.ts';
import { makeCertificates } from '../../../packages/cli/src/certs/folder.ts';
import { killedAtEnd, temporaryDirectory } from '../../harness/cleanup.ts';
import { outputOf, Program } from '../../harness/program.ts';
import { singleNode } from '../../harness/settings.ts';
import { freePorts } from '../../lib/ports.ts';
import { repository } from '../packages/project.ts';

// Tests have no container engine, so these run the Containerfile's commands with a temporary directory for /opt/skerry.
const containerfile = readFileSync(join(repository, 'infra/containers/Containerfile'), 'utf8');

function commandOf(pattern: RegExp, prefix: string): string[] {
  const words = JSON.parse(pattern.exec(containerfile)?.[1] ?? '[]') as string[];
  return words.map((word) =>
    word === 'node' ? process.execPath : word.replace('/opt/skerry', prefix).replace('/src/', repository),
  );
}

async function layOutImage(): Promise<string> {
  const prefix = join(temporaryDirectory(), 'skerry');
  await outputOf(killedAtEnd(new Program(commandOf(/^RUN (\[.*)$/m, prefix))));
  return prefix;
}

for (const tls of ['off', 'set by variables', 'set by flags'])
  test(`with TLS ${tls}, the health check passes only while the node runs`, async () => {
    const [prefix, directory] = [await layOutImage(), temporaryDirectory()];
    const nodes = [{ cluster: 'shop', region: 'north', node: 'north-1', hosts: ['north-1.example'] }];
    await makeCertificates({ folder: directory, nodes, clients: [], days: 30 });
    const { ca, cert, key } = filesOf(directory, 'north-1');
    const [adminPort] = await freePorts(1);
    const env = {
      ...singleNode(directory),
      SKERRY_CLUSTER: 'shop',
      SKERRY_ADMIN_PORT: String(adminPort),
      SKERRY_BOOTSTRAP_TOKEN: crypto.randomUUID(),
      ...(tls === 'set by variables' && { SKERRY_TLS_CA: ca, SKERRY_TLS_CERT: cert, SKERRY_TLS_KEY: key }),
    };
    const flags = tls === 'set by flags' ? ['--tls-ca', ca, '--tls-cert', cert, '--tls-key', key, '--tls-clients'] : [];
    const [, target = ''] = /ln -s \/opt\/skerry(\S+) \/usr\/local\/bin\/skerry/.exec(containerfile) ?? [];
    const node = killedAtEnd(new Program([prefix + target, 'server', ...flags], { env }));
    await node.prints('node started');
    const check = (): Program => killedAtEnd(new Program(commandOf(/^HEALTHCHECK[^[]*(\[.*)$/m, prefix), { env }));
    await outputOf(check());
    expect(node.output).not.toMatch(/"level":"(warn|error)"/);
    await node.kill();
    expect((await check().ended).code).toBe(1);
  });

test('the image has only the versions that the lockfile names', async () => {
  const prefix = await layOutImage();
  const lockfile = readFileSync(join(repository, 'pnpm-lock.yaml'), 'utf8');
  const installed = readdirSync(prefix, { recursive: true, encoding: 'utf8' })
    .filter((path) => /node_modules\/(@[^/]+\/)?[^/]+\/package\.json$/.test(path))
    .map((path) => JSON.parse(readFileSync(join(prefix, path), 'utf8')) as { name: string; version: string })
    .map(({ name, version }) => `${name}@${version}`);
  expect(installed).toEqual(
    expect.arrayContaining([/^lmdb@/, /^@lmdb\//, /^@automerge\//].map((name) => expect.stringMatching(name))),
  );
  expect(installed.filter((id) => !lockfile.includes(`  ${id}:`) && !lockfile.includes(`  '${id}':`))).toEqual([]);
  expect(containerfile).not.toContain('npm install');
});

test.each(['amd64', 'arm64'])('on %s, the image accepts only the download of sops with its checksum', (arch) => {
  const directory = temporaryDirectory();
  // The stand-in for curl saves the URL instead of its content.
  const programs = { dpkg: `echo ${arch}`, curl: 'for url; do :; done; printf %s "$url" > sops' };
  for (const [name, script] of Object.entries(programs))
    writeFileSync(join(directory, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const pinned = Object.fromEntries(
    [...containerfile.matchAll(/^ARG (\w+)=(.*)$/gm)].map(([, name = '', value = '']) => [name, value]),
  );
  const [, script = ''] = /^RUN (arch=(?:.*\\\n)*.*)$/m.exec(containerfile) ?? [];
  const download = (overrides: object): number | null => {
    const env = { PATH: `${directory}:${process.env['PATH']}`, ...pinned, ...overrides };
    return spawnSync('sh', ['-c', script], { cwd: directory, env }).status;
  };

  expect(download({})).toBe(1);
  const content = readFileSync(join(directory, 'sops'), 'utf8');
  expect(content).toMatch(new RegExp(String.raw`/(v[\d.]+)/sops-\1\.linux\.${arch}$`));
  const sha256 = createHash('sha256').update(content).digest('hex');
  expect(download({ [`SOPS_SHA256_${arch.toUpperCase()}`]: sha256 })).toBe(0);
  expect(statSync(join(directory, 'sops')).mode & 0o777).toBe(0o755);
});
