import { expect, test } from 'vitest';
import { writeConcurrently } from '../../testing/faults.ts';
import { startCli } from '../../testing/test-cli.ts';

test('the commands set, remove and print fields, and other commands name the type', async () => {
  const cli = await startCli();
  expect(await cli.line('map get k')).toMatchObject({ code: 2 });
  await cli.line('map update k __proto__=a=b n:=3 gone:=null {"tags":["x"]} -', { input: '{"in":true}' });
  await cli.line('map remove k gone in absent');
  const json = '{"__proto__":"a=b","n":3,"tags":["x"]}';
  expect((await cli.line('map get k')).out).toBe(`${json}\n`);
  expect((await cli.line('map get k -o json')).out).toContain(`"view":{"type":"map","fields":${json}}`);
  expect((await cli.line('kv ls')).out).toMatch(/k +map /);
  expect((await cli.line('kv get k')).err).toContain('skerry map get k');
  for (const [argument, problem] of [
    ['name', 'expected NAME=TEXT'],
    ['name:=Ana', 'write name=TEXT'],
    ['name:=1,"other":2', 'not valid JSON'],
    ['id:=9007199254740993', 'write it as a string'],
    ['{"a":', 'must be a JSON object'],
  ] as const)
    expect(await cli.line(`map update k ${argument}`)).toMatchObject({
      code: 1,
      err: expect.stringContaining(problem),
    });
  expect((await cli.line('map get k')).out).toBe(`${json}\n`);
});

test('wrong JSON is explained with its place, and a space around a name is refused', async () => {
  const cli = await startCli();
  const errorOf = async (argument: string, input = ''): Promise<string> =>
    (await cli.run(['map', 'update', 'k', argument], { input })).errors();
  expect(await errorOf('-', '{\n  "a": 1,\n}')).toMatch(/standard input is not valid JSON.* line 3, column 1/);
  expect(await errorOf('{"a": 1 // one\n}')).toMatch(/line 1, column 9/);
  expect(await errorOf('tags:=[1,]')).toMatch(/tags is not valid JSON.*column 4/);
  for (const argument of ['name = Ana', 'visits := 3', ' name=Ana', '=Ana'])
    expect(await errorOf(argument)).toContain('without spaces');
  expect((await cli.run(['doc', 'edit', 'k', 'user.name = Ana'])).errors()).toContain('without spaces');
  const rule = ['access', 'binding', 'set', 'ops', '--issuer', 'corp', '--role', 'r', '--claim', 'groups = ops'];
  expect((await cli.run(rule)).errors()).toContain('without spaces');
  expect(await cli.line('map get k')).toMatchObject({ code: 2 });
  expect(await errorOf('first name= Ana')).toBe('');
  expect((await cli.line('map get k')).out).toBe('{"first name":" Ana"}\n');
});

test('an import refuses a line that repeats a member, except among the fields of a map', async () => {
  const cli = await startCli();
  const { err } = await cli.line('kv import -', { input: '{"key":"a","value":"1","key":"b"}\n' });
  expect(err).toContain('"key" must occur only once');
  await cli.line('kv import -', { input: '{"key":"m","type":"map","fields":{"a":1,"a":2}}\n' });
  expect((await cli.line('map get m')).out).toBe('{"a":2}\n');
});

test('an import gives each map exactly the exported fields', async () => {
  const cli = await startCli();
  const json = '{"__proto__":{"a":1},"large":1152921504606847000,"n":1}';
  await cli.line(`map update full ${json}`);
  await cli.line('map update empty {}');
  const { out: input } = await cli.line('kv export -');
  expect(input).toContain(`{"key":"full","type":"map","fields":${json}}\n`);
  await cli.line('map update full n:=2 extra=x');
  await cli.line('map remove full __proto__ large');
  await cli.db.delete('empty');
  expect(await cli.line('kv import -', { input })).toMatchObject({ code: 0 });
  expect((await cli.line('kv export -')).out).toBe(input);
  for (const fields of ['[]', '{"id":9007199254740993}'])
    expect((await cli.line('kv import -', { input: `{"key":"bad","type":"map","fields":${fields}}\n` })).code).toBe(1);
  expect(await cli.keys()).toEqual(['empty', 'full']);
});

test('restoring a conflict writes only the field that lost', async () => {
  const cli = await startCli({ nodes: [1, 1] });
  await writeConcurrently(cli, [
    (db) => db.map('k').update({ plan: 'free', name: 'Ana' }),
    (db) => db.map('k').update({ plan: 'pro' }),
  ]);
  await cli.db.map('k').update({ name: 'Bo' });
  expect((await cli.line('conflicts explain k')).out).toContain('lost: the fields {"plan":"free"}, written');
  expect((await cli.line('conflicts ls -o json')).out).toContain('"field":"plan"');
  expect(await cli.line('conflicts restore k')).toMatchObject({ code: 0 });
  expect((await cli.db.map('k').get()).value).toEqual({ plan: 'free', name: 'Bo' });
});
