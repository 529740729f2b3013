/* Documents at their real limits, which take Automerge many seconds. */
import { expect, test } from 'vitest';
import { startVirtualCluster } from './virtual-cluster.ts';

test('a document of 2 KB with one changing timestamp survives 3,000 whole saves', { timeout: 240_000 }, async () => {
  await using cluster = await startVirtualCluster();
  const document = (await cluster.connect()).document('profile');
  const fields = Object.fromEntries(Array.from({ length: 20 }, (_, at) => [`field${at}`, 'some text '.repeat(10)]));
  const contentAt = (save: number) => ({ ...fields, savedAt: new Date(1.8e12 + save * 61_007).toISOString() });
  for (let save = 1; save <= 3_000; save++) await document.save(contentAt(save));
  const { value, history } = await (await cluster.connect()).document('profile').get();
  expect([value, history?.operations]).toEqual([contentAt(3_000), 20 * 101 + 3_000 * 25]);
});

test.for([
  { regions: ['eu', 'us', 'ap'], characters: 68_000 },
  { regions: ['eu', 'us'], characters: 51_000 },
])(
  'a document in which $regions each wrote $characters characters is readable, and its copy is writable',
  { timeout: 240_000 },
  async ({ regions, characters }) => {
    await using cluster = await startVirtualCluster({ regions: Object.fromEntries(regions.map((name) => [name, 1])) });
    const dbs = await Promise.all(regions.map((region) => cluster.connect(region)));
    await dbs[0]!.document('d').save({ text: 'start' });
    await cluster.converged();
    for (const region of regions) cluster.cut(region);
    for (const [at, db] of dbs.entries())
      for (const text of [`${at}`.repeat(characters), regions[at]])
        await db.document('d').change((draft) => (draft['text'] = text));
    cluster.heal();
    await cluster.converged();
    const [db, other] = dbs as [(typeof dbs)[0], (typeof dbs)[0]];
    expect(await other.document('d').compact()).toMatchObject({ outcome: 'applied' });
    await cluster.converged();

    const { value, history } = await db.document('d').get();
    expect([regions.includes(value?.['text'] as string), history!.percent > 100]).toEqual([true, true]);
    await expect(db.document('d').save({ text: 'more' })).rejects.toThrow('skerry doc copy');
    await db.document('copy').save(value!);
    expect((await db.document('copy').change((draft) => (draft['n'] = 1))).value).toEqual({ ...value, n: 1 });
  },
);
