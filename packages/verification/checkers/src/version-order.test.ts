import { SeededRandom, randomInt, type Random } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import type { KeyValueOperation } from './history/calls.ts';
import { checkLinearizability } from './linearizability.ts';
import { keyValueModel } from './models/key-value.ts';
import { isLinearizableByBruteForce } from './testing/brute-force.ts';
import { randomLinearizable } from './testing/random-histories.ts';

const model = keyValueModel();

function write(id: number, span: readonly [number, number], value: string, version?: string): KeyValueOperation {
  return {
    id,
    process: `p${id}`,
    input: { op: 'set', key: 'k', value },
    callAt: span[0],
    completion: { kind: 'returned', at: span[1], output: { outcome: 'applied', version } },
  };
}

function read(id: number, span: readonly [number, number], value: string | null): KeyValueOperation {
  return {
    id,
    process: `p${id}`,
    input: { op: 'get', key: 'k' },
    callAt: span[0],
    completion: { kind: 'returned', at: span[1], output: { outcome: 'read', value } },
  };
}

/** Replaces the version in one response with another operation's version, or with one that no operation received. */
function withAnotherVersion(random: Random, operations: readonly KeyValueOperation[]): KeyValueOperation[] {
  const victim = randomInt(random, 0, operations.length - 1);
  return operations.map((operation, index): KeyValueOperation => {
    const { completion } = operation;
    if (index !== victim || completion.kind === 'unknown') return operation;
    const version = `${randomInt(random, 7, 8 + operations.length)}`;
    return { ...operation, completion: { ...completion, output: { ...completion.output, version } } };
  });
}

describe('pruning the linearizability search by version order', () => {
  it('agrees with brute force on 10,000 small histories, half of them with a changed version', () => {
    const random = new SeededRandom(361_943_849);
    const seen = { ok: 0, violated: 0 };
    for (let i = 0; i < 10_000; i++) {
      const built = randomLinearizable(random, {
        operationCount: randomInt(random, 1, 7),
        keys: ['k'],
        values: ['a', 'b', 'c'],
        versions: true,
        durationMax: randomInt(random, 1, 20),
      });
      const operations = i % 2 === 0 ? built : withAnotherVersion(random, built);
      const wanted = isLinearizableByBruteForce(model, operations) ? 'ok' : 'violated';
      expect(checkLinearizability(model, operations).verdict, JSON.stringify(operations)).toBe(wanted);
      seen[wanted]++;
    }
    expect(seen.violated).toBeGreaterThan(1500);
    expect(seen.ok).toBeGreaterThan(5000);
  });

  // Seed 361943849: another region's writes arrive together during a delete whose response has no version.
  const countOf = 32;
  const arrivals = Array.from({ length: countOf }, (_, i) => write(i, [10 + i, 100 + i], `v${i}`, `${200 + i}`));
  const unversioned: KeyValueOperation = { ...write(900, [1, 60], ''), input: { op: 'delete', key: 'k' } };

  it('orders 32 concurrent writes before a delete without a version, within 5,000 steps', () => {
    const history = [unversioned, ...arrivals, read(901, [200, 201], null)];
    const result = checkLinearizability(model, history, { stepsMax: 5_000 });
    expect(result.verdict).toBe('ok');
    const order = result.verdict === 'ok' ? (result.orders.get('k') ?? []) : [];
    expect(order.slice(0, countOf)).toEqual(arrivals);
    expect(order[countOf]).toEqual(unversioned);
  });

  it('finds a violation among 32 concurrent writes within 5,000 steps', () => {
    const history = [unversioned, ...arrivals, read(901, [200, 201], 'v7')];
    expect(checkLinearizability(model, history, { stepsMax: 5_000 }).verdict).toBe('violated');
  });

  it('reports the operation whose version is out of order, and the operations before it', () => {
    const late = write(2, [4, 5], 'b', '8');
    const history = [write(1, [0, 1], 'a', '7'), write(3, [2, 3], 'c', '9'), late];
    const result = checkLinearizability(model, history);
    expect(result).toMatchObject({ verdict: 'violated', blocked: late });
    expect(result.verdict === 'violated' && result.longest.map(({ id }) => id)).toEqual([1, 3]);
  });
});
