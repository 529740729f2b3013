import { parseSync, Visitor } from 'rolldown/utils';
import type { SourceFile } from './source.ts';

/** A run of text that a user reads. It starts on `line` and keeps its newlines. */
export interface Passage {
  readonly line: number;
  readonly text: string;
}

/** Replaces code inside a passage, so that the words on its two sides do not form a phrase. */
const placeholder = '\uFFFC';

/** Replaces `code` with the placeholder, and keeps its newlines. */
export function masked(code: string): string {
  return placeholder + code.replaceAll(/[^\n]/g, '');
}

/** The line on which the character at `index` of the passage lies. */
export function lineAt({ line, text }: Passage, index: number): number {
  return line + text.slice(0, index).split('\n').length - 1;
}

export function hasSeveralWords({ text }: Passage): boolean {
  return /\S\s+\S/.test(text);
}

/** A string literal, a template literal with its expressions masked, or JSX text. */
export interface Literal extends Passage {
  readonly isJsx: boolean;
}

/** The literals of a TypeScript or JavaScript file. Throws on a syntax error. */
export function literalsOf({ path, text }: SourceFile): Literal[] {
  const { program, errors } = parseSync(path, text);
  if (errors[0] !== undefined) throw new Error(`${path} cannot be parsed: ${errors[0].message}`);
  const literals: Literal[] = [];
  // The visitor reaches nearly all literals in source order, so the line count resumes at the previous one.
  let [line, counted] = [1, 0];
  const add = (start: number, raw: string, isJsx = false): void => {
    line =
      start < counted ? lineAt({ line: 1, text }, start) : lineAt({ line, text: text.slice(counted) }, start - counted);
    counted = start;
    // Escapes become spaces: the n of \n would join the next word, and a real newline would shift the line numbers.
    const cooked = raw.replaceAll(/\\(.)/g, (_, escaped: string) => ('nrt'.includes(escaped) ? ' ' : escaped));
    literals.push({ line, text: cooked, isJsx });
  };
  new Visitor({
    Literal: ({ value, start, end }) => {
      if (typeof value === 'string') add(start, text.slice(start + 1, end - 1));
    },
    JSXText: ({ start, value }) => add(start, value, true),
    TemplateLiteral: ({ start, quasis }) => {
      const parts = quasis.map(({ value, end }, i) => {
        const next = quasis[i + 1];
        return next === undefined ? value.raw : value.raw + masked(text.slice(end, next.start));
      });
      add(start, parts.join(''));
    },
  }).visit(program);
  return literals;
}

/** The comments of a TypeScript or JavaScript file, without their markers. Consecutive line comments form one passage. */
export function commentsOf({ path, text }: SourceFile): Passage[] {
  const passages: { line: number; text: string }[] = [];
  let [line, counted, previousEnd] = [1, 0, -1];
  for (const { type, value, start, end } of parseSync(path, text).comments) {
    line = lineAt({ line, text: text.slice(counted) }, start - counted);
    counted = start;
    const prose = value.replaceAll(/^[ \t]*\*/gm, '').replaceAll(/\{@link [^}]*\}/g, masked);
    const previous = passages.at(-1);
    const isContinued = type === 'Line' && previousEnd >= 0 && /^\n *$/.test(text.slice(previousEnd, start));
    if (isContinued && previous !== undefined) previous.text += `\n${prose}`;
    else passages.push({ line, text: prose });
    previousEnd = type === 'Line' ? end : -1;
  }
  return passages;
}

/** The lines of a YAML, JSON or Helm file, comments included, without their keys. */
export function configurationLinesOf({ text }: SourceFile): Passage[] {
  return text
    .split('\n')
    .map((line, i) => ({ line: i + 1, text: line.replace(/^[\s-]*(?:"?[\w.$/-]+"?:(?= |$))?/, '') }));
}
