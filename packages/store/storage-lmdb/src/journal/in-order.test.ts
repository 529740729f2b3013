import { describe, expect, it } from 'vitest';
import { SeededRandom, randomInt } from '@skerry/base';
import { inOrder } from './in-order.ts';

async function sorted(texts: readonly string[]): Promise<string[]> {
  const found: string[] = [];
  const order = await inOrder(texts);
  for (let next = order.next(); next.done !== true; next = order.next()) found.push(next.value);
  return found;
}

describe('inOrder', () => {
  it('returns the same result as a full sort, including duplicates', async () => {
    const random = new SeededRandom(1);
    for (const count of [0, 1, 1_023, 1_024, 1_025, 5_000]) {
      const texts = Array.from({ length: count }, () => `key-${randomInt(random, 0, 3_000)}`);
      expect(await sorted(texts), `${count} texts`).toEqual(texts.toSorted());
    }
  });

  it('yields to the event loop between chunks', async () => {
    let [isDone, turns] = [false, 0];
    const count = (): void => {
      turns++;
      if (!isDone) setImmediate(count);
    };
    setImmediate(count);
    await inOrder(Array.from({ length: 10_240 }, (_, i) => `${i}`));
    isDone = true;
    expect(turns).toBeGreaterThanOrEqual(10);
  });
});
