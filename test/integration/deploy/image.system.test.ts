import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { filesOf } from '../../../packages/cli/src/certs/files.ts';
import { makeCertificates } from '../../../packages/cli/src/certs/folder.ts';
import { freePorts } from '../../lib/ports.ts';
import { repository } from '../packages/project.ts';
import { Program, singleNode, temporaryDirectory } from './program.ts';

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
  const layOut = new Program(commandOf(/^RUN (\[.*)$/m, prefix));
  expect(await layOut.ended, layOut.output).toBe(0);
  return prefix;
}

for (const tls of ['off', 'set by variables', 'set by flags'])
  test(
    `with TLS ${tls}, the health check passes only while the node runs`,
    { tags: tls === 'set by variables' ? [] : 'slow' },
    async () => {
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
      const flags =
        tls === 'set by flags' ? ['--tls-ca', ca, '--tls-cert', cert, '--tls-key', key, '--tls-clients'] : [];
      const [, target = ''] = /ln -s \/opt\/skerry(\S+) \/usr\/local\/bin\/skerry/.exec(containerfile) ?? [];
      const node = new Program([prefix + target, 'server', ...flags], env);
      await node.prints('node started');
      const check = (): Program => new Program(commandOf(/^HEALTHCHECK[^[]*(\[.*)$/m, prefix), env);
      const healthy = check();
      expect(await healthy.ended, healthy.output).toBe(0);
      expect(node.output).not.toMatch(/"level":"(warn|error)"/);
      await node.kill();
      expect(await check().ended).toBe(1);
    },
  );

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
