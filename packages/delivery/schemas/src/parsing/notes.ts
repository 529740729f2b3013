import type { PlainFormat } from '@skerry/protocol';
import { apparentFormat } from './causes.ts';
import { lineAt, type Note } from './document.ts';
import { yamlLookalikes } from './lookalikes.ts';
import { withNewlines } from './yaml-tokens.ts';

const notesMax = 20;

const comparisons = ['uniqueItems', 'enum', 'const', 'multipleOf', 'exclusiveMinimum', 'exclusiveMaximum'];

/** Finds what may explain why a text that parses violates a schema. */
export function notesOf(written: string, format: PlainFormat): Note[] {
  const text = format === 'yaml' ? withNewlines(written) : written;
  const notes: Note[] = [];
  for (const { offset, text: what, isStructural } of format === 'yaml' ? yamlLookalikes(text) : []) {
    const line = lineAt(text, offset);
    if (notes.push({ line, text: `line ${line} has ${what}`, explainsOtherLines: isStructural }) === notesMax) break;
  }
  const apparent = format === 'yaml' ? apparentFormat(text) : null;
  if (apparent !== null && apparent !== 'YAML')
    notes.push({ line: 0, text: `it looks like ${apparent}, not YAML`, explainsOtherLines: true, rules: ['type'] });
  // YAML reads `port:80` as a string. The same is normal in a list, where it follows a dash.
  const tight = format === 'yaml' ? text.search(/^ *[A-Za-z_][\w.-]*:[^\s:/]+$/m) : -1;
  if (tight !== -1) {
    const line = lineAt(text, tight);
    notes.push({ line, text: `line ${line} has no space after its colon`, explainsOtherLines: true, rules: ['type'] });
  }
  const rounded = text.search(/(?<![\w."'])(?=[\d.]{18})\d+\.\d/);
  if (rounded !== -1) {
    const note = 'a number with a fraction is compared as a 64-bit float, which has about 16 digits';
    // A violation in TOML has no line.
    notes.push({ line: lineAt(text, rounded), text: note, explainsOtherLines: format === 'toml', rules: comparisons });
  }
  return notes;
}
