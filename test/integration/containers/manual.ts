import { readFileSync } from 'node:fs';

/** The text between a heading of the manual and the next one. */
export function sectionOf(page: string, heading: string): string {
  const sections = readFileSync(new URL(`../../../docs/${page}`, import.meta.url), 'utf8').split(/^#{2,3} /m);
  return sections.find((text) => text.startsWith(`${heading}\n`)) ?? '';
}

/** The code blocks of a language in that section, without their indentation. */
export function blocksOf(page: string, heading: string, language: string): [string, ...string[]] {
  const section = sectionOf(page, heading);
  const [first, ...rest] = Array.from(
    section.matchAll(new RegExp(`^( *)\`\`\`${language}\n(.*?)^ *\`\`\``, 'gms')),
    ([, indent = '', code = '']) => code.replaceAll(new RegExp(`^${indent}`, 'gm'), ''),
  );
  if (first === undefined) throw new Error(`docs/${page} has no ${language} block below "${heading}"`);
  return [first, ...rest];
}
