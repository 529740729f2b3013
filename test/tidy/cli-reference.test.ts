import { describe, expect, test } from 'vitest';
import { describeCommands, loadProgram, notesToMarkdown } from '../../infra/generate/cli-reference.ts';
import { describeSettings } from '../../infra/generate/settings.ts';
import { listCommands } from '../../packages/apps/cli/src/testing/command-tree.ts';

const page = describeCommands(await loadProgram());
const commands = await listCommands();
const sections = new Map<string, string>(
  page
    .split(/^#{2,4} /m)
    .map((text) => [`#${text.split('\n')[0]?.replaceAll('`', '').replaceAll(' ', '-').toLowerCase()}`, text]),
);
const sectionOf = (path: string): string => sections.get(`#skerry-${path.replaceAll(' ', '-')}`) ?? '';
/** Drops the code font, the escapes and the links that the page adds to a help text. */
const plain = (text: string): string => text.replaceAll(/\[(docs\/[^\]]+)\]\([^)]+\)/g, '$1').replaceAll(/[`\\]/g, '');

/** The target of the link by which `section` names an option that is described elsewhere. */
function linkOf(section: string, flag: string, heading: string | undefined): string | undefined {
  const links = [...(/^(?:Shared options|Settings): .*/m.exec(section)?.[0] ?? '').matchAll(/\[(.*?)\]\((.*?)\)/g)];
  const isNamed = (text = ''): boolean =>
    text.includes(`\`${flag}\``) || (text === 'connection options' && heading === 'Connection options:');
  return links.find(([, text]) => isNamed(text))?.[2];
}

describe('the command reference', () => {
  test('has a section for every command, which names its aliases', () => {
    expect(commands.length).toBeGreaterThan(100);
    for (const { path, command } of commands) {
      const section = sectionOf(path);
      expect(section, path).toContain(command.commands.length === 0 ? `skerry ${path} [options]` : 'Commands: [`');
      for (const alias of command.aliases()) expect(section, path).toContain(` ${alias}\``);
    }
  });

  test("gives each option's own description, in the command's section or behind a link from there", () => {
    const settings = describeSettings();
    for (const { path, command } of commands) {
      for (const option of command.options.filter(({ hidden }) => !hidden)) {
        const link = linkOf(sectionOf(path), option.long ?? '', option.helpGroupHeading);
        const name = `${path} ${option.long}`;
        if (link === 'settings.md') expect(settings, name).toContain(`\`${option.attributeName()}\``);
        else {
          const section = link === undefined ? sectionOf(path) : (sections.get(link) ?? '');
          const item = `- ${option.flags}${option.mandatory ? ' (required)' : ''}: ${option.description}`;
          expect(plain(section), name).toContain(plain(item));
        }
      }
    }
  });

  test('describes no option twice, unless a command gives it another meaning', () => {
    const items: readonly string[] = page.match(/^- `-.*/gm) ?? [];
    expect(items.filter((item, i) => items.indexOf(item) !== i)).toEqual([]);
    expect(page.match(/^- `--endpoint /gm)).toHaveLength(1);
    expect(linkOf(sectionOf('apply'), '--only', undefined)).toBe('#skerry-plan');
    expect(sectionOf('lock')).toContain('- `--no-wait`: exit immediately');
  });

  test('links to a note that an earlier command has', () => {
    expect(sectionOf('protect set')).toContain('The command needs "operate"');
    expect(sectionOf('freeze rm')).toContain('[the notes above](#skerry-protect-set)');
  });

  test('marks required options, and includes the examples of the help', () => {
    expect(sectionOf('agent')).toContain('- `--dir <path>` (required): ');
    expect(sectionOf('member replace')).toContain('`--peer` (required)');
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
      '```sh\nskerry ls  # list keys\n```',
    ]);
  });
});
