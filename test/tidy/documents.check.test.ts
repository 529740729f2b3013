import { buildProgram } from '@skerry/cli';
import { protocolVersion } from '@skerry/protocol';
import { describe, expect, test } from 'vitest';
import { commandsOf, inertContext as context, parseProblem, wordsOf } from './documents.ts';
import { readFiles, readSource } from './source.ts';

const protocolPage = 'packages/store/protocol/README.md';
const documents = [
  ...[
    'README.md',
    'CONTRIBUTING.md',
    'ARCHITECTURE.md',
    'examples/README.md',
    'examples/shop/README.md',
    protocolPage,
  ].map(readSource),
  ...readFiles('docs', ['.md']),
];
const { scripts } = JSON.parse(readSource('package.json').text) as { scripts: Record<string, string> };

describe('the documents', () => {
  const skerry = documents.flatMap((file) => commandsOf(file, ['skerry', './skerry']));

  test('contain more than 20 skerry commands to check', () => {
    expect(skerry.length).toBeGreaterThan(20);
  });

  test.each(skerry.map((command) => [`${command.path}:${command.line}`, command] as const))(
    '%s is a valid command',
    async (_, { words }) => {
      expect(await parseProblem(await buildProgram(context, words[0]), words)).toBeNull();
    },
  );

  test('give the current protocol version', () => {
    expect(readSource(protocolPage).text).toContain(`Version ${protocolVersion}.`);
  });

  test('name npm scripts that exist', () => {
    const named = documents.flatMap(({ text }) =>
      [...text.matchAll(/npm run ([\w:-]+)/g)].map((match) => match[1] ?? ''),
    );
    expect(named.length).toBeGreaterThan(3);
    expect(named.filter((name) => scripts[name] === undefined)).toEqual([]);
  });
});

describe('the examples in every help text', () => {
  test('are valid commands', async () => {
    const program = await buildProgram(context);
    const problems: string[] = [];
    let examples = 0;
    const visit = async (words: readonly string[]): Promise<void> => {
      for (const line of (await helpOf([...words, '--help'])).split('\n')) {
        const text = /^ {2}skerry (.*?)(?: {2,}.*| [|>] .*)?$/.exec(line)?.[1];
        if (text === undefined) continue;
        const example = wordsOf(text);
        examples++;
        const problem = await parseProblem(await buildProgram(context, example[0]), example);
        if (problem !== null) problems.push(`${line.trim()}: ${problem}`);
      }
      const command = words.reduce(
        (found, word) => found.commands.find((child) => child.name() === word) ?? found,
        program,
      );
      for (const child of command.commands) await visit([...words, child.name()]);
    };
    await visit([]);
    expect(examples).toBeGreaterThan(15);
    expect(problems).toEqual([]);
  });

  async function helpOf(words: readonly string[]): Promise<string> {
    let text = '';
    const printing = {
      ...context,
      terminal: { ...context.terminal, out: (data: string | Uint8Array) => void (text += String(data)) },
    };
    await (await buildProgram(printing)).parseAsync(words, { from: 'user' }).catch(() => {});
    return text;
  }
});
