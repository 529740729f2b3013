// The commands of docs/bad-writes.md, and of the restore that it links to.
import { readFileSync } from 'node:fs';
import { stepsOf } from '../cli/tutorial-steps.ts';

export function sectionOf(page: string, heading: string): string {
  const text = readFileSync(new URL(`../../../docs/${page}`, import.meta.url), 'utf8');
  const section = text.split(/^## /m).find((one) => one.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`docs/${page} has no section "${heading}"`);
  return section;
}

/** The commands of a section, as the operator types them. A loop is one of them. */
export function commandsOf(page: string, heading: string): string[] {
  return stepsOf(sectionOf(page, heading)).flatMap(({ script }) =>
    script.trim().startsWith('for ') ? [script.trim()] : script.trim().split(/\s*\n\s*/),
  );
}

/** Every command of the recovery without a corrected build, including those for a cluster that has replaced its first token. */
export function recoveryCommands(): string[] {
  return [
    ...commandsOf('bad-writes.md', 'Resume a halted partition'),
    ...commandsOf('bad-writes.md', 'Recover without a corrected build').filter((line) => line !== mergeAgain()),
    ...commandsOf('backup.md', 'Restore a lost cluster').map((line) =>
      line.replace('monday.jsonl', 'rescue/merged.jsonl'),
    ),
  ];
}

/** The command that corrects a merge which has missed a key. */
export function mergeAgain(): string {
  return commandsOf('bad-writes.md', 'Recover without a corrected build').at(-1) ?? '';
}
