import { isAlias, isMap, isNode, isPair, isScalar, isSeq, type ParsedNode } from 'yaml';
import { lineAt, ParseError } from '../parsing/document.ts';
import { composeYaml } from '../parsing/yaml.ts';
import { checkCharacters } from '../parsing/yaml-rules.ts';
import type { Comment, Entry, Tree } from './tree.ts';

/** The part of the text from which a collection takes its comments. */
interface Extent {
  readonly end: number;
  /** The position of the collection's key. Its comments are indented further than that key. If null, any indentation counts. */
  readonly keyOffset: number | null;
}

/**
 * SOPS writes a mapping that has only comments as `{`, the comments, and a `}` without indentation, which is not valid YAML. Moving
 * that brace before the comments changes neither the length nor the line numbers.
 */
const commentedEmptyMapping = /(?<=^|\n)( *[^ #\n][^\n]*\{)(\r?\n(?: *#[^\n]*\n|\r?\n)*)\}/g;

/** Returns one tree for each document that is not empty. */
export function yamlTrees(written: string): Tree[] {
  const text = written.replaceAll(commentedEmptyMapping, '$1}$2');
  checkCharacters(text);
  const comments: Comment[] = [];
  const onComment = (comment: string, offset: number): void =>
    void comments.push({ kind: 'comment', text: comment, offset, isTrailing: /[^\s-]/.test(lineBefore(text, offset)) });
  const roots = Array.from(composeYaml(text, onComment), ({ root }) => root);
  const reader = new TreeReader(text, comments);
  return roots.map((root, index) => {
    if (!isMap(root)) throw new ParseError('is not a YAML mapping', { line: lineAt(text, root.range[0]) });
    return reader.entries(root, { end: roots[index + 1]?.range[0] ?? Infinity, keyOffset: null });
  });
}

class TreeReader {
  readonly #text: string;
  readonly #comments: readonly Comment[];
  /** The index of the first comment that no collection has taken. */
  #next = 0;

  constructor(text: string, comments: readonly Comment[]) {
    this.#text = text;
    this.#comments = comments;
  }

  entries(collection: ParsedNode, extent: Extent): Entry[] {
    const items: readonly unknown[] = isMap(collection) || isSeq(collection) ? collection.items : [];
    const offsets = items.map((item) => offsetOf(isPair(item) ? item.key : item) ?? collection.range[0]);
    const entries: Entry[] = [];
    items.forEach((item, index) => {
      const offset = offsets[index] as number;
      this.#takeComments(entries, { end: isMap(item) ? this.#dashBefore(offset) : offset, keyOffset: null });
      const key = isPair(item) ? this.#key(item.key, offset) : index;
      const node = (isPair(item) ? item.value : item) as ParsedNode | null;
      if (isMap(node) || isSeq(node)) {
        // SOPS writes the comments of an empty collection below its key, without indenting them.
        const keyOffset = node.items.length === 0 ? null : offset;
        const children = this.entries(node, { end: offsets[index + 1] ?? extent.end, keyOffset });
        entries.push({ kind: 'branch', key, offset, children });
      } else entries.push({ kind: 'leaf', key, offset, text: scalarText(node) });
    });
    this.#takeComments(entries, extent);
    return entries;
  }

  /** A comment after the dash of a list item belongs to the first key of that item, and not to the whole item. */
  #dashBefore(offset: number): number {
    for (let at = this.#next, comment; (comment = this.#comments[at]) !== undefined && comment.offset < offset; at++)
      if (!comment.isTrailing && lineBefore(this.#text, comment.offset).includes('-')) return comment.offset;
    return offset;
  }

  #takeComments(entries: Entry[], { end, keyOffset }: Extent): void {
    let keyColumn: number | undefined;
    for (let comment; (comment = this.#comments[this.#next]) !== undefined && comment.offset < end; this.#next++) {
      keyColumn ??= keyOffset === null ? -1 : this.#column(keyOffset);
      if (this.#column(comment.offset) <= keyColumn) return;
      entries.push(comment);
    }
  }

  #column(offset: number): number {
    return lineBefore(this.#text, offset).length;
  }

  #key(key: unknown, offset: number): string {
    if (isScalar(key)) return key.source ?? '';
    throw new ParseError('has a key that is not a string', { line: lineAt(this.#text, offset) });
  }
}

function lineBefore(text: string, offset: number): string {
  return offset === 0 ? '' : text.slice(text.lastIndexOf('\n', offset - 1) + 1, offset);
}

function offsetOf(node: unknown): number | undefined {
  return isNode(node) ? node.range?.[0] : undefined;
}

/** SOPS writes no aliases, so an alias counts as a plain value. */
function scalarText(node: ParsedNode | null): string {
  if (isAlias(node)) return `*${node.source}`;
  return isScalar(node) && node.value !== null ? node.source : '';
}
