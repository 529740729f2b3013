import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { skerryBin, startCli } from '../../support/harness/cli.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { plantedBin } from '../../support/harness/planted-build.ts';
import type { ProgramResult } from '../../support/harness/program.ts';
import { Region, useAndStop } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';

function skerry({ clientUrl }: RegionNode, ...args: string[]): Promise<ProgramResult> {
  return startCli([...args, '--endpoint', clientUrl]).ended;
}

test('I36: a replica that stored other bytes before its restart stops, supplies no backup, and is repaired by a rebuild', async () => {
  await useAndStop(await Region.plan({}), async (region) => {
    const [n1, n2, n3] = [region.node('n1'), region.node('n2'), region.node('n3')];
    const bin = plantedBin(region.folder, { kind: 'otherBytes', value: '5000', stored: '4000' });
    for (const node of region.nodes) node.start({ args: ['--new-region'], ...(node === n2 && { bin }) });
    await region.ready();
    const db = await region.pinned(n2);
    await db.set('limit', '5000');
    expect((await db.get('limit')).value).toBe('4000');

    await n2.stop();
    n2.start({ bin: skerryBin });
    await until('n2 to stop its replica', async () =>
      (await n2.status())?.partitions.some(({ role }) => role === 'diverged'),
    );
    expect((await db.get('limit', { consistent: false })).value).toBe('5000');
    expect([await n2.metric('skerry_replicas_diverged'), await n1.metric('skerry_replicas_mismatched')]).toEqual([
      1, 1,
    ]);

    const backup = join(region.folder, 'backup.jsonl');
    const [status, saved, local, direct] = await Promise.all([
      skerry(n1, 'status'),
      skerry(n2, 'backup', 'save', backup),
      skerry(n2, 'backup', 'save', join(region.folder, 'n2.jsonl'), '--local'),
      fetch(`${n2.adminUrl}/admin/backup`).then((response) => response.text()),
    ]);
    expect(status.stderr).toMatch(/The replica of partition \d+ on n2 differs from the majority/);
    expect(saved.code).toBe(0);
    expect(readFileSync(backup, 'utf8')).toMatch(/"limit".*("5000"|"NTAwMA==")/);
    expect(local).toMatchObject({ code: 4, stderr: expect.stringContaining('on n2 had diverged') });
    expect(direct).toContain('on n2 has diverged; connect to another node');

    await n2.stop();
    n2.start({ bin: skerryBin, args: ['--rebuild', '--via', `${n1.clientUrl},${n3.clientUrl}`] });
    await region.ready();
    await region.settled();
    expect((await (await region.pinned(n2)).get('limit', { consistent: false })).value).toBe('5000');
    expect([await n2.metric('skerry_replicas_diverged'), await n1.metric('skerry_replicas_mismatched')]).toEqual([
      0, 0,
    ]);
  });
});
