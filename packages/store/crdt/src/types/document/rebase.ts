/* A three-way merge of plain content, which carries the edits that a caller made to an earlier version over to the current one. */
import { checkContent, isMap } from './content.ts';
import { editsInPlace, ValueNumbers, wordsOf, type SavedContent } from './save.ts';
import { diffSequences } from './sequence-diff.ts';

type Json = Readonly<Record<string, unknown>>;

/** Returns `current` with the differences between `base` and the saved content. If both have assigned a value, the saved one wins. */
export function rebaseContent(base: Json, { content, mergeStrings }: SavedContent, current: Json): Json {
  checkContent(content, () => []);
  return new Rebase(mergeStrings).merge(base, content, current) as Json;
}

/** True if two contents are equal, whatever the order of their members. */
export function isEqualContent(a: unknown, b: unknown): boolean {
  const numbers = new ValueNumbers();
  return numbers.of(a) === numbers.of(b);
}

/** What one side has done to a sequence, by the positions in the base. */
interface SequenceEdits {
  /** The item that each one has become, or undefined if it was removed. */
  readonly items: unknown[];
  /** The items that were inserted before a position. */
  readonly inserted: Map<number, readonly unknown[]>;
}

class Rebase {
  readonly #numbers = new ValueNumbers();
  readonly #mergeStrings: boolean;

  constructor(mergeStrings: boolean) {
    this.#mergeStrings = mergeStrings;
  }

  /** Undefined stands for a missing value. */
  merge(base: unknown, ours: unknown, theirs: unknown): unknown {
    if (this.#isSame(base, ours)) return theirs;
    if (this.#isSame(base, theirs) || this.#isSame(ours, theirs)) return ours;
    if (isMap(ours) && isMap(theirs)) return this.#mergeMaps(isMap(base) ? base : {}, ours, theirs);
    if (Array.isArray(ours) && Array.isArray(theirs))
      return this.#mergeSequences(Array.isArray(base) ? base : [], ours, theirs);
    const isText = typeof base === 'string' && typeof ours === 'string' && typeof theirs === 'string';
    if (isText && editsInPlace(base, ours, this.#mergeStrings) && editsInPlace(base, theirs, false))
      return this.#mergeSequences(wordsOf(base), wordsOf(ours), wordsOf(theirs)).join('');
    // An edit inside a container does not bring it back.
    return isSameKindOfContainer(base, ours) ? theirs : ours;
  }

  #isSame(a: unknown, b: unknown): boolean {
    return this.#numbers.of(a) === this.#numbers.of(b);
  }

  #mergeMaps(base: Json, ours: Json, theirs: Json): Json {
    const merged = [...new Set([...Object.keys(ours), ...Object.keys(theirs)])].map(
      (name) => [name, this.merge(memberOf(base, name), memberOf(ours, name), memberOf(theirs, name))] as const,
    );
    return Object.fromEntries(merged.filter(([, value]) => value !== undefined));
  }

  #mergeSequences(base: readonly unknown[], ours: readonly unknown[], theirs: readonly unknown[]): unknown[] {
    const [mine, other] = [this.#editsOf(base, ours), this.#editsOf(base, theirs)];
    const runs: (readonly unknown[])[] = [];
    for (let at = 0; at <= base.length; at++) {
      runs.push(this.#joinRuns(other.inserted.get(at) ?? [], mine.inserted.get(at) ?? []));
      const [our, their] = [mine.items[at], other.items[at]];
      if (our !== undefined && their !== undefined) runs.push([this.merge(base[at], our, their)]);
    }
    return runs.flat();
  }

  /** An insertion that the other side has too counts once, so that a repeated save does not double it. */
  #joinRuns(first: readonly unknown[], second: readonly unknown[]): readonly unknown[] {
    const [short, long] = first.length <= second.length ? [first, second] : [second, first];
    const matchesAt = (start: number): boolean => short.every((item, at) => this.#isSame(item, long[start + at]));
    return long.some((_, start) => matchesAt(start)) ? long : [...first, ...second];
  }

  #editsOf(base: readonly unknown[], edited: readonly unknown[]): SequenceEdits {
    const edits: SequenceEdits = { items: [...base], inserted: new Map() };
    const numbersOf = (items: readonly unknown[]): number[] => items.map((item) => this.#numbers.of(item));
    for (const { from, to, newFrom, newTo } of diffSequences(numbersOf(base), numbersOf(edited))) {
      edits.items.fill(undefined, from, to);
      let paired = 0;
      while (paired < Math.min(to - from, newTo - newFrom)) {
        const item = edited[newFrom + paired];
        if (!this.#isEditedForm(base[from + paired], item, to - from === newTo - newFrom)) break;
        edits.items[from + paired++] = item;
      }
      edits.inserted.set(to, edited.slice(newFrom + paired, newTo));
    }
    return edits;
  }

  /** A wrong match would move an edit to another item, so an object must have kept at least half of its fields. */
  #isEditedForm(before: unknown, after: unknown, isAligned: boolean): boolean {
    if (!isMap(before) || !isMap(after)) return isAligned && isSameKindOfContainer(before, after);
    const names = Object.keys(before);
    const kept = names.filter((name) => this.#isSame(before[name], memberOf(after, name)));
    return 2 * kept.length >= names.length || (isAligned && names.length === 1);
  }
}

function memberOf(map: Json, name: string): unknown {
  return Object.hasOwn(map, name) ? map[name] : undefined;
}

function isSameKindOfContainer(a: unknown, b: unknown): boolean {
  return (isMap(a) && isMap(b)) || (Array.isArray(a) && Array.isArray(b));
}
