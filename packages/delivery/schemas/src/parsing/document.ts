import { placeAt, partitionPoint } from '@skerry/base';
import { printable, quoted, type Path } from '../wording.ts';

/** Deeper values could overflow the stack during validation. */
export const depthMax = 128;

/** A JSON-like value. A YAML file can contain several. */
export interface ParsedDocument {
  readonly value: unknown;
  /** The 1-based line of a location in the value. For a property, it is the line of the name. */
  readonly lineOf: (path: Path) => number | null;
  /** What the format implies for a violation of the keyword `type`. */
  readonly typeNote?: string;
}

interface ParseErrorOptions {
  readonly rule?: 'syntax' | 'limit';
  readonly line?: number | null;
  readonly column?: number;
  readonly detail?: string;
  readonly hint?: string;
}

/** The message continues a sentence such as "the value …", and never quotes the text. */
export class ParseError extends Error {
  override readonly name = 'ParseError';
  readonly rule: 'syntax' | 'limit';
  readonly line: number | null;
  readonly column: number | null;
  /** The parser's own message, or the text at fault. It may quote the text. */
  readonly detail: string | null;
  /** The cause and its remedy. It never quotes the text. */
  readonly hint: string | null;

  constructor(message: string, { rule, line, column, detail, hint }: ParseErrorOptions = {}) {
    super(message);
    this.rule = rule ?? 'syntax';
    this.line = line ?? null;
    this.column = column ?? null;
    this.detail = detail ?? null;
    this.hint = hint ?? null;
  }

  /** The message with the best explanation that may be shown. */
  explained(secret: boolean): string {
    const explanation = this.hint ?? (this.detail === null || secret ? null : printable(this.detail, 160));
    const message = this.column === null ? this.message : `${this.message} in column ${this.column}`;
    return explanation === null ? message : `${message}: ${explanation}`;
  }
}

export function tooDeep(line: number | null): ParseError {
  return new ParseError(`is nested more than ${depthMax} levels deep`, { rule: 'limit', line });
}

export function duplicateKey(key: string, line: number): ParseError {
  return new ParseError('has a duplicate key', { line, detail: quoted(key) });
}

export function lineAt(text: string, offset: number): number {
  return placeAt(text, offset).line;
}

/** Like {@link lineAt}, for many offsets in one text. */
export function lineFinder(text: string): (offset: number) => number {
  let ends: number[] | undefined;
  return (offset) => {
    const found = (ends ??= Array.from(text.matchAll(/\n/g), ({ index }) => index));
    return partitionPoint(found.length, (at) => (found[at] as number) < offset) + 1;
  };
}

/** Returns an own property or an array item, or undefined. */
export function childOf(value: unknown, step: string | number): unknown {
  return typeof value === 'object' && value !== null && Object.hasOwn(value, step)
    ? Reflect.get(value, step)
    : undefined;
}
