import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { lstatSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../support/harness/cleanup.ts';
import { repository } from '../packages/project.ts';
import { containerfile, expectHealthCheckToFollowNode, layOutImage } from './image.ts';

test('with TLS set by variables, the health check passes only while the node runs', () =>
  expectHealthCheckToFollowNode('set by variables'));

test('the image has only the versions that the lockfile names, and only the build of Automerge that Node.js loads', async () => {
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

  const automerge = join(prefix, 'node_modules/@automerge/automerge');
  const large = readdirSync(automerge, { recursive: true, encoding: 'utf8' }).filter(
    (path) => lstatSync(join(automerge, path)).size > 2 ** 20,
  );
  expect(large).toEqual([expect.stringMatching(/\.wasm$/)]);
  const useBoth = `const name = '@automerge/automerge';
    import(name).then((module) => console.log(require(name).load(module.save(module.from({ a: 'b' }))).a))`;
  expect(spawnSync(process.execPath, ['-e', useBoth], { cwd: prefix, encoding: 'utf8' })).toMatchObject({
    stdout: 'b\n',
    stderr: '',
  });
});

test('every podman command for the image asks for the format that keeps its health check', () => {
  const commands = [containerfile, readFileSync(join(repository, 'docs/deploy.md'), 'utf8')].flatMap(
    (text) => text.match(/podman build .*/g) ?? [],
  );
  expect(commands).toEqual([expect.stringContaining('--format docker'), expect.stringContaining('--format docker')]);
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
