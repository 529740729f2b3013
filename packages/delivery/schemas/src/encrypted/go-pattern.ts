/*
 * Matches the regular expressions of SOPS, which have Go's syntax. A file supplies its own pattern, and JavaScript's engine both reads
 * that syntax differently and can backtrack for hours (I18). RE2 needs time in proportion to the pattern's size times the text's length.
 */
import { RE2JS, RE2JSException } from 're2js';

/** The pattern is invalid, or the patterns of its file need more work than their limit allows. */
export class PatternError extends Error {}

/** A step is one instruction of a compiled pattern on one character. Steps are counted, so that every node reaches the same verdict. */
const stepsMax = 5_000_000;
/** Parsing a character of a pattern can cost as much as this many steps, because `\pL` stands for hundreds of ranges. */
const stepsPerCharacter = 2_000;
const stepsPerInstruction = 100;
/** Go refuses a pattern whose nested repetitions multiply to more. */
const repeatsMax = 1_000;

/** Evaluates the patterns of one file, which share one limit on their work. */
export class GoPatterns {
  readonly #compiled = new Map<string, RE2JS>();
  #stepsLeft = stepsMax;

  /** Whether the text contains a match. Throws {@link PatternError}. */
  matches(pattern: string, text: string): boolean {
    const compiled = this.#compiled.get(pattern) ?? this.#compile(pattern);
    this.#spend(compiled.programSize() * (text.length + 1));
    // `test` would build a DFA, whose states cost up to 50 times more than the steps that are counted here.
    return compiled.matcher(text).find();
  }

  #compile(pattern: string): RE2JS {
    this.#spend(stepsPerCharacter * pattern.length);
    this.#spend(stepsPerInstruction * expandedLength(pattern));
    try {
      const compiled = RE2JS.compile(pattern);
      this.#compiled.set(pattern, compiled);
      return compiled;
    } catch (error) {
      throw error instanceof RE2JSException ? new PatternError(error.message) : error;
    }
  }

  #spend(steps: number): void {
    this.#stepsLeft -= steps;
    if (this.#stepsLeft < 0) throw new PatternError(`the patterns of the file need more than ${stepsMax} steps`);
  }
}

/**
 * An upper bound on the pattern's length once its counted repetitions are written out, as the compiler does. It must be known
 * beforehand, because compiling 2,000 characters such as `.{0,1000}` takes more than a second.
 */
function expandedLength(pattern: string): number {
  let [length, copies] = [pattern.length, 1];
  for (const [, groupEnd, min, max] of pattern.matchAll(/(\)|\\E)?\{(\d+)(?:,(\d*))?\}/g)) {
    const count = Math.min(repeatsMax, Math.max(1, Number(max || min)));
    if (groupEnd === undefined) length += count;
    else copies = Math.min(repeatsMax, copies * count);
  }
  return length * copies;
}
