import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The `sh` blocks under one heading of docs/kubernetes.md, as one script. */
export function documentedCommands(repository: string, heading: string): string {
  const sections = readFileSync(join(repository, 'docs', 'kubernetes.md'), 'utf8').split(/^#{2,3} /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? '';
  const blocks = Array.from(section.matchAll(/^( *)```sh\n([^]*?)^\1```/gm), ([, indent = '', code = '']) =>
    code.replaceAll(new RegExp(`^${indent}`, 'gm'), ''),
  );
  if (blocks.length === 0) throw new Error(`docs/kubernetes.md has no commands under the heading "${heading}"`);
  return blocks.join('');
}
