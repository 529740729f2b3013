import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { KeyValue } from '@skerry/checkers';
import { connect, type Client } from '@skerry/client';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../../packages/apps/server/src/testing/until.ts';
import { DevProcess } from '../../support/harness/dev.ts';
import { endpointOf, skerry, startRegion } from '../../support/harness/in-process.ts';
import { freeBasePort } from '../../support/ports.ts';
import { BackupLoad, loadedValues, partitionCount } from './backup-load.ts';
import { runOn } from './dev-commands.ts';

async function connected(dev: DevProcess, region = 0): Promise<Client> {
  return connect({ endpoints: [dev.nodes()[region]?.client ?? ''] });
}

interface Saved {
  readonly file: string;
  readonly from: number;
  readonly to: number;
}

/** The fields of a backup line that this test reads. */
interface Line {
  readonly skerry?: string;
  readonly key?: string;
  readonly value?: string;
  readonly lease?: string;
  readonly view?: { readonly type: string; readonly total?: string };
}

function linesOf({ file }: Saved): Line[] {
  const lines = readFileSync(file, 'utf8').trimEnd().split('\n');
  return lines.map((line) => JSON.parse(line) as Line);
}

/** Returns the leased keys, which a restore omits because they would have no lease holder. */
function leftOut(saved: Saved): [string, KeyValue][] {
  return linesOf(saved).flatMap(({ key = '', value, lease }): [string, KeyValue][] =>
    lease === undefined ? [] : [[key, value ?? '']],
  );
}

test('a backup under load is a linearizable snapshot of each partition, with all value types, leases and the conflict ledger', async () => {
  const dev = new DevProcess(await freeBasePort(), [
    '--regions',
    '2',
    '--nodes',
    '1',
    '--partitions',
    `${partitionCount}`,
  ]);
  onTestFinished(() => dev.stop());
  await dev.ready();
  const [db, otherRegion] = await Promise.all([connected(dev), connected(dev, 1)]);
  await runOn(dev, 'chaos', 'cut', 'region-1', 'region-2');
  await Promise.all([db.set('ledger', 'one'), otherRegion.set('ledger', 'two')]);
  await runOn(dev, 'chaos', 'heal');
  await until('the ledger has what lost', async () => (await db.conflicts('')).entries.length === 1, 30_000);

  // Regions announce their supported features to each other once a second, for each partition separately.
  const isUnderstood = async (key: string): Promise<boolean> => {
    const made = db.boundedCounter(key).add();
    return made.then(
      () => true,
      () => false,
    );
  };
  for (const key of ['a', 'b', 'c', 'd'])
    await until('bounded counters are understood', () => isUnderstood(`ready/${key}`), 30_000);

  const load = new BackupLoad(db, 6);
  const save = async (name: string): Promise<Saved> => {
    const before = load.calls.length;
    await until('there is something new', () => load.calls.length >= before + 300, 60_000);
    const file = join(dev.folder, name);
    const from = load.position();
    expect(await runOn(dev, 'backup', 'save', file)).toMatchObject({ code: 0, err: '' });
    return { file, from, to: load.position() };
  };
  const first = await save('first.jsonl');
  const second = await save('second.jsonl');
  await load.stop();

  const target = endpointOf(await startRegion(['a'], { partitions: partitionCount, cluster: 'skerry-dev' }), 'a');
  const restored = await connect({ endpoints: [target] });
  const restore = async (saved: Saved, ...how: string[]): Promise<Map<string, KeyValue>> => {
    expect(await skerry(target, ['backup', 'restore', saved.file, ...how])).toMatchObject({ code: 0, err: '' });
    return new Map([...(await loadedValues(restored)), ...leftOut(saved)]);
  };
  const valuesOfFirst = await restore(first, '--as', 'new');
  const valuesOfSecond = await restore(second, '--mode', 'rewind', '--yes');
  const isFine = Array<string>(partitionCount).fill('ok');
  expect(load.judge(valuesOfFirst, first)).toEqual(isFine);
  expect(load.judge(valuesOfSecond, second)).toEqual(isFine);
  expect(linesOf(first).filter((line) => line.skerry === 'conflict')).toHaveLength(1);

  // The checker must reject a mix of both backups, although each key has a value that it once had.
  const torn = new Map([...valuesOfSecond].filter(([key]) => !key.startsWith('load/text/')));
  for (const [key, value] of valuesOfFirst) if (key.startsWith('load/text/')) torn.set(key, value);
  expect(load.judge(torn, { from: first.from, to: second.to })).toEqual(Array<string>(partitionCount).fill('violated'));
  await Promise.all([db, otherRegion, restored].map((each) => each.close()));
});
