// The fixture `agent-VERSION`: the directory of an agent in each layout, which was killed on a candidate.
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Program } from '../../compat/lib/programs.ts';
import { commandOf, runAs, writeRelease } from '../../faults/lib/delivery.ts';
import { skerryBin } from '../../faults/lib/region-node.ts';
import { withRegion } from '../../faults/lib/region.ts';
import { deliveryRegion, packAgent } from './delivery.ts';
import { fixturePath } from './folders.ts';
import { bootstrapToken } from './linked-regions.ts';

export const layouts = ['link', 'volume'] as const;

/** Each directory holds release 1 of `shop/app.json` as its stored version, and shows release 2. */
export async function recordAgentDirectories(fixture: string): Promise<void> {
  for (const layout of layouts) {
    await withRegion(deliveryRegion, async (region) => {
      const operator = { bin: skerryBin, accessToken: bootstrapToken };
      const start = (line: string): Program =>
        new Program([process.execPath, ...commandOf(region, operator, line)], { cwd: region.folder });
      writeRelease(region, 1);
      await runAs(region, operator, 'apply config --prefix shop/');
      const agent = start(`agent --prefix shop/ --dir agent/files --layout ${layout} --instance web --reload true`);
      try {
        await agent.until('the report', async () =>
          (await runAs(region, operator, 'rollout status shop/ -o json')).includes('"healthy"'),
        );
        writeRelease(region, 2);
        await runAs(region, operator, 'apply config --prefix shop/ --stages 1 --bake 1s --hold');
      } finally {
        await agent.kill();
      }
      const root = join(region.folder, 'agent');
      mkdirSync(fixturePath(`${fixture}-${layout}`));
      packAgent(`${fixture}-${layout}`, root, readdirSync(root).toSorted().toReversed());
    });
  }
}
