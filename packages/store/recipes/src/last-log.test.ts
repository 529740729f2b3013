import { randomInt, SeededRandom } from '@skerry/base';
import { SkerryError, type Client } from '@skerry/client';
import { proxyOf, startVirtualCluster } from '@skerry/testing/internal';
import fc from 'fast-check';
import { beforeEach, describe, expect, it } from 'vitest';
import { getLastLog } from './last-log.ts';
import {
  decodePosition,
  encodePosition,
  findPosition,
  HashedLog,
  positionAfter,
  positionStart,
  tailMax,
} from './position.ts';

/** A log as of dpkg: several records of one second, some of them equal but for it. */
const logOf = (count: number, from = 0): string[] =>
  Array.from(
    { length: count },
    (_, i) =>
      `2026-01-01 00:00:${String(Math.floor((from + i) / 7)).padStart(2, '0')} status half-configured pkg-${(from + i) % 5} ${Math.floor((from + i) / 35)}\n`,
  );

describe('getLastLog', () => {
  let client: Client;

  beforeEach(async () => {
    const cluster = await startVirtualCluster({ regions: { north: 1 } });
    client = await cluster.connect('north');
    return () => cluster.close();
  });

  it('returns all records first, then only new records, and nothing if there are none', async () => {
    const log = logOf(100);
    expect(await getLastLog(client, 's', log.slice(0, 60))).toEqual(log.slice(0, 60));
    expect(await getLastLog(client, 's', log)).toEqual(log.slice(60));
    expect(await getLastLog(client, 's', log)).toEqual([]);
    expect(await getLastLog(client, 's', [])).toEqual([]);
  });

  it('never fails over, and rejects with the ticket if the outcome is undecided', async () => {
    const options: unknown[] = [];
    const db = proxyOf(client, {
      get: (key, its) => {
        options.push(its);
        return client.get(key, its);
      },
      swap: async (...args) => {
        options.push(args[3]);
        await client.swap(...args);
        throw new SkerryError({ code: 'TIMEOUT', outcome: 'undecided', ticket: 'region-1:0:c:1' });
      },
    });
    await expect(getLastLog(db, 's', ['1'])).rejects.toMatchObject({
      name: 'SkerryError',
      code: 'TIMEOUT',
      definite: false,
      ticket: 'region-1:0:c:1',
    });
    expect(options).toMatchObject([{ failover: false }, { failover: false }]);
  });

  it('keeps a separate position for each server', async () => {
    expect(await getLastLog(client, 'a', ['1'])).toEqual(['1']);
    expect(await getLastLog(client, 'b', ['1'])).toEqual(['1']);
  });

  it('returns a string if the log is given as a string, and omits an unfinished last line', async () => {
    expect(await getLastLog(client, 's', 'one\ntw')).toBe('one\n');
    expect(await getLastLog(client, 's', 'one\ntwo\n\nthree')).toBe('two\n\n');
    expect(await getLastLog(client, 's', 'one\ntwo\n\nthree')).toBe('');
  });

  it('neither loses nor repeats identical records', async () => {
    const same = Array.from({ length: 50 }, () => 'the same record\n');
    expect(await getLastLog(client, 's', same.slice(0, 20))).toHaveLength(20);
    expect(await getLastLog(client, 's', same.slice(0, 21))).toHaveLength(1);
    expect(await getLastLog(client, 's', same)).toHaveLength(29);
  });

  it('finds its position after a partial or complete rotation of the log', async () => {
    const log = logOf(2_000);
    await getLastLog(client, 's', log.slice(0, 1_000));
    expect(await getLastLog(client, 's', log.slice(300, 1_100))).toEqual(log.slice(1_000, 1_100));
    expect(await getLastLog(client, 's', log.slice(1_099, 1_200))).toEqual(log.slice(1_100, 1_200));
    expect(await getLastLog(client, 's', log.slice(1_200, 1_300))).toEqual(log.slice(1_200, 1_300));
  });

  it('recognizes a new log that starts with the same records as the old one', async () => {
    const banner = Array.from({ length: 40 }, (_, i) => `banner ${i}`);
    const [first, second] = [
      [...banner, ...logOf(100)],
      [...banner, ...logOf(200, 5_000)],
    ];
    expect(await getLastLog(client, 's', first)).toEqual(first);
    expect(await getLastLog(client, 's', second.slice(0, 90))).toEqual(second.slice(0, 90));
    expect(await getLastLog(client, 's', second)).toEqual(second.slice(90));
  });

  it('chooses the position with the longest overlap if several match', async () => {
    await getLastLog(client, 's', ['x', 'y', 'x']);
    expect(await getLastLog(client, 's', ['y', 'x', 'new', 'x'])).toEqual(['new', 'x']);
  });

  it('returns nothing for an older copy of the log, even across a rotation', async () => {
    const log = logOf(1_000);
    await getLastLog(client, 's', log.slice(500));
    expect(await getLastLog(client, 's', log.slice(500, 900))).toEqual([]);
    expect(await getLastLog(client, 's', log.slice(0, 800))).toEqual([]);
    expect(await getLastLog(client, 's', log.slice(400, 1_000))).toEqual([]);
  });

  it('returns each record to exactly one of 64 concurrent callers on a growing, rotating log', async () => {
    const random = new SeededRandom(7);
    const log = logOf(600);
    const returned: string[] = [];
    let end = 0;
    const caller = async (): Promise<void> => {
      while (end < log.length) {
        end = Math.min(log.length, end + randomInt(random, 0, 5));
        const copy = log.slice(Math.max(0, end - 250), end);
        for (let i = randomInt(random, 0, 4); i > 0; i--) await Promise.resolve();
        returned.push(...(await getLastLog(client, 's', copy)));
      }
    };
    await Promise.all(Array.from({ length: 64 }, caller));
    returned.push(...(await getLastLog(client, 's', log.slice(-250))));
    expect([...returned].sort()).toEqual([...log].sort());
  });
});

describe('a log position', () => {
  it('equals the number of records returned so far, for any growth and rotation of a log of distinct records', () => {
    const steps = fc.array(
      fc.record({ grow: fc.nat({ max: 40 }), rotate: fc.nat({ max: 30 }), stale: fc.nat({ max: 10 }) }),
      { maxLength: 12 },
    );
    fc.assert(
      fc.property(steps, (list) => {
        let position = positionStart;
        let [start, end, returned] = [0, 0, 0];
        for (const { grow, rotate, stale } of list) {
          end += grow;
          // Not beyond what was returned: rotation does not eat what nobody has read.
          start = Math.min(start + rotate, Math.max(start, returned - 1), end);
          const to = Math.max(start, end - stale);
          const records = Array.from({ length: to - start }, (_, i) => `record ${start + i}`);
          const from = findPosition(new HashedLog(records), position);
          expect(from).toBe(Math.min(Math.max(0, returned - start), records.length));
          if (from === records.length) continue;
          position = positionAfter(new HashedLog(records), from, position);
          returned = to;
          expect(position.total).toBe(returned);
          expect(position.tail.length).toBeLessThanOrEqual(tailMax);
        }
      }),
    );
  });

  it('survives encoding and decoding, and truncated bytes are rejected', () => {
    const position = positionAfter(new HashedLog(logOf(700)), 100, positionStart);
    const bytes = encodePosition(position);
    expect(decodePosition(bytes)).toEqual(position);
    expect(bytes.length).toBeLessThan(5_000);
    expect(() => decodePosition(bytes.subarray(1))).toThrow();
    expect(() => decodePosition(bytes.subarray(0, bytes.length - 1))).toThrow();
  });
});
