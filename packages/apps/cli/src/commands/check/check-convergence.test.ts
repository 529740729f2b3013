import { SkerryError, type Client } from '@skerry/client';
import { describe, expect, test } from 'vitest';
import { startCli, type Run, type TestCli } from '../../testing/test-cli.ts';

let cli: TestCli;
/** A client of `region-2`. */
let other: Client;

async function start(nodes: readonly number[] = [2, 1]): Promise<void> {
  cli = await startCli({ nodes });
  other = await cli.cluster.connect('region-2');
  for (const key of ['a', 'b']) await cli.db.set(key, '1');
  await cli.cluster.converged();
}

/** Partitions the regions, and writes `a` in `region-2` only. */
async function diverge(value: string): Promise<void> {
  cli.cluster.cut('region-2');
  await other.set('a', value);
}

function scriptNode(node: string, script: TestCli['script']): void {
  cli.script = (db) => (db.connection?.node === node ? script(db) : {});
}

function check(...args: readonly string[]): Promise<Run> {
  return cli.run(['check', 'convergence', ...args]);
}

describe('check convergence', () => {
  test('exits with 0 when all nodes of all regions have the same keys, versions and values', async () => {
    await start();
    const run = await check();
    expect([run.code, run.printed(), run.errors()]).toEqual([0, 'equal: 2 keys on 3 nodes of 2 regions\n', '']);
    expect([cli.connections.length, cli.calls.argumentsOf('close').length]).toEqual([4, 4]);
  });

  test('fails while a region has a member whose address the connected node does not know', async () => {
    await start([1, 2]);
    cli.script = (db) => ({
      regions: async (options) =>
        (await db.regions(options)).map((one) => ({
          ...one,
          nodes: one.nodes.filter(({ node }) => node !== 'region-2-2'),
        })),
    });
    const run = await check('--timeout', '1');
    expect([run.code, run.errors()]).toEqual([1, 'not compared: region-2-2: its address is not known yet\n']);
  });

  test("exits with 1 and prints each node's value for the differing keys only", async () => {
    await start();
    await diverge('2');
    await other.delete('b');
    await other.set('c', '3');
    const run = await check('--timeout', '1', '--limit', '2');
    expect(run.code).toBe(1);
    expect(
      run
        .printed()
        .split('\n')
        .map((line) => line.split(/ {2,}/)),
    ).toEqual([
      ['KEY', 'VERSION', 'VALUE', 'NODES'],
      ['a', await cli.version('a'), '1', 'region-1-1, region-1-2'],
      ['a', (await other.get('a')).version, '2', 'region-2-1'],
      ['b', await cli.version('b'), '1', 'region-1-1, region-1-2'],
      ['b', '-', '(no key)', 'region-2-1'],
      ['3 of 3 keys differ on 3 nodes of 2 regions'],
      [''],
    ]);
    expect(JSON.parse((await check('--timeout', '1', '-o', 'json')).printed())).toMatchObject({
      equal: false,
      keys: 3,
      differing: 3,
      missing: [],
      pending: [],
      differingKeys: [
        { key: 'a', values: [{ node: 'region-1-1', value: { value: '1' } }, {}, { value: { value: '2' } }] },
        {},
        {},
      ],
    });
  });

  test('fails if only the version of a key differs', async () => {
    await start();
    await diverge('1');
    expect(await check('--timeout', '1')).toMatchObject({ code: 1 });
  });

  test('waits until the nodes converge, and rereads only the keys that differed', async () => {
    await start();
    await diverge('2');
    const prefixes: string[] = [];
    scriptNode('region-1-1', (db) => ({
      list: async (prefix, options) => {
        if (prefixes.push(prefix) === 3) {
          cli.cluster.heal();
          await cli.cluster.converged();
        }
        return db.list(prefix, options);
      },
    }));
    const run = await check();
    expect([run.code, run.printed()]).toEqual([0, 'equal: 2 keys on 3 nodes of 2 regions\n']);
    // The other node of the region has responded to the second reread before the partition ends.
    expect(prefixes).toEqual(['', 'a', 'a', 'a']);
  });

  test('waits for pending quorum-less writes, and names the node that holds them', async () => {
    await start();
    // A node promotes its writes immediately while all nodes are up, so the script reports them.
    const reportPending = (countOf: (query: number) => number): void => {
      let queries = 0;
      scriptNode('region-2-1', (db) => ({
        status: async (options) => {
          const status = await db.status(options);
          const pending = countOf(++queries);
          return { ...status, partitions: status.partitions.map((partition) => ({ ...partition, pending })) };
        },
      }));
    };
    reportPending(() => 4);
    const late = await check('--timeout', '1');
    expect([late.code, late.errors(), late.printed()]).toEqual([
      1,
      'region-2-1 has 4 pending writes\n',
      'not known to be equal: 2 keys on 3 nodes of 2 regions\n',
    ]);
    reportPending((query) => (query < 4 ? 4 : 0));
    expect(await check()).toMatchObject({ code: 0 });
    // A write that was accepted during the comparison counts as well. The third query of each round follows the comparison.
    reportPending((query) => (query % 3 === 0 ? 1 : 0));
    expect(await check('--timeout', '1')).toMatchObject({ code: 1 });
  });

  test('fails if a node is unreachable or disconnects while it is read', async () => {
    await start();
    scriptNode('region-1-2', () => ({ list: () => Promise.reject(new SkerryError({ code: 'CONNECTION_LOST' })) }));
    const going = await check('--timeout', '1');
    expect([going.code, going.errors()]).toEqual([
      1,
      expect.stringMatching(/^not compared: region-1-2: CONNECTION_LOST/) as string,
    ]);
    cli.cluster.stop('region-1-2');
    const away = await check('--timeout', '1');
    expect([away.code, away.printed()]).toEqual([1, 'not known to be equal: 2 keys on 2 nodes of 2 regions\n']);
    expect(away.errors()).toMatch(/^not compared: region-1-2: NO_ENDPOINT/);
  });

  test('fails for a region without known nodes, and skips an evicted region', async () => {
    await start();
    await cli.cluster.finish(cli.db.addRegion('region-3', ['ws://127.0.0.1:1']));
    const run = await check('--timeout', '1');
    expect([run.code, run.errors()]).toEqual([1, 'not compared: region-3: no known nodes yet\n']);
    await cli.cluster.finish(cli.db.evictRegion('region-3'));
    expect(await check()).toMatchObject({ code: 0 });
    expect((await check()).errors()).toBe('not compared: region-3 is evicted\n');
  });

  test('compares only the regions in --region', async () => {
    await start();
    await diverge('2');
    expect((await check('--region', 'region-1')).printed()).toBe('equal: 2 keys on 2 nodes of 1 region\n');
    expect((await check('--region', 'region-9', '--timeout', '1')).errors()).toBe(
      'not compared: region-9: unknown region\n',
    );
    expect(await check('--region', 'region-1', '--all-regions')).toMatchObject({ code: 1 });
  });
});
