import { PatternError, type GoPatterns } from './go-pattern.ts';

/** The settings with which an author replaces the default rule of SOPS. A file has at most one. */
export const selectiveRules = [
  'encrypted_suffix',
  'encrypted_regex',
  'unencrypted_regex',
  'encrypted_comment_regex',
  'unencrypted_comment_regex',
] as const;

const defaultSuffix = '_unencrypted';

/** Decides which values of a document SOPS encrypts. A key or a comment *marks* a value, and everything below that value. */
export class SopsRule {
  readonly name: (typeof selectiveRules)[number] | 'unencrypted_suffix';
  /** True once the pattern has proved unusable. The rule then selects nothing, and the file gets a warning. */
  hasFailed = false;
  readonly #text: string;
  readonly #patterns: GoPatterns;
  readonly #results = new Map<string, boolean>();

  constructor(settings: ReadonlyMap<unknown, string>, patterns: GoPatterns) {
    this.name = selectiveRules.find((name) => settings.has(name)) ?? 'unencrypted_suffix';
    this.#text = settings.get(this.name) ?? defaultSuffix;
    this.#patterns = patterns;
    // An unusable pattern is noticed even in a file without a key or a comment to match.
    this.#matches('');
  }

  get isDefault(): boolean {
    return this.name === 'unencrypted_suffix';
  }

  get readsComments(): boolean {
    return this.name.endsWith('_comment_regex');
  }

  isMarkingKey(key: string | number): boolean {
    return !this.readsComments && typeof key === 'string' && this.#matches(key);
  }

  isMarkingComment(text: string): boolean {
    return this.readsComments && this.#matches(text.replace(/\r$/, ''));
  }

  selects(isMarked: boolean): boolean {
    return !this.hasFailed && isMarked === this.name.startsWith('encrypted_');
  }

  #matches(text: string): boolean {
    if (this.name.endsWith('_suffix')) return text.endsWith(this.#text);
    if (this.hasFailed) return false;
    try {
      const result = this.#results.get(text) ?? this.#patterns.matches(this.#text, text);
      this.#results.set(text, result);
      return result;
    } catch (error) {
      if (!(error instanceof PatternError)) throw error;
      this.hasFailed = true;
      return false;
    }
  }
}
