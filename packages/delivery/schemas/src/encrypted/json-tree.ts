import { endOfJsonString } from '@skerry/base';
import { depthMax, lineAt, ParseError, tooDeep } from '../parsing/document.ts';
import { parseJsonSyntax } from '../parsing/json.ts';
import type { Entry, Tree } from './tree.ts';

/** `JSON.parse` would hide the first of two values with the same key. */
export function jsonTree(text: string): Tree {
  parseJsonSyntax(text);
  const token = /[^\s,:[\]{}"]+|[[\]{}"]/g;
  const next = (): { readonly word: string; readonly offset: number } => {
    const { 0: word, index: offset } = token.exec(text) as RegExpExecArray;
    if (word !== '"') return { word, offset };
    token.lastIndex = endOfJsonString(text, offset) + 1;
    return { word: text.slice(offset, token.lastIndex), offset };
  };
  const entriesUntil = (closer: string, depth: number): Entry[] => {
    if (depth > depthMax) throw tooDeep(lineAt(text, token.lastIndex));
    const entries: Entry[] = [];
    for (let first = next(); first.word !== closer; first = next()) {
      const { offset } = first;
      const key = closer === '}' ? scalarText(first.word) : entries.length;
      const { word } = closer === '}' ? next() : first;
      if (word === '{' || word === '[')
        entries.push({ kind: 'branch', key, offset, children: entriesUntil(word === '{' ? '}' : ']', depth + 1) });
      else entries.push({ kind: 'leaf', key, offset, text: scalarText(word) });
    }
    return entries;
  };
  if (next().word !== '{') throw new ParseError('is not a JSON object');
  return entriesUntil('}', 1);
}

function scalarText(word: string): string {
  if (word.startsWith('"')) return JSON.parse(word) as string;
  return word === 'null' ? '' : word;
}
