import { expect, test } from 'vitest';
import { runOnce, startCli } from '../../testing/test-cli.ts';

const later = '2100-01-01T00:00:00.000Z';
const laterMs = Date.parse(later);

test('every write takes a deadline, which only a set replaces by default', async () => {
  const cli = await startCli();
  const writes = [
    'kv set a v',
    'kv swap b v --absent',
    'counter add c',
    'set add d v',
    'flag enable e',
    'multi set f v',
    'doc set g {"a":1}',
    'doc edit h a=1',
  ];
  const deadlines = async (): Promise<unknown[]> => (await cli.entries()).map(({ expiresAtMs }) => expiresAtMs);
  for (const write of writes)
    expect((await cli.line(`${write} --expires-at ${later}`)).out, write).toContain(`\texpires ${later}\n`);
  for (const write of writes.with(1, 'kv swap b w v')) await cli.line(write);
  expect(await deadlines()).toEqual([undefined, ...Array<number>(7).fill(laterMs)]);
  for (const write of writes.with(1, 'kv swap b v w').slice(1)) await cli.line(`${write} --expires-in never`);
  expect(await deadlines()).toEqual(writes.map(() => undefined));
});

test('reads show the deadline that kv expire sets, and kv get keeps it out of standard output', async () => {
  const cli = await startCli();
  await cli.db.set('s/a', 'v');
  await cli.line(`kv expire s/a --expires-at ${laterMs}`);
  expect(await cli.line('kv get s/a')).toEqual({ code: 0, out: 'v\n', err: `expires ${later}\n` });
  const reads = ['kv ls', 'kv history s/a', 'kv watch s/a --from-state --count 1', 'changes s/ --since 2000-01-01'];
  for (const read of reads) expect((await cli.line(read)).out, read).toContain(`expires ${later}`);
  for (const read of [...reads, 'kv get s/a'])
    expect((await cli.line(`${read} -o json`)).out, read).toContain(`"expiresAtMs":${laterMs}`);
  await cli.line('kv expire s/a never');
  expect(await cli.line('kv get s/a')).toEqual({ code: 0, out: 'v\n', err: '' });
});

test('an expiry is marked in a watch, the history and the changes, and kv expire cannot undo it', async () => {
  const cli = await startCli();
  await cli.line('kv set s/a v --expires-in 5s');
  const watch = await cli.watch(['kv', 'watch', 's/a', '--count', '1'], () => cli.cluster.advance(6_000));
  expect(watch.printed()).toBe('s/a\t(expired)\n');
  expect((await cli.line('kv history s/a')).out).toContain('(expired)\n');
  expect((await cli.line('kv history s/a -o json')).out).toContain('"expired":true');
  expect((await cli.line('changes s/ --since 2000-01-01')).out).toMatch(/changed s\/a .*\n.* s\/a expired\n$/);
  expect(await cli.line('kv expire s/a 1h')).toEqual({
    code: 2,
    out: '',
    err: 'refused: the key does not exist, or has expired\n',
  });
});

test('kv del removes expired values, and counts them in its confirmation', async () => {
  const cli = await startCli();
  for (const key of ['s/a', 's/b']) await cli.db.set(key, 'v', { expiresInMs: 100 });
  await cli.cluster.advance(1_000);
  expect((await cli.line('kv del s/a')).out).toBe('there was no such key\n');
  expect(await cli.line('kv del s/ --prefix')).toMatchObject({ code: 2, err: expect.stringContaining('(1 expired)') });
  await cli.line('kv del s/ --prefix --yes');
  expect((await cli.db.list('s/', { withExpired: true })).entries).toEqual([]);
});

test('every write refuses a deadline that has passed, unless --allow-expired is given', async () => {
  const cli = await startCli({ wallMs: Date.UTC(2030, 0) });
  const writesAt = (ms: number): string[] => [
    ...[
      `kv set a${ms} v`,
      `kv swap b${ms} v --absent`,
      `counter add c${ms}`,
      `set add d${ms} v`,
      `flag enable e${ms}`,
      `multi set f${ms} v`,
      `map update g${ms} a=1`,
      `doc set h${ms} {"a":1}`,
      `doc edit i${ms} a=1`,
      `doc copy source j${ms}`,
      'kv expire source',
    ].map((write) => `${write} --expires-at ${ms}`),
    `kv txn {"then":[{"counter":"k${ms}","add":1,"expiresAtMs":${ms}}]}`,
  ];
  await cli.db.document('source').save({ a: 1 });
  for (const write of writesAt(laterMs)) expect(await cli.line(write), write).toMatchObject({ code: 0, err: '' });
  const expired = writesAt(Date.UTC(2029, 0));
  const versions = async (): Promise<string[]> =>
    (await cli.db.list('', { withExpired: true, keysOnly: true })).entries.map(
      ({ key, version, expiresAtMs }) => `${key} ${version} ${expiresAtMs}`,
    );
  const before = await versions();
  for (const write of expired)
    expect(await cli.line(write), write).toMatchObject({ code: 2, err: expect.stringContaining('--allow-expired') });
  expect(await versions()).toEqual(before);
  for (const write of expired)
    expect(await cli.line(`${write} --allow-expired`), write).toMatchObject({ code: 0, err: '' });
});

test('only a write that is not global is advised to add --allow-expired', async () => {
  const cli = await startCli({ nodes: [1, 1] });
  const past = Date.UTC(2020, 0);
  const swap = `kv swap k v --absent --expires-at ${past}`;
  const set = `kv set k v --expires-at ${past}`;
  const txn = `kv txn {"if":[{"key":"k","value":null}],"then":[{"set":"k","value":"v","expiresAtMs":${past}}]}`;
  for (const write of [swap, txn, `${set} --wait-regions global`])
    expect(await cli.line(write), write).toMatchObject({ code: 2, err: expect.stringMatching(/was changed\.\n$/) });
  for (const write of [set, `${swap} --scope region`, `${txn} --scope region`])
    expect(await cli.line(write), write).toMatchObject({ code: 2, err: expect.stringContaining('--allow-expired') });
});

test.each([
  ['kv set a v --ttl 1h', 'kv set a v --expires-in 1h'],
  ['kv set a v --expires-in 3600', 'with a unit'],
  ['kv set a v --expires-at 4102444800', 'not seconds'],
  ['kv set a v --expires-at 202712240900', 'such as 2027-12-24T09:00Z'],
  ['counter add a --expires-at 20271224090000', 'such as 2027-12-24T09:00Z'],
  ['kv expire a 1798901674s', 'use --expires-at'],
  [`kv set a v --expires-in 1h --expires-at ${later}`, 'cannot be used with'],
  ['kv swap a v --delete --expires-in 1h', 'cannot be used with'],
  ['bounded add a --expires-in 1h', 'unknown option'],
  ['kv expire a', 'exactly one deadline'],
])('%s is a usage error', async (line, message) => {
  const run = await runOnce(line.split(' '));
  expect([run.code, run.errors()]).toEqual([1, expect.stringContaining(message)]);
});
