import { partitionId, replicaId } from '@skerry/base';
import { partitionOf } from '@skerry/protocol';
import type { KeyAnswer, Seen } from '@skerry/replica';
import { afterEach, describe, expect, test } from 'vitest';
import { HttpApiHarness } from '../testing/http-api-harness.ts';
import { CausalToken, sessionHeader } from './causal-token.ts';

type SeenPartition = Seen['partitions'][number];

/** The positions of origins 10 and 11, and the promoted writes of replica 1. */
function seen(partition: number, [ten, eleven]: readonly [number, number], settled: number): SeenPartition {
  return {
    partition: partitionId(partition),
    positions: [
      { origin: replicaId(10), sequence: ten },
      { origin: replicaId(11), sequence: eleven },
    ],
    promoted: { replica: replicaId(1), sequence: settled },
  };
}
const accepted = (dot: string, partition = 0): KeyAnswer => ({
  kind: 'key',
  valid: true,
  timeout: false,
  value: null,
  version: '1',
  receipt: `region-1:${partition}:${dot}`,
});

describe('a session token', () => {
  test("remembers that it read a value before the value's log entry was applied, until a node has applied that entry", () => {
    const token = CausalToken.parse('0:a-5+70000000a-9:', 4);
    token.mergeApplied(seen(0, [8, 1], 0));
    expect(token.toString()).toBe('0:a-8+70000000a-9+b-1:');
    token.mergeApplied(seen(0, [9, 1], 0));
    expect(token.toString()).toBe('0:a-9+b-1:');
  });

  test('keeps the highest log position of each originating replica', () => {
    const token = CausalToken.parse('', 4);
    token.mergeApplied(seen(0, [5, 300], 0));
    token.mergeApplied(seen(0, [7, 200], 0));
    expect(token.toString()).toBe('0:a-7+b-300:');
    expect(token.after(0)[0]).toEqual({
      partition: 0,
      positions: [
        { origin: 10, sequence: 7 },
        { origin: 11, sequence: 300 },
      ],
      dots: [],
    });
    expect(token.after(1)).toEqual([]);
  });

  test('keeps each quorum-less write of the session until a node reports that it has applied the write', () => {
    const token = CausalToken.parse('', 4);
    token.mergeApplied(seen(0, [5, 0], 0));
    for (const dot of ['000000000001-3', '000000000001-4', '000000000002-1']) token.recordWrite(accepted(dot));
    expect(token.toString()).toBe('0:a-5+b-0:1-3+1-4+2-1');
    token.mergeApplied(seen(0, [6, 0], 3));
    expect(token.toString()).toBe('0:a-6+b-0:1-4+2-1');
    token.recordWrite({ ...accepted(''), receipt: 'opaque' });
    expect(token.after(0)[0]?.dots).toEqual([
      { replica: 1, sequence: 4 },
      { replica: 2, sequence: 1 },
    ]);
  });

  test('updates one partition without changing the others, and round-trips through its text', () => {
    const text = '3:a-1:ff-2/0:a-5+b-0:';
    const token = CausalToken.parse(text, 4);
    expect(token.toString()).toBe(text);
    token.mergeApplied(seen(0, [6, 0], 9));
    expect(token.toString()).toBe('3:a-1:ff-2/0:a-6+b-0:');
    expect(CausalToken.parse(token.toString(), 4).after(3)[0]).toEqual({
      partition: 3,
      positions: [{ origin: 10, sequence: 1 }],
      dots: [{ replica: 255, sequence: 2 }],
    });
  });

  test('keeps at most 100 pending writes, so that it fits in a header', () => {
    const token = CausalToken.parse('', 4);
    for (let sequence = 1; sequence <= 150; sequence++) token.recordWrite(accepted(`000000000001-${sequence}`));
    expect(token.after(0)[0]?.dots.map(({ sequence }) => sequence)).toEqual(
      Array.from({ length: 100 }, (_, at) => at + 51),
    );
  });

  test("stays within nginx's limit for all headers by dropping its oldest partitions first", () => {
    const token = CausalToken.parse('', 1_024);
    for (let round = 1; round <= 100; round++)
      for (let partition = 0; partition < 200; partition++) {
        token.recordWrite(accepted(`ffffffffff01-${round}`, partition));
        token.mergeApplied({ ...seen(partition, [1_000_000, 1_000_000], 0), partition: partitionId(partition) });
      }
    const text = token.toString();
    expect(text.length).toBeGreaterThan(2_000);
    expect(text.length).toBeLessThanOrEqual(2_800);
    const again = CausalToken.parse(text, 1_024);
    expect(again.after(null).at(-1)?.partition).toBe(199);
    expect(again.after(0)).toEqual([]);
    expect(again.after(199)[0]?.dots.at(-1)?.sequence).toBe(100);
  });

  test.each([
    '0',
    '0:a-5',
    '0:a:',
    '0:a-5+:',
    '0:a-5:1-',
    '0:x-5:',
    '4:a-5:',
    '0:a-99999999999999999:',
    '0:1000000000000-1:',
    '0:a-5:/',
    '01:a-5:',
  ])('is refused if its text is %j', (text) => {
    expect(() => CausalToken.parse(text, 4)).toThrow('BAD_REQUEST');
  });
});

describe('a session over HTTP', () => {
  let harness: HttpApiHarness;
  afterEach(() => harness.api.terminate());
  const key = Array.from({ length: 20 }, (_, at) => `k${at}`).find((name) => partitionOf(name, 4) === 2) ?? '';

  test('is returned with every response about a key, and applies to reads but not to plain writes', async () => {
    harness = new HttpApiHarness(() => ({ kind: 'key', valid: true, timeout: false, value: null, version: null }));
    harness.seen = { version: 1, partitions: [seen(0, [9, 9], 9), seen(2, [5, 300], 0)] };
    const written = await harness.call('PUT', `/v1/kv/${key}`, { body: 'v' });
    expect(written.headers[sessionHeader]).toBe('2:a-5+b-300:');
    const headers = { [sessionHeader]: '2:c-8:1-3' };
    for (const path of ['kv', 'counter']) {
      const { headers: told } = await harness.call('GET', `/v1/${path}/${key}?timeout=70`, { headers });
      expect(told[sessionHeader]).toBe('2:c-8+a-5+b-300:1-3');
    }
    await harness.call('DELETE', `/v1/kv/${key}`, { headers });
    const after = {
      partitions: [{ partition: 2, positions: [{ origin: 12, sequence: 8 }], dots: [{ replica: 1, sequence: 3 }] }],
      waitMs: null,
    };
    expect(harness.requests.map((request) => [request.operation.kind, request.after])).toEqual([
      ['set', undefined],
      ['get', after],
      ['read', after],
      ['delete', undefined],
    ]);
  });

  test('truncates its token if the log positions of a single partition exceed the header limit', async () => {
    harness = new HttpApiHarness(() => ({ kind: 'key', valid: true, timeout: false, value: null, version: null }));
    const headerAfter = async (count: number): Promise<unknown> => {
      const session = `2:${Array.from({ length: count }, (_, at) => `${(2 ** 47 + at).toString(16)}-${2 ** 45}`).join('+')}:`;
      const { headers } = await harness.call('GET', `/v1/kv/${key}`, { headers: { [sessionHeader]: session } });
      return headers[sessionHeader];
    };
    expect(await headerAfter(64)).toHaveLength(1_794);
    expect(await headerAfter(65)).toHaveLength(1_794);
  });

  test('includes an accepted quorum-less write in its token', async () => {
    harness = new HttpApiHarness(() => accepted('000000000001-7', 2));
    harness.seen = { version: 1, partitions: [seen(2, [5, 0], 6)] };
    const { headers } = await harness.call('PUT', `/v1/flag/${key}?consistent=false`, { body: { enabled: true } });
    expect(headers[sessionHeader]).toBe('2:a-5+b-0:1-7');
  });

  test('reports once that its writes were lost, and continues with the positions of the node', async () => {
    harness = new HttpApiHarness(({ operation, after }) => {
      if (operation.kind === 'set') return accepted('000000000002-7', 2);
      if (operation.kind === 'replicated') return { kind: 'error', code: 'WRITES_LOST', detail: '' };
      const lacks =
        after !== undefined && 'partitions' in after && after.partitions.some(({ dots }) => dots.length > 0);
      return {
        kind: 'key',
        valid: true,
        timeout: false,
        value: Uint8Array.of(1),
        version: '1',
        ...(lacks && { behind: true }),
      };
    });
    harness.life = 0xabc;
    harness.seen = { version: 1, partitions: [seen(0, [3, 3], 0), seen(2, [5, 4], 0)] };
    const written = await harness.call('PUT', `/v1/kv/${key}?consistent=false`, { body: 'v' });
    expect(written.headers[sessionHeader]).toBe('2:a-5+b-4+2000abc-0:2-7');
    const read = (session: unknown) =>
      harness.call('GET', `/v1/kv/${key}`, { headers: { [sessionHeader]: String(session) } });
    const { headers } = await read(`0:a-9:/${String(written.headers[sessionHeader])}`);
    expect(harness.requests.at(-1)?.after).toMatchObject({ partitions: [{ partition: 0 }, { partition: 2 }] });
    expect(headers).toMatchObject({
      'skerry-behind': 'true',
      'skerry-writes-lost': 'true',
      [sessionHeader]: '0:a-3+b-3:/2:a-5+b-4:',
    });
    const next = await read(headers[sessionHeader]);
    expect([next.headers['skerry-behind'], next.headers['skerry-writes-lost']]).toEqual([undefined, undefined]);
  });

  test('is refused if its token names a partition that the cluster does not have', async () => {
    harness = new HttpApiHarness(() => ({ kind: 'done' }));
    const response = await harness.call('GET', '/v1/kv/k', { headers: { [sessionHeader]: '4:a-5:' } });
    expect(response).toMatchObject({ status: 400, body: { code: 'BAD_REQUEST' } });
    expect(harness.requests).toEqual([]);
  });

  test('gets the behind flag if its node cannot catch up in time', async () => {
    harness = new HttpApiHarness(() => ({
      kind: 'key',
      valid: true,
      timeout: false,
      value: null,
      version: '1',
      behind: true,
    }));
    expect(
      (await harness.call('GET', '/v1/kv/k?timeout=5', { headers: { [sessionHeader]: '0:a-5:' } })).body,
    ).toMatchObject({ behind: true });
  });
});

test('after a partition split, a session token records only the log positions of the half that contains the key', () => {
  const shown = (rank: number, sequence: number) => ({
    origin: replicaId(rank * 2 ** 40 + 10),
    sequence: rank * 2 ** 40 + sequence,
  });
  const key = ['a', 'b', 'c', 'd'].find((one) => partitionOf(one, 2) === 1)!;
  const token = new CausalToken();
  const [ofOther, ofKey] = [1, 2].map((rank) => rank * 2 ** 40 + 1);
  for (const sequence of [ofOther, ofKey]) token.recordWrite(accepted(`000000000001-${sequence}`));
  token.mergeApplied(
    { ...seen(0, [0, 0], ofKey!), positions: [shown(1, 7), shown(2, 9), shown(0, 7)] },
    { key, roots: 1 },
  );
  expect(token.after(0)[0]).toEqual({
    partition: 0,
    positions: [shown(2, 9)],
    dots: [{ replica: 1, sequence: ofOther }],
  });
});
