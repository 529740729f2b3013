import { describe, expect, test } from 'vitest';
import { listCommands } from '../testing/command-tree.ts';
import { runOnce, startCli } from '../testing/test-cli.ts';

const commands = await listCommands();

test('every command with a name such as del, remove or revoke has the alias rm', () => {
  const verb = /^(?:del|delete|remove|revoke|drop|destroy)\b/;
  const deleting = commands.filter(({ command }) => verb.test(command.name()));
  expect(deleting.map(({ path }) => path)).toEqual(expect.arrayContaining(['kv del', 'member remove']));
  for (const { path, command } of deleting)
    expect(command.aliases(), path).toContain(command.name().replace(verb, 'rm'));
});

test('member --help shows both aliases of remove', async () => {
  expect((await runOnce(['member', '--help'])).printed()).toContain('  remove|drain|rm [options] <node>');
});

test.each(['kv rm', 'rm', 'kv del'])('skerry %s deletes a key', async (words) => {
  const cli = await startCli();
  await cli.db.set('app/mode', 'fast');
  expect(await cli.line(`${words} app/mode`)).toEqual({ code: 0, out: 'deleted\n', err: '' });
  expect(await cli.keys()).toHaveLength(0);
});

test('a common flag before the command also applies to an alias', async () => {
  const cli = await startCli();
  expect((await cli.line('--endpoint ws://127.0.0.1:1 kv rm app/mode')).code).toBe(0);
  expect(cli.connections).toMatchObject([{ endpoints: ['ws://127.0.0.1:1'] }]);
});

describe('skerry set rm', () => {
  test('with a key and an element removes the element, without a warning', async () => {
    const cli = await startCli();
    await cli.line('set add tags red');
    await cli.line('set add tags blue');
    expect(await cli.line('set rm tags red')).toMatchObject({ code: 0, err: '' });
    expect((await cli.line('set values tags')).out).toBe('blue\n');
  });

  test('without an element is a usage error, and does not write the key "rm"', async () => {
    const cli = await startCli();
    expect([(await cli.line('set rm tags')).code, await cli.keys()]).toEqual([1, []]);
  });
});
