// The fixture `release-VERSION-guards`: a node with change rules, a `dotenv` schema and the verdict of an aborted rollout, and its backup.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { ChangeRule } from '@skerry/client';
import { binOf, type Release } from '../../support/harness/builds.ts';
import { outputOf } from '../../support/harness/program.ts';
import { fixturePath, pack, writeJson } from './folders.ts';
import { plain, startRepository } from './repository.ts';
import { jsonOf } from './service.ts';

export interface Recorded {
  /** A token that may write and bypass under `prod/`. */
  readonly token: string;
  readonly rules: readonly ChangeRule[];
}

/** `shop/app.json` has the field `old`, and an operator has aborted the rollout of the field `next`. */
export async function recordGuards(fixture: string, release: Release): Promise<void> {
  mkdirSync(fixturePath(fixture));
  const { region, db, run, agent, commit } = await startRepository({ bin: await binOf(release) }, [release]);
  const skerry = (line: string): Promise<string> => outputOf(run(release, line));
  commit(plain, 'old');
  for (const line of ['upgrade finalize', 'apply']) await skerry(line);
  const web = agent(release, '--prefix shop/ --dir ../files --instance web --reload true --health true');
  await web.until('the report', async () => (await skerry('rollout status shop/ -o json')).includes('"healthy"'));
  commit(plain, 'next');
  for (const line of [
    'apply --stages 1 --bake 1s --hold',
    'rollout abort shop/',
    'schema set variables --keys env/* --format dotenv',
    'access role set on-call --allow read,write,bypass:prod/',
    'protect set staged --keys prod/** --min-rollout 2m',
    'freeze set launch --keys prod/** --except prod/switch --until 2200-01-01T00:00:00Z -m launch',
  ])
    await skerry(line);
  await web.kill();
  const { token } = await jsonOf<{ token: string }>(run(release, 'access token create ann --role on-call -o json'));
  writeJson(fixture, 'recorded.json', { token, rules: await db.changeRules() } satisfies Recorded);
  await skerry(`backup save ${join(fixturePath(fixture), 'backup.jsonl')} --with-access`);
  await region.stop();
  pack(region, fixture);
}
