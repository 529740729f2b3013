import { Command } from 'commander';
import { describe, expect, test } from 'vitest';
import { runCli } from '../../program.ts';
import { listCommands } from '../../testing/command-tree.ts';
import { testTerminal } from '../../testing/test-terminal.ts';
import { groupOptions } from './help.ts';

const commands = await listCommands();

/** The most entries that a reader should have to scan under one heading. */
const groupSizeMax = 9;

async function helpOf(...words: readonly string[]): Promise<string> {
  const terminal = testTerminal();
  expect(await runCli([...words, '--help'], terminal)).toBe(0);
  return terminal.printed();
}

/** The headings of a help text in their order, each with the long flags or the command names under it. */
function groupsOf(help: string): Map<string, string[]> {
  const groups = [...help.matchAll(/^(\S.*:)\n((?: {2}.*\n)+)/gm)].map(([, heading = '', body = '']) => {
    const names = [...body.matchAll(/^ {2}(?:-\w, )?(\S+)/gm)].map(([, name = '']) => name);
    return [heading, names] as const;
  });
  return new Map(groups);
}

const optionGroups = commands.map(({ path, command }) => ({
  path,
  command,
  groups: [...groupsOf(command.helpInformation())].filter(([, [first]]) => first?.startsWith('--')),
}));

describe('skerry --help', () => {
  test('lists every command once, under a task, starting with configuration delivery', async () => {
    const groups = groupsOf(await helpOf());
    groups.delete('Options:');
    const names = commands.map(({ path }) => path).filter((path) => !path.includes(' '));
    expect([...groups.values()].flat()).toEqual([...names, 'help']);
    expect([...groups][0]).toEqual([
      'Deliver configuration:',
      ['plan', 'apply', 'rollout', 'protect', 'freeze', 'agent', 'schema'],
    ]);
    expect([...groups].filter(([heading, { length }]) => heading === 'Commands:' || length > groupSizeMax)).toEqual([]);
  });
});

describe('the help of every command', () => {
  test('lists each option that is not hidden exactly once', () => {
    expect(optionGroups.length).toBeGreaterThan(100);
    for (const { path, command, groups } of optionGroups) {
      const declared = command.options.filter(({ hidden }) => !hidden).map(({ long }) => long ?? '');
      expect(groups.flatMap(([, flags]) => flags).toSorted(), path).toEqual([...declared, '--help'].toSorted());
    }
  });

  test('lists the connection options last', () => {
    const connecting = optionGroups.filter(({ command }) => command.options.some(({ long }) => long === '--endpoint'));
    expect(connecting.length).toBeGreaterThan(80);
    for (const { path, groups } of connecting) {
      expect(groups.at(-1), path).toEqual([
        'Connection options:',
        [
          '--endpoint',
          '--cluster',
          '--home',
          '--no-failover',
          '--tls-ca',
          '--tls-cert',
          '--tls-key',
          '--allow-plaintext',
          '--access-token',
          '--config',
        ],
      ]);
    }
  });

  test('splits a long list of options into groups', () => {
    const tooLong = optionGroups.flatMap(({ path, groups }) =>
      groups
        // The test above fixes that list.
        .filter(([heading]) => heading !== 'Connection options:')
        .filter(([heading, { length }]) => length > (heading === 'Options:' ? 7 : groupSizeMax))
        .map(([heading]) => `${path}: ${heading}`),
    );
    expect(tooLong).toEqual([]);
  });

  test('leaves no option under the generic "Options:" heading if the command groups its options', () => {
    const grouped = optionGroups.filter(({ command }) => command.configureHelp().visibleOptions !== undefined);
    expect(grouped.map(({ path }) => path)).toEqual(expect.arrayContaining(['apply', 'agent', 'server']));
    expect(
      grouped.flatMap(({ path, groups }) => (new Map(groups).get('Options:') ?? []).map((flag) => `${path} ${flag}`)),
    ).toEqual([]);
  });
});

test('apply --help lists its tasks in the order of use, and then the shared options', async () => {
  const groups = groupsOf(await helpOf('apply'));
  expect([...groups.keys()]).toEqual([
    'Arguments:',
    'Select the files:',
    'Write the changes:',
    'Roll out in stages:',
    'Override a safety check:',
    'Stop managing a prefix:',
    'Consistency and timeouts:',
    'General options:',
    'Connection options:',
    'Examples:',
  ]);
  expect(groups.get('Select the files:')).toEqual([
    '--file',
    '--only',
    '--prefix',
    '--exclude',
    '--bytes',
    '--generated',
  ]);
});

test('flag --help points to the recipe for feature flags', async () => {
  expect(await helpOf('flag')).toMatch(/For feature flags, [^]* See docs\/[\w-]+\.md#feature-flags/);
});

test('groupOptions rejects a flag that the command does not have', () => {
  expect(() => groupOptions(new Command('a').option('--one'), { 'Count:': ['--one', '--two'] })).toThrow(
    'the group "Count:" lists --two, which is not an option',
  );
});
