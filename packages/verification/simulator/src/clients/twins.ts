import { hashText, randomChance, utf8Encode } from '@skerry/base';
import { checkTwins } from '@skerry/checkers';
import type { Plan } from '../plan.ts';
import { textOf, type Caller } from './caller.ts';

/**
 * Writes or reads both twin keys in one transaction. If transactions are atomic, every reader sees equal values. Each
 * twin is also checked as an individual key.
 */
export function transactTwins(client: Caller): void {
  const { journal, twins, world } = client.load;
  if (twins === null) return;
  const [a, b] = twins;
  if (randomChance(client.random, 0.5)) {
    const value = client.newValue();
    const entries = twins.map((key) =>
      journal.invoke(client.name, { op: 'set', key, value }, { consistent: true, region: world.index }),
    );
    const then = twins.map((key) => ({ kind: 'set' as const, key, value: utf8Encode(value) }));
    client.write(a, { kind: 'txn', compares: [], then, otherwise: [] }, (end) => {
      for (const entry of entries) {
        if (end.kind === 'noEffect') journal.fail(entry);
        if (end.kind !== 'answer' || end.answer.kind !== 'txn') continue;
        entry.label = end.label;
        entry.retried = end.retried;
        const result = end.answer.results.find(({ key }) => key === entry.input.key);
        journal.ok(entry, { outcome: 'applied', version: result?.version ?? undefined });
      }
    });
    return;
  }
  const entries = twins.map((key) =>
    journal.invoke(client.name, { op: 'get', key }, { consistent: true, region: world.index, listed: true }),
  );
  client.write(
    a,
    {
      kind: 'txn',
      compares: [],
      then: [
        { kind: 'get', key: a },
        { kind: 'get', key: b },
      ],
      otherwise: [],
    },
    (end) => {
      if (end.kind !== 'answer' || end.answer.kind !== 'txn') return;
      const values = end.answer.results.map(({ value }) => textOf(value));
      for (const { invariant, message } of checkTwins([{ process: client.name, values }]))
        client.load.onAnomaly(invariant, message);
      for (const [i, entry] of entries.entries()) {
        entry.label = end.label;
        entry.retried = end.retried;
        journal.ok(entry, {
          outcome: 'read',
          value: values[i] ?? null,
          version: end.answer.results[i]?.version ?? undefined,
        });
      }
    },
  );
}

/**
 * Finds two keys in the same partition. In a single region, a split may separate them later. With several regions they
 * must stay together, because regions merge each partition separately.
 */
export function findTwins({ others, splits, partitionCount: roots }: Plan): [string, string] | null {
  const partitionCount = others.length > 0 ? (splits?.count ?? roots) : roots;
  for (let i = 1; i < 100; i++) {
    if (hashText(`twin${i}`) % partitionCount === hashText('twin0') % partitionCount) return ['twin0', `twin${i}`];
  }
  return null;
}
