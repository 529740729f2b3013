import { printable, quoted, type Path } from '../wording.ts';

/** Deeper values could overflow the stack during validation. */
export const depthMax = 128;

/** A JSON-like value. A YAML file can contain several. */
export interface ParsedDocument {
  readonly value: unknown;
  /** The 1-based line of a location in the value. For a property, it is the line of the name. */
  readonly lineOf: (path: Path) => number | null;
  /** The notes about the whole text, which all of its documents share. */
  readonly notes?: () => readonly Note[];
}

/** Something in a text that is hard to see, and that may be why the value violates a schema. */
export interface Note {
  readonly line: number;
  /** A clause that never quotes the text. */
  readonly text: string;
  readonly explainsOtherLines: boolean;
  /** The keywords whose violations it can explain. By default, all. */
  readonly rules?: readonly string[];
}

interface ParseErrorOptions {
  readonly rule?: 'syntax' | 'limit';
  readonly line?: number | null;
  readonly offset?: number;
  readonly detail?: string;
  readonly hint?: string;
}

/** The message continues a sentence such as "the value …", and never quotes the text. */
export class ParseError extends Error {
  override readonly name = 'ParseError';
  readonly rule: 'syntax' | 'limit';
  readonly line: number | null;
  /** Where the parser stopped, if its message may not name the cause. */
  readonly offset: number | null;
  /** May quote the text. */
  readonly detail: string | null;
  /** The cause and its remedy. It never quotes the text. */
  readonly hint: string | null;

  constructor(message: string, { rule, line, offset, detail, hint }: ParseErrorOptions = {}) {
    super(message);
    this.rule = rule ?? 'syntax';
    this.line = line ?? null;
    this.offset = offset ?? null;
    this.detail = detail ?? null;
    this.hint = hint ?? null;
  }

  /** The message with the best explanation that may be shown. */
  explained(secret: boolean): string {
    const explanation = this.hint ?? (this.detail === null || secret ? null : printable(this.detail, 160));
    return explanation === null ? this.message : `${this.message}: ${explanation}`;
  }
}

export function tooDeep(line: number | null): ParseError {
  return new ParseError(`is nested more than ${depthMax} levels deep`, { rule: 'limit', line });
}

export function duplicateKey(key: string, line: number): ParseError {
  return new ParseError('has a duplicate key', { line, detail: quoted(key) });
}

export function lineAt(text: string, offset: number): number {
  let line = 1;
  for (let at = text.indexOf('\n'); at !== -1 && at < offset; at = text.indexOf('\n', at + 1)) line++;
  return line;
}

/** Like {@link lineAt}, for many offsets in one text. */
export function lineFinder(text: string): (offset: number) => number {
  let ends: number[] | undefined;
  return (offset) => {
    ends ??= Array.from(text.matchAll(/\n/g), ({ index }) => index);
    let [low, high] = [0, ends.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((ends[middle] as number) < offset) low = middle + 1;
      else high = middle;
    }
    return low + 1;
  };
}

/** An error at the end of the text belongs to the last line that has content. */
export function errorLineAt(text: string, offset: number): number {
  return lineAt(text, Math.min(offset, text.trimEnd().length));
}

export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Returns an own property or an array item, or undefined. */
export function childOf(value: unknown, step: string | number): unknown {
  return typeof value === 'object' && value !== null && Object.hasOwn(value, step)
    ? Reflect.get(value, step)
    : undefined;
}
