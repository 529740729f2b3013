import fc from 'fast-check';
import type { Client } from '@skerry/client';
import { partitionOf } from '@skerry/protocol';
import { describe, expect, test } from 'vitest';
import type { Invocation } from '../../shared/invocation/command.ts';
import { takeDown } from '../../testing/faults.ts';
import { startCli, type TestCli } from '../../testing/test-cli.ts';
import { LedgerFollower, ledgerOf, recordOf } from './ledger.ts';

const options = { blocking: false as const, timeoutMs: Infinity, signal: new AbortController().signal };

async function take(follower: LedgerFollower): Promise<string[]> {
  return (await follower.take(options)).records.map(({ id }) => id);
}

const siblingsMax = 16;

/** Adds one record to the ledger, by writing one more concurrent value than a multi-value register keeps. */
async function discard(db: Client, key: string): Promise<void> {
  const { values } = await db.multi(key).get();
  await Promise.all(
    Array.from({ length: siblingsMax + 1 - values.length }, () => db.multi(key).set(`${db.runtime.random.uint32()}`)),
  );
}

function keyIn(partition: number, partitionCount: number): string {
  for (let at = 0; ; at++) if (partitionOf(`k${at}`, partitionCount) === partition) return `k${at}`;
}

/** Opens an invocation that gets at most `pageMax` records per page, and calls `afterPage` before it returns each. */
function pagedInvocation(cli: TestCli, pageMax: number, afterPage?: () => Promise<void>): Promise<Invocation> {
  cli.script = (db) => ({
    conflicts: async (prefix, given) => {
      const page = await db.conflicts(prefix, { ...given, limit: Math.min(pageMax, given?.limit ?? pageMax) });
      await afterPage?.();
      return page;
    },
  });
  return cli.invocation();
}

test('ledgerOf reads the whole conflict ledger page by page, and recordOf finds a record by its ID', async () => {
  const cli = await startCli({ partitions: 2 });
  for (let i = 0; i < 7; i++) {
    cli.cluster.moveClock(1);
    await discard(cli.db, keyIn(i % 2, 2));
  }
  const invocation = await pagedInvocation(cli, 2);
  const ids = [];
  for await (const { id } of ledgerOf(invocation, '', options)) ids.push(id);
  expect(ids).toEqual(['0:3', '1:2', '0:2', '1:1', '0:1', '1:0', '0:0']);
  expect(await recordOf(invocation, '1:1', options)).toMatchObject({ id: '1:1' });
  expect(await recordOf(invocation, '1:9', options)).toBeNull();
  expect(await recordOf(invocation, '7:0', options)).toBeNull();
});

describe('LedgerFollower', () => {
  const add = fc.record({ partition: fc.nat({ max: 2 }), timeMs: fc.nat({ max: 5 }) });

  test('returns each new record once, for any timestamps and page size, even if it arrives between pages', async () => {
    await fc.assert(
      fc.asyncProperty(
        fc.record({
          first: fc.array(add),
          rounds: fc.array(fc.array(add)),
          during: fc.array(add),
          pageMax: fc.integer({ min: 1, max: 4 }),
        }),
        async ({ first, rounds, during, pageMax }) => {
          const cli = await startCli({ partitions: 3 });
          const startMs = cli.cluster.wallMs;
          const ids: string[] = [];
          const record = async (records: typeof first): Promise<void> => {
            for (const { partition, timeMs } of records) {
              cli.cluster.moveClock(startMs + timeMs - cli.cluster.wallMs);
              await discard(cli.db, keyIn(partition, 3));
              ids.push(`${partition}:${ids.filter((id) => id.startsWith(`${partition}:`)).length}`);
            }
          };
          await record(first);
          let late: typeof during = [];
          const follower = new LedgerFollower(await pagedInvocation(cli, pageMax, () => record(late.splice(0, 1))), '');
          await follower.skip(options);
          late = [...during];
          const taken: string[] = [];
          for (const round of rounds) {
            await record(round);
            taken.push(...(await take(follower)));
          }
          late = [];
          taken.push(...(await take(follower)));
          expect(taken.toSorted()).toEqual(ids.slice(first.length).toSorted());
          expect(await take(follower)).toEqual([]);
        },
      ),
      { numRuns: 20 },
    );
  });

  test('returns the existing records of its prefix, oldest first, unless it has skipped them', async () => {
    const cli = await startCli();
    for (const key of ['a/1', 'b/1', 'a/2']) await discard(cli.db, key);
    expect(await take(new LedgerFollower(await cli.invocation(), 'a/'))).toEqual(['0:0', '0:2']);
  });

  test('restarts at the end of the ledger after a failover, because record IDs differ between regions', async () => {
    const cli = await startCli({ nodes: [1, 1] });
    const other = await cli.cluster.connect('region-2');
    await discard(other, 'a');
    const follower = new LedgerFollower(await cli.invocation(), '');
    await follower.skip(options);
    await discard(other, 'b');
    await takeDown(cli, 'region-1');
    expect(await follower.take(options)).toEqual({ records: [], movedTo: 'region-2' });
    await discard(other, 'c');
    expect(await follower.take(options)).toMatchObject({ records: [{ id: '0:2', key: 'c' }], movedTo: null });
  });
});
