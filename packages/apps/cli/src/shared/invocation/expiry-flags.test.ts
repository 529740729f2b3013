import { getEventListeners, type EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { listCommands } from '../../testing/command-tree.ts';
import { startCli } from '../../testing/test-cli.ts';

test('every option that reads a time without a zone as local time says so', async () => {
  const cli = await startCli();
  const lines = {
    'kv get': 'a --at',
    'kv history': 'a --since',
    'kv diff': 'a --since',
    'kv rollback': 'a --to',
    'kv set': 'a 1 --expires-at',
    changes: 'a/ --since',
    'freeze set': 'f --keys b/** --until',
  };
  const notice = `2099-01-04T08:00 has no time zone, so it is this machine's local time: ${new Date(2099, 0, 4, 8).toISOString().replace('.000', '')}\n`;
  for (const [path, rest] of Object.entries(lines)) {
    expect((await cli.line(`${path} ${rest} 2099-01-04T08:00`)).err, path).toContain(notice);
    expect((await cli.line(`${path} ${rest} 2099-01-04T08:00Z`)).err, path).not.toContain('no time zone');
  }
  // A command finds these options by the name of their value, and only if it has declared them before its action.
  const unannounced = (await listCommands()).flatMap(({ path, command }) =>
    command.options
      .filter((option) => /\btimestamp\b/.test(option.description) && option.required)
      .filter((option) => getEventListeners(command as unknown as EventEmitter, `option:${option.name()}`).length < 2)
      .map(({ long }) => `${path} ${long}`),
  );
  expect(unannounced).toEqual([]);
});

test('every form of a time or a duration that the help of an option offers is accepted', async () => {
  const offered = /\b(?:\d+(?:ms|s|m|h|d))+(?: ago)?\b|\d{4}-\d\d-\d\dT[\d:.+Z-]*[\dZ]|\bnever\b|(?<!from )\bnow\b/g;
  const refused: string[] = [];
  let count = 0;
  for (const { path, command } of await listCommands())
    for (const option of command.options.filter(({ flags }) => /<(?:time|point|duration|ms)>/.test(flags))) {
      const { description } = option;
      const phrases = [' ago', ' from now'].filter((words) => description.includes(`duration${words}`));
      for (const text of [...(description.match(offered) ?? []), ...phrases.map((words) => `2h${words}`)]) {
        count++;
        try {
          option.parseArg?.(text, undefined);
        } catch {
          refused.push(`${path} ${option.long} ${text}`);
        }
      }
    }
  expect([count > 50, refused]).toEqual([true, []]);
});
