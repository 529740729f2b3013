import { expect, onTestFinished, test, vi } from 'vitest';
import { describeSessionWait } from './session-wait.ts';
import { TwoRegions } from './two-regions.ts';

describeSessionWait('local');

test('a session reads its own cross-partition transactions, or gets `behind`, while another region applies them one by one (I13)', async () => {
  const regions = await TwoRegions.start(true);
  onTestFinished(() => regions.stop());
  const keys = Array.from({ length: 8 }, (_, index) => `k${index}`);
  const east = await regions.client('east');
  await regions.link('cut');
  for (let number = 1; number <= 40; number++)
    await east.txn({ then: keys.map((key) => ({ set: key, value: `${number}` })) });
  const west = await regions.client('west', { token: east.token(), timing: { catchUpMs: 1 } });
  const shown = new Set<string | null>();
  const isCurrent = async (): Promise<boolean> => {
    const reads = await Promise.all(keys.map((key, index) => west.get(key, { consistent: index % 2 === 0 })));
    for (const { value, behind } of reads) shown.add(behind === true ? 'behind' : value);
    return reads.every(({ value, behind }) => value === '40' && behind !== true);
  };
  await isCurrent();
  await regions.link('heal');
  await vi.waitUntil(isCurrent, { timeout: 30_000, interval: 20 });
  expect([...shown]).toEqual(['behind', '40']);
});
