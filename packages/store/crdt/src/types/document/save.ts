/* Turns a whole object into the edits that make a document equal to it. */
import { toHex } from '@skerry/base';
import { checkContent, isMap, kindOf, type DocumentPath, type TextEdits } from './content.ts';
import { diffSequences } from './sequence-diff.ts';

type Json = Record<string, unknown>;
type Container = Record<string | number, unknown>;

export interface SavedContent {
  readonly content: Readonly<Json>;
  /** Edits every string in place, even one that {@link isAtom} would replace. */
  readonly mergeStrings: boolean;
}

/** The most items passed as arguments to one `splice` call. */
const itemsPerSplice = 1_000;

/**
 * True for a name, an ID or a timestamp, as opposed to prose. It is replaced as a whole, because two concurrent edits of
 * its characters would merge into a value that nobody wrote.
 */
function isAtom(text: string): boolean {
  return text.length < 32 || (text.length <= 256 && /^[!-~]*$/.test(text));
}

export function editsInPlace(before: string, after: string, mergeStrings: boolean): boolean {
  return mergeStrings || !(isAtom(before) && isAtom(after));
}

/** Makes `draft`, whose content is `current`, equal to the saved content with few operations. */
export function saveContent(
  { draft, text, current }: { readonly draft: Json; readonly text: TextEdits; readonly current: Readonly<Json> },
  { content, mergeStrings }: SavedContent,
): void {
  checkContent(content, () => []);
  new Differences(draft, text, mergeStrings).writeMap([], current, content);
}

class Differences {
  readonly #draft: Json;
  readonly #text: TextEdits;
  readonly #mergeStrings: boolean;
  readonly #numbers = new ValueNumbers();

  constructor(draft: Json, text: TextEdits, mergeStrings: boolean) {
    this.#draft = draft;
    this.#text = text;
    this.#mergeStrings = mergeStrings;
  }

  writeMap(path: DocumentPath, before: Readonly<Json>, after: Readonly<Json>): void {
    const map = this.#at(path);
    for (const name of Object.keys(before)) if (!Object.hasOwn(after, name)) delete map[name];
    for (const [name, value] of Object.entries(after)) {
      if (Object.hasOwn(before, name)) this.#write([...path, name], before[name], value);
      else map[name] = value;
    }
  }

  #write(path: DocumentPath, before: unknown, after: unknown): void {
    if (this.#numbers.of(before) === this.#numbers.of(after)) return;
    if (typeof before === 'string' && typeof after === 'string' && editsInPlace(before, after, this.#mergeStrings))
      this.#writeText(path, before, after);
    else if (Array.isArray(before) && Array.isArray(after)) this.#writeList(path, before, after);
    else if (isMap(before) && isMap(after)) this.writeMap(path, before, after);
    else {
      const [parent, step] = [this.#at(path.slice(0, -1)), path.at(-1) as string | number];
      // Automerge skips a write of -0 over 0.
      if (before === 0 && after === 0) parent[step] = null;
      parent[step] = after;
    }
  }

  /** Finds the words that differ, and keeps the characters at both ends of each range that are equal. */
  #writeText(path: DocumentPath, before: string, after: string): void {
    const [words, newWords] = [wordsOf(before), wordsOf(after)];
    let end = before.length;
    let next = words.length;
    for (const { from, to, newFrom, newTo } of diffSequences(words, newWords)) {
      const removed = words.slice(from, to).join('');
      const inserted = newWords.slice(newFrom, newTo).join('');
      for (; next > from; next--) end -= (words[next - 1] as string).length;
      const [head, tail] = commonEnds(removed, inserted);
      this.#text.splice(path, end + head, removed.length - head - tail, inserted.slice(head, inserted.length - tail));
    }
  }

  #writeList(path: DocumentPath, before: readonly unknown[], after: readonly unknown[]): void {
    const list = this.#at(path) as unknown as unknown[];
    const numbersOf = (items: readonly unknown[]): number[] => items.map((item) => this.#numbers.of(item));
    for (const { from, to, newFrom, newTo } of diffSequences(numbersOf(before), numbersOf(after))) {
      // An item that takes the place of another is most likely its edited form.
      const paired = Math.min(to - from, newTo - newFrom);
      for (let i = 0; i < paired; i++) this.#write([...path, from + i], before[from + i], after[newFrom + i]);
      if (from + paired < to) list.splice(from + paired, to - from - paired);
      for (let at = newFrom + paired; at < newTo; at += itemsPerSplice)
        list.splice(from + at - newFrom, 0, ...after.slice(at, Math.min(newTo, at + itemsPerSplice)));
    }
  }

  #at(path: DocumentPath): Container {
    return path.reduce<Container>((parent, step) => parent[step] as Container, this.#draft);
  }
}

/** Gives equal values the same number, so that each subtree is compared only once. */
export class ValueNumbers {
  readonly #numbers = new Map<string, number>();
  readonly #containerNumbers = new Map<object, number>();

  of(value: unknown): number {
    const isContainer = Array.isArray(value) || isMap(value);
    const known = isContainer ? this.#containerNumbers.get(value) : undefined;
    if (known !== undefined) return known;
    const text = Array.isArray(value)
      ? `[${value.map((item) => this.of(item)).join()}`
      : isMap(value)
        ? `{${JSON.stringify(
            Object.keys(value)
              .sort()
              .map((name) => [name, this.of(value[name])]),
          )}`
        : scalarText(value);
    const number = this.#numbers.get(text) ?? this.#numbers.size;
    this.#numbers.set(text, number);
    if (isContainer) this.#containerNumbers.set(value, number);
    return number;
  }
}

/** True if two values that were read from documents are equal. */
export function isSameContent(a: unknown, b: unknown): boolean {
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.every((item, at) => isSameContent(item, b[at]));
  if (isMap(a) && isMap(b)) return isSameContent(Object.entries(a), Object.entries(b));
  return ![a, b].some((one) => Array.isArray(one) || isMap(one)) && scalarText(a) === scalarText(b);
}

/** An integer equals the same value as a bigint. 0 and -0 differ. */
function scalarText(value: unknown): string {
  if (typeof value === 'string') return `"${value}`;
  if (typeof value === 'number' && Number.isInteger(value)) return Object.is(value, -0) ? '-0' : `${BigInt(value)}`;
  if (typeof value !== 'object' || value === null) return String(value);
  const kind = kindOf(value);
  if (kind === 'Uint8Array') return `bytes ${toHex(value as Uint8Array)}`;
  if (kind === 'Date') return `date ${Number(value)}`;
  // Automerge's own values, such as counters, are told apart by a symbol.
  return `${Object.getOwnPropertySymbols(value).map(String).join()} ${Object.values(value).join()}`;
}

/** Scripts without spaces have no words, so every character outside a Latin word counts as one. */
export function wordsOf(text: string): string[] {
  return text.match(/\w+ ?|[^]/gu) ?? [];
}

/** The lengths of the common prefix and suffix in UTF-16 code units. Neither splits a surrogate pair. */
function commonEnds(a: string, b: string): [number, number] {
  const [x, y] = [Array.from(a), Array.from(b)];
  const shorter = Math.min(x.length, y.length);
  let [head, tail] = [0, 0];
  while (head < shorter && x[head] === y[head]) head++;
  while (head + tail < shorter && x.at(-1 - tail) === y.at(-1 - tail)) tail++;
  return [x.slice(0, head).join('').length, x.slice(x.length - tail).join('').length];
}
