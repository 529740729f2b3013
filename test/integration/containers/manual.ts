import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from './machine.ts';

/** The code blocks of a language between a heading of the manual and the next one, without their indentation. */
export function blocksOf(page: string, heading: string, language: string): [string, ...string[]] {
  const sections = readFileSync(join(repository, 'docs', page), 'utf8').split(/^#{2,3} /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? '';
  const [first, ...rest] = Array.from(
    section.matchAll(new RegExp(`^( *)\`\`\`${language}\n(.*?)^ *\`\`\``, 'gms')),
    ([, indent = '', code = '']) => code.replaceAll(new RegExp(`^${indent}`, 'gm'), ''),
  );
  if (first === undefined) throw new Error(`docs/${page} has no ${language} block below "${heading}"`);
  return [first, ...rest];
}
