import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { filesOf } from '../../../packages/apps/cli/src/commands/certs/files.ts';
import { makeCertificates } from '../../../packages/apps/cli/src/commands/certs/folder.ts';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { outputOf, Program } from '../../support/harness/program.ts';
import { singleNode } from '../../support/harness/settings.ts';
import { freePorts } from '../../support/ports.ts';
import { repository } from '../packages/project.ts';

// Tests have no container engine, so they run the Containerfile's commands with a temporary directory for /opt/skerry.
export const containerfile: string = readFileSync(join(repository, 'infra/containers/Containerfile'), 'utf8');

function commandOf(pattern: RegExp, prefix: string): string[] {
  const words = JSON.parse(pattern.exec(containerfile)?.[1] ?? '[]') as string[];
  return words.map((word) =>
    word === 'node' ? process.execPath : word.replace('/opt/skerry', prefix).replace('/src/', repository),
  );
}

export async function layOutImage(): Promise<string> {
  const prefix = join(temporaryDirectory(), 'skerry');
  await outputOf(killedAtEnd(new Program(commandOf(/^RUN (\[.*)$/m, prefix))));
  return prefix;
}

/** Runs the image's server command, and checks that its health check passes only until the node is killed. */
export async function expectHealthCheckToFollowNode(tls: 'off' | 'set by variables' | 'set by flags'): Promise<void> {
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
}
