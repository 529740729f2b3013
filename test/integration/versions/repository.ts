import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Client } from '@skerry/client';
import { binOf, thisVersion, type Release } from '../../support/harness/builds.ts';
import { killedAtEnd } from '../../support/harness/cleanup.ts';
import { startAgent, startCli, type CliOptions } from '../../support/harness/cli.ts';
import { outputOf, type Program } from '../../support/harness/program.ts';
import type { Region, RegionOptions } from '../../support/harness/region.ts';
import { deliveryRegion } from './delivery.ts';
import { fixturePath, pack, writeJson } from './folders.ts';
import { bootstrapToken } from './linked-regions.ts';
import { startRegion } from './regions.ts';
import { binsOf, jsonOf, type Version } from './service.ts';

export const plain = 'targets: [{ prefix: shop/, from: [config/] }]\n';
export const withSchemas: string = `${plain}schemas: { app.json: schema.json }\n`;

interface Repository {
  readonly region: Region;
  readonly db: Client;
  readonly cwd: string;
  readonly run: (version: Version, line: string, token?: string) => Program;
  readonly agent: (version: Version, flags: string) => Program;
  /** Commits `config/app.json` with one field, and a schema that requires it. Returns the commit's hash. */
  readonly commit: (manifest: string, field: string) => string;
  /** The one field that a value of `shop/app.json` needs at present. */
  readonly required: () => Promise<string | undefined>;
}

/** A node with access control, and a git repository whose manifest has the target `shop/`. `earlier` lists the other CLIs that will run. */
export async function startRepository(options: RegionOptions, earlier: readonly Release[] = []): Promise<Repository> {
  const binOfVersion = await binsOf([...earlier, thisVersion]);
  const region = await startRegion({
    ...deliveryRegion,
    ...options,
    settings: { ...deliveryRegion.settings, ...options.settings },
  });
  const db = await region.client(region.nodes, { accessToken: bootstrapToken });
  const cwd = join(region.folder, 'repository');
  const optionsOf = (version: Version, token = bootstrapToken): CliOptions => {
    const env = { SKERRY_ENDPOINTS: region.node('n1').clientUrl, SKERRY_ACCESS_TOKEN: token };
    return { bin: binOfVersion(version), cwd, env };
  };
  const run = (version: Version, line: string, token?: string): Program =>
    killedAtEnd(startCli(line.split(' '), optionsOf(version, token)));
  const agent = (version: Version, flags: string): Program =>
    killedAtEnd(startAgent(flags.split(' '), optionsOf(version)));
  const git = (line: string): string =>
    execFileSync('git', `-c user.name=test -c user.email=test@example.com ${line}`.split(' '), { cwd }).toString();
  const commit = (manifest: string, field: string): string => {
    const files = {
      'skerry.yaml': manifest,
      'schema.json': JSON.stringify({ required: [field] }),
      'config/app.json': JSON.stringify({ [field]: 1 }),
    };
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(cwd, path)), { recursive: true });
      writeFileSync(join(cwd, path), text);
    }
    for (const line of ['-c init.defaultBranch=main init -q', 'add -A', `commit -q --no-gpg-sign -m ${field}`])
      git(line);
    return git('rev-parse HEAD').trim();
  };
  const required = async (): Promise<string | undefined> => {
    const [result] = await db.validate([{ key: 'shop/app.json', value: '{}' }]);
    return /old|next/.exec(result?.violations[0]?.message ?? '')?.[0];
  };
  return { region, db, cwd, run, agent, commit, required };
}

/** Records a node and its backup, after a token with the action `schema` has applied a manifest whose schema requires the field `old`. */
export async function recordManifest(fixture: string, release: Release): Promise<void> {
  mkdirSync(fixturePath(fixture));
  const { region, run, commit } = await startRepository({ bin: await binOf(release) }, [release]);
  const hash = commit(withSchemas, 'old');
  await outputOf(run(release, 'access role set deploy --allow read,write,watch,schema:shop/'));
  const { token } = await jsonOf<{ token: string }>(run(release, 'access token create ci --role deploy -o json'));
  await outputOf(run(release, 'apply', token));
  await outputOf(run(release, `backup save ${join(fixturePath(fixture), 'backup.jsonl')} --with-access`));
  await region.stop();
  pack(region, fixture);
  writeJson(fixture, 'recorded.json', { token, hash });
}
