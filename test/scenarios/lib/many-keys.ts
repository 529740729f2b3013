import type { Region } from '../../support/harness/region.ts';

const valueBytes = 256;
const keysPerTxn = 500;

export function keyOf(index: number): string {
  return `key/${String(index).padStart(7, '0')}`;
}

export function valueOf(index: number): string {
  return `${index} `.padEnd(valueBytes, 'v');
}

/** Sets keys 0 to `count` - 1 in transactions of many; returns the seconds it took. */
export async function fill(region: Region, count: number, say: (line: string) => void): Promise<number> {
  const startMs = performance.now();
  const client = await region.client();
  let next = 0;
  const pipeline = async (): Promise<void> => {
    while (next < count) {
      const from = next;
      next += keysPerTxn;
      if (from % 100_000 === 0) say(`keys set: ${from}`);
      const then = Array.from({ length: Math.min(keysPerTxn, count - from) }, (_, index) => ({
        set: keyOf(from + index),
        value: valueOf(from + index),
      }));
      await client.txn({ then });
    }
  };
  await Promise.all(Array.from({ length: 16 }, pipeline));
  return (performance.now() - startMs) / 1_000;
}
