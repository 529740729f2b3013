import { describe, expect, test } from 'vitest';
import { takeDown } from '../../testing/faults.ts';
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
    ['kv ls', 'Only kv get, kv set, kv del, kv swap and kv txn can be global.'],
    ['kv expire k 1h', 'Only kv get, kv set, kv del, kv swap and kv txn can be global.'],
    ['counter add k 1', 'Only kv get, kv set, kv del, kv swap and kv txn can be global.'],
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

describe.each([
  ['kv swap', (value: string) => `kv swap k ${value} --absent`],
  ['kv txn', (value: string) => `kv txn {"if":[{"key":"k","version":null}],"then":[{"set":"k","value":"${value}"}]}`],
])('%s', (_, claim) => {
  test('has one winner by default, and does not warn when another region serves it', async () => {
    const cli = await startCli({ nodes: [1, 1, 1] });
    cli.cluster.cut('region-1');
    cli.region = 'region-2';
    expect(await cli.line(`${claim('a')} --home region-1`)).toMatchObject({
      code: 0,
      err: expect.not.stringContaining('this response comes from'),
    });
    cli.region = 'region-3';
    for (const flags of ['--scope global', global]) expect((await cli.line(`${claim('b')} ${flags}`)).code).toBe(2);
  });

  test('names the missing region when it times out, and works there with --scope region', async () => {
    const cli = await startCli({ nodes: [1, 1] });
    await takeDown(cli, 'region-2');
    await cli.cluster.advance(10_000);
    expect(await cli.line(`${claim('a')} --timeout 2s --no-failover`)).toMatchObject({
      code: 3,
      err: expect.stringMatching(/^timeout, not applied.*\n.*but region-2 is unreachable.*\nwith --scope region/),
    });
    expect(await cli.line(`${claim('b')} --scope region`)).toMatchObject({ code: 0 });
    expect(await cli.text('k')).toBe('b');
  });
});

test('a condition on several keys is a usage error without --scope region, so it is not mistaken for a failed condition', async () => {
  const cli = await startCli({ nodes: [1, 1] });
  const line = 'kv txn {"if":[{"key":"a","version":null}],"then":[{"set":"b","value":"v"}]}';
  expect(await cli.line(line)).toMatchObject({ code: 1, err: expect.stringMatching(/SCOPE_REQUIRED.*--scope region/) });
  expect((await cli.line(`${line} --scope region`)).code).toBe(0);
});

test('a regional swap that depends on an undecided global write exits like a timeout', async () => {
  const cli = await startCli({ nodes: [1, 1] });
  await cli.line('kv swap k first --absent');
  cli.cluster.cut('region-1');
  expect((await cli.line('kv swap k second first --timeout 10s')).err).toContain('undecided');
  expect(await cli.line('kv swap k third first --scope region --timeout 2s')).toMatchObject({
    code: 3,
    err: expect.stringContaining('NO_MAJORITY'),
  });
});
