import { expect, test } from 'vitest';
import { runOnce, startCli } from '../../testing/test-cli.ts';

const sale = (take: number): string =>
  JSON.stringify({
    then: [
      { boundedCounter: 'stock', take },
      { counter: 'sold', add: take },
      { setOf: 'codes', add: '/w==', encoding: 'base64' },
    ],
    else: [
      { read: 'sold', type: 'counter' },
      { read: 'codes', type: 'set' },
    ],
  });

test('kv txn prints the results of the branch that ran, and names a share that is too small', async () => {
  const cli = await startCli();
  await cli.db.boundedCounter('stock').add(3);
  expect(await cli.line(`kv txn ${sale(2)}`)).toMatchObject({ code: 0, out: expect.stringContaining('\nsold\t2\n') });
  expect(await cli.line(`kv txn ${sale(2)}`)).toEqual({
    code: 2,
    out: 'sold\t2\ncodes\t{"type":"set","elementsBase64":["/w=="]}\n',
    err: "else ran, because this region's share of stock is too small\n",
  });
  expect(JSON.parse((await cli.line(`kv txn ${sale(2)} -o json`)).out)).toMatchObject({
    succeeded: false,
    short: ['stock'],
  });
});

test.each([
  ['{"then":[{"counter":"a"}]}', 'then: 0: a step with "counter": key needs either "add"'],
  ['{"if":[{"key":"a","value":"1"}],"if":[],"then":[{"delete":"a"}]}', '"if" must occur only once'],
  ['{"then":[],}', 'in line 1, column 12'],
  ['{"then":[{"set":"a","value":"!","encoding":"base64"}]}', 'not valid base64'],
])('kv txn rejects %s', async (json, message) => {
  const run = await runOnce(['kv', 'txn', json]);
  expect([run.code, run.errors()]).toEqual([1, expect.stringContaining(message)]);
});
