import { quoted, type Path } from '../wording.ts';

/** Deeper values could overflow the stack during validation. */
export const depthMax = 128;

/** A JSON-like value. A YAML file can contain several. */
export interface ParsedDocument {
  readonly value: unknown;
  /** The 1-based line of a location in the value. For a property, it is the line of the name. */
  readonly lineOf: (path: Path) => number | null;
}

interface ParseErrorOptions {
  readonly rule?: 'syntax' | 'limit';
  readonly line?: number | null;
  readonly detail?: string;
}

/** The message continues a sentence such as "the value …", and never quotes the text. */
export class ParseError extends Error {
  override readonly name = 'ParseError';
  readonly rule: 'syntax' | 'limit';
  readonly line: number | null;
  /** May quote the text. */
  readonly detail: string | null;

  constructor(message: string, { rule, line, detail }: ParseErrorOptions = {}) {
    super(message);
    this.rule = rule ?? 'syntax';
    this.line = line ?? null;
    this.detail = detail ?? null;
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
