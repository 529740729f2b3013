import { describe, expect, test } from 'vitest';
import { describeCommands, loadProgram, notesToMarkdown } from '../../infra/generate/cli-reference.ts';
import { listCommands } from '../../packages/apps/cli/src/testing/command-tree.ts';

const page = describeCommands(await loadProgram());
const commands = await listCommands();
const sectionOf = (path: string): string => page.split(`# \`skerry ${path}\`\n`)[1]?.split(/^#/m)[0] ?? '';

describe('the command reference', () => {
  test('has a section for every command, which names its aliases and all its options', () => {
    expect(commands.length).toBeGreaterThan(100);
    for (const { path, command } of commands) {
      const section = sectionOf(path);
      expect(section, path).toContain(command.commands.length === 0 ? `skerry ${path} [options]` : '- [`');
      for (const alias of command.aliases()) expect(section, path).toContain(` ${alias}\``);
      for (const { long, helpGroupHeading } of command.options.filter(({ hidden }) => !hidden)) {
        const isConnection = helpGroupHeading === 'Connection options:';
        expect(section, path).toMatch(isConnection ? '(#connection-options)' : new RegExp(`${long}[ \`]`));
      }
    }
  });

  test('describes a shared option once, and again only for a command that gives it another meaning', () => {
    expect(page.match(/^- `--endpoint /gm)).toHaveLength(1);
    expect(sectionOf('kv get')).not.toContain('- `--no-wait`');
    expect(sectionOf('lock')).toContain('- `--no-wait`: exit immediately');
  });

  test('marks required options, and includes the examples of the help', () => {
    expect(sectionOf('agent')).toContain('- `--dir <path>` (required): ');
    expect(sectionOf('kv del')).toContain('```sh\nskerry kv del app/mode\n');
  });

  test('cannot be generated while a command has no description', async () => {
    const program = await loadProgram();
    program.command('new');
    expect(() => describeCommands(program)).toThrow('The command skerry new has no description.');
  });
});

describe('notesToMarkdown', () => {
  test('links pages, sets flags and addresses in code font, and escapes markup', () => {
    expect(notesToMarkdown('\nWith --url ws://host:port, ** matches. See docs/git.md#drift.\n')).toEqual([
      'With `--url` `ws://host:port`, \\*\\* matches. See [docs/git.md#drift](../git.md#drift).',
    ]);
  });

  test('turns examples into shell code with comments, and keeps other indented lines as text', () => {
    expect(notesToMarkdown('States:\n  up  it runs\n\nExample:\n  skerry ls  list keys\n')).toEqual([
      'States:',
      '```text\nup  it runs\n```',
      'Example:',
      '```sh\nskerry ls  # list keys\n```',
    ]);
  });
});
