import { expect, test } from 'vitest';
import { startCli } from '../../testing/test-cli.ts';

test('doc get warns of a full history, doc info measures it, and doc copy keeps the values and the deadline', async () => {
  const cli = await startCli({ limits: { valueBytesMax: 2_048 } });
  const content = { at: new Date(5), big: 2n ** 60n, bytes: new Uint8Array(500), none: null };
  const document = cli.db.document('worn');
  const { expiresAtMs } = await document.save(content, { expiresInMs: 3_600_000 });
  expect((await cli.run(['doc', 'get', 'worn'])).errors()).not.toContain('history');
  await document.save({ ...content, bytes: new Uint8Array(450).fill(1) });
  await document.save(content);
  const { history } = await document.get();
  expect((await cli.run(['doc', 'get', 'worn'])).errors()).toMatch(
    /history is \d+% full.*skerry doc copy worn NEW-KEY/,
  );
  expect((await cli.run(['doc', 'info', 'worn'])).printed()).toBe(
    `history ${history?.percent}% full: 6 of 100000 operations, ${history?.bytes} of 2048 bytes\n`,
  );
  expect(JSON.parse((await cli.run(['doc', 'get', 'worn', '-o', 'json'])).printed())).toMatchObject({ history });

  expect((await cli.run(['doc', 'copy', 'worn', 'new'])).code).toBe(0);
  expect(await cli.db.document('new').get()).toMatchObject({ value: content, expiresAtMs, history: { operations: 4 } });
  for (const [from, problem] of [
    ['worn', 'new already exists'],
    ['none', 'none does not exist'],
  ] as const) {
    const run = await cli.run(['doc', 'copy', from, 'new']);
    expect([run.code, run.errors()]).toEqual([2, expect.stringContaining(problem)]);
  }
});

test.for([true, false])('content that alone is too large must be divided (consistent: %s)', async (consistent) => {
  const { db } = await startCli();
  const change = { type: 'document', action: 'change', bytes: Uint8Array.of(1), operations: 100_001 } as const;
  await expect(db['typed'].update('new', change, { consistent })).rejects.toThrow(
    /limit is 100000; divide the content of "new" among several keys\)$/,
  );
});

test('doc conflicts lists the values that lost, with control characters escaped', async () => {
  const cli = await startCli();
  expect((await cli.run(['doc', 'conflicts', 'd'])).code).toBe(2);
  await cli.line('doc set d {"n":1}');
  expect((await cli.run(['doc', 'conflicts', 'd'])).printed()).toBe('no conflicts\n');
  const name = 'a\u001bb';
  await Promise.all(
    [cli.db, await cli.cluster.connect()].map((db, at) => db.document('d').change((draft) => (draft[name] = at))),
  );
  const value = (await cli.db.document('d').get()).value?.[name] as number;
  const table = (await cli.run(['doc', 'conflicts', 'd'])).printed();
  expect(table).toMatch(new RegExp(`^PATH +VALUE +LOST\\na\\\\\\w+b +${value} +${1 - value}\\n$`));
  expect(JSON.parse((await cli.run(['doc', 'conflicts', 'd', '-o', 'json'])).printed())).toMatchObject({
    conflicts: [{ path: [name], value, lost: [1 - value] }],
  });
});
