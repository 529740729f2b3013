import { describe, expect, test } from 'vitest';
import { startCli } from '../../testing/test-cli.ts';

const global = '--wait-regions global';

describe(global, () => {
  test('lets one region win a swap, and every region read, replace and delete the value', async () => {
    const cli = await startCli({ nodes: [1, 1, 1], latencyMs: 40 });
    const runIn = (region: string, line: string): ReturnType<typeof cli.line> => {
      cli.region = region;
      return cli.line(`${line} ${global}`);
    };
    const regions = ['region-1', 'region-2', 'region-3'];
    const claims = [];
    for (const region of regions) claims.push((await runIn(region, `kv swap name ${region} --absent`)).code);
    expect(claims).toEqual([0, 2, 2]);
    expect(await runIn('region-2', 'kv set name other')).toMatchObject({ code: 0, err: '' });
    expect(await runIn('region-3', 'kv get name')).toEqual({ code: 0, out: 'other\n', err: '' });
    expect(await runIn('region-3', 'kv del name')).toMatchObject({ code: 0, err: '' });
    expect((await runIn('region-1', 'kv get name')).code).toBe(2);
    const options = ['swap', 'set', 'get', 'delete'].map((call) => cli.calls.argumentsOf(call as 'get')[0]?.at(-1));
    expect(options).toMatchObject(options.map(() => ({ regions: 'global' })));
  });

  test('prints a ticket after a timeout, which another region resolves', async () => {
    const cli = await startCli({ nodes: [1, 1, 1], latencyMs: 40 });
    await cli.line(`kv set name first ${global}`);
    cli.cluster.cut('region-1');
    const { code, out } = await cli.line(`kv set name second ${global} --timeout 300 -o json`);
    const { outcome, ticket } = JSON.parse(out) as { outcome: string; ticket: string };
    expect([code, outcome]).toEqual([3, 'undecided']);
    cli.region = 'region-2';
    expect(await cli.line(`resolve ${ticket}`)).toEqual({
      code: 3,
      out: '',
      err: 'not applied: the write had no effect and is safe to retry\n',
    });
    expect(JSON.parse((await cli.line(`resolve ${ticket} -o json`)).out)).toMatchObject({ outcome: 'notApplied' });
    cli.cluster.heal();
    cli.region = 'region-1';
    expect((await cli.line(`kv get name ${global}`)).out).toBe('first\n');
  });

  test('fails over without a warning, even with --no-failover', async () => {
    const cli = await startCli({ nodes: [1, 1, 1] });
    await cli.line(`kv set name first ${global}`);
    cli.script = (db) => ({
      get: (key, options) => {
        cli.cluster.stop('region-1');
        return db.get(key, options);
      },
    });
    expect(await cli.line(`kv get name ${global} --no-failover`)).toEqual({ code: 0, out: 'first\n', err: '' });
  });

  test.each([
    ['kv ls', 'Only kv get, kv set, kv del and kv swap can be global.'],
    ['kv expire k 1h', 'Only kv get, kv set, kv del and kv swap can be global.'],
    ['counter add k 1', 'Only kv get, kv set, kv del and kv swap can be global.'],
    ['kv del k --prefix --yes', 'applies to one key, not to --prefix'],
    ['kv set k other --local', 'cannot be combined with --local'],
    ['kv get k --revision 1', 'applies only to get, set, delete and swap of one plain value'],
  ])('is refused by %s', async (line, reason) => {
    const cli = await startCli();
    await cli.db.set('k', 'v');
    const { code, err } = await cli.line(`${line} ${global}`);
    expect(err).toContain(reason);
    expect([code === 0, await cli.pairs()]).toEqual([false, ['k=v']]);
  });
});
