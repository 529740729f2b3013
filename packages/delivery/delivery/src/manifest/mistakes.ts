import { nearest } from '@skerry/base';
import { childOf, printable, type ParsedDocument, type Path } from '@skerry/schemas';
import { DeliveryError } from '../errors.ts';

const mistakesMax = 1_000;
const messageLengthMax = 1_000;
/** How many pairs of characters may be compared for all suggestions together. Later mistakes get none. */
const comparisonsMax = 5_000_000;

export type Cause = 'manifest' | 'checkout';

/** Collects the mistakes of a manifest, so that one run reports all of them. */
export class Mistakes {
  readonly #file: string;
  /** The line of each distinct text. An anchor or a default would otherwise repeat a mistake for each of its uses. */
  readonly #lines = new Map<string, number>();
  /** False while every finding is a path that git has left out, which is not the manifest's fault. */
  #hasOwnMistake = false;
  #comparisons = 0;

  /** `file` is the manifest's path as the user gave it. */
  constructor(file: string) {
    this.#file = file;
  }

  get isFull(): boolean {
    return this.#lines.size >= mistakesMax;
  }

  get isEmpty(): boolean {
    return this.#lines.size === 0;
  }

  add(line: number | null, message: string, cause: Cause = 'manifest'): void {
    this.#hasOwnMistake ||= cause === 'manifest';
    const text = printable(`${this.#file}${line === null ? '' : `:${line}`}: ${message}`, messageLengthMax);
    if (!this.isFull) this.#lines.set(text, line ?? 0);
  }

  /** See {@link nearest}. */
  suggest(written: string, candidates: readonly string[]): string | null {
    if (this.#comparisons > comparisonsMax) return null;
    this.#comparisons += candidates.reduce((sum, { length }) => sum + (length + 1) * (written.length + 1), 0);
    return this.#comparisons > comparisonsMax ? null : nearest(written, candidates);
  }

  /** The error that lists all mistakes in the order of their lines. */
  toError(): DeliveryError {
    const details = [...this.#lines].toSorted(([, a], [, b]) => a - b).map(([text]) => text);
    const count = details.length === 1 ? 'a mistake' : `${this.isFull ? 'at least ' : ''}${details.length} mistakes`;
    const file = printable(this.#file, messageLengthMax);
    const heading = this.#hasOwnMistake ? `${file} has ${count}` : `the checkout lacks files that ${file} needs`;
    return new DeliveryError('BAD_MANIFEST', heading, details);
  }
}

/** A value of the manifest, and where it is written. */
export class Place {
  readonly value: unknown;
  readonly #path: Path;
  readonly #source: { readonly document: ParsedDocument; readonly mistakes: Mistakes };
  #line: number | null = null;

  constructor(document: ParsedDocument, mistakes: Mistakes, path: Path = []) {
    this.value = path.reduce<unknown>(childOf, document.value);
    this.#path = path;
    this.#source = { document, mistakes };
  }

  /** The name of the option that holds the value. The items of a list have the list's name. */
  get name(): string {
    return this.#path.findLast((step) => typeof step === 'string') ?? 'the manifest';
  }

  get line(): number {
    return (this.#line ??= this.#source.document.lineOf(this.#path) ?? 1);
  }

  child(step: string | number): Place {
    return new Place(this.#source.document, this.#source.mistakes, [...this.#path, step]);
  }

  /** The candidate that was probably meant, for the message of a mistake here. */
  suggest(written: string, candidates: readonly string[]): string | null {
    return this.#source.mistakes.suggest(written, candidates);
  }

  /** Records a mistake here. It returns undefined, which is how a reader says that it has no value. */
  refuse(message: string, cause?: Cause): undefined {
    if (!this.#source.mistakes.isFull) this.#source.mistakes.add(this.line, message, cause);
  }
}
