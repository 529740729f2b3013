/* The line-based syntaxes of SOPS. They store the metadata under flattened names, such as `age__list_0__map_recipient`. */
import { depthMax, lineAt, ParseError } from '../parsing/document.ts';
import { metadataKey, type Branch, type Entry, type Leaf, type Tree } from './tree.ts';

const dotenvMetadataPrefix = `${metadataKey}_`;

export function dotenvTree(text: string): Tree {
  const entries: Entry[] = [];
  const metadata: Entry[] = [];
  for (const { 0: written, index: offset } of text.matchAll(/[^\n]+/g)) {
    if (written.startsWith(dotenvMetadataPrefix) && written.endsWith('\r'))
      throw new ParseError('was damaged by a conversion of line endings; add "*.sops.* -text" to .gitattributes');
    const line = written.replace(/\r$/, '');
    const equals = line.indexOf('=');
    if (line.startsWith('#')) entries.push({ kind: 'comment', text: line.slice(1), offset });
    else if (equals !== -1) {
      const leaf = { kind: 'leaf', key: line.slice(0, equals), text: line.slice(equals + 1), offset } as const;
      if (!leaf.key.startsWith(dotenvMetadataPrefix)) entries.push(leaf);
      else metadata.push({ ...leaf, key: leaf.key.slice(dotenvMetadataPrefix.length) });
    } else if (line !== '') throw new ParseError('is not a valid dotenv file', { line: lineAt(text, offset) });
  }
  return withMetadata(entries, metadata);
}

/**
 * A comment belongs to the section of the header or the key that follows it. SOPS places the comment of a key after that key, so a
 * comment rule applies it to the next key.
 */
export function iniTree(text: string): Tree {
  const entries: Entry[] = [];
  const metadata: Entry[] = [];
  let section = entries;
  let comments: Entry[] = [];
  for (let offset = 0, end = 0; offset < text.length; offset = end + 1) {
    end = endOfLine(text, offset);
    const line = text.slice(offset, end).trim();
    if (line === '') continue;
    // SOPS writes the keys of a list, which are all `-`, as `#1`, `#2` and so on.
    if (/^[#;]/.test(line) && !/^#\d+ *=/.test(line)) {
      comments.push({ kind: 'comment', text: line.slice(1).trimStart(), offset });
      continue;
    }
    let leaf: Leaf | null = null;
    if (line.startsWith('[') && line.endsWith(']')) {
      const key = line.slice(1, -1);
      section = key === metadataKey ? metadata : [];
      if (key !== metadataKey) entries.push({ kind: 'branch', key, offset, children: section });
    } else ({ leaf, end } = iniField(text, offset));
    if (leaf !== null) section.push(leaf);
    for (const comment of comments) section.push(comment);
    comments = [];
  }
  return withMetadata([...entries, ...comments], metadata);
}

/** Reads `key = value`. The key may be quoted, and a value in triple quotes may span lines. */
function iniField(text: string, offset: number): { readonly leaf: Leaf; readonly end: number } {
  const invalid = (): ParseError => new ParseError('is not a valid INI file', { line: lineAt(text, offset) });
  const line = text.slice(offset, endOfLine(text, offset));
  const indented = line.length - line.trimStart().length;
  const quote = ['"""', '`', '"'].find((each) => line.startsWith(each, indented)) ?? '';
  const keyStart = indented + quote.length;
  const keyEnd = line.indexOf(quote || '=', keyStart);
  const equals = keyEnd === -1 ? -1 : line.indexOf('=', keyEnd);
  if (equals === -1) throw invalid();
  const key = line.slice(keyStart, keyEnd).trim();
  const value = line.slice(equals + 1).trim();
  if (!value.startsWith('"""'))
    return {
      leaf: { kind: 'leaf', key, text: value.replace(/^([`"])(.*)\1$/, '$2'), offset },
      end: offset + line.length,
    };
  const start = offset + line.indexOf('"""', equals) + '"""'.length;
  const close = text.indexOf('"""', start);
  if (close === -1) throw invalid();
  const end = endOfLine(text, close);
  // Text after the closing quotes stays in the value, so that it is checked too.
  const rest = text.slice(close + '"""'.length, end).trim();
  return { leaf: { kind: 'leaf', key, text: text.slice(start, close) + rest, offset }, end };
}

function endOfLine(text: string, offset: number): number {
  const end = text.indexOf('\n', offset);
  return end === -1 ? text.length : end;
}

function withMetadata(entries: readonly Entry[], flattened: readonly Entry[]): Tree {
  const [first] = flattened;
  if (first === undefined) return entries;
  const root: Branch = { kind: 'branch', key: metadataKey, offset: first.offset, children: [] };
  const branches = new Map<Branch, Map<string | number, Branch>>();
  const branchIn = (parent: Branch, key: string | number, offset: number): Branch => {
    const known = branches.get(parent) ?? new Map<string | number, Branch>();
    branches.set(parent, known);
    const branch: Branch = known.get(key) ?? { kind: 'branch', key, offset, children: [] };
    if (!known.has(key)) parent.children.push(branch);
    known.set(key, branch);
    return branch;
  };
  for (const entry of flattened) {
    if (entry.kind !== 'leaf') {
      root.children.push(entry);
      continue;
    }
    const steps = String(entry.key)
      .split(/__(?=map_|list_\d)/, depthMax)
      .map((step, index) => (index === 0 ? step : unflattened(step)));
    const key = steps.pop() as string | number;
    steps.reduce((parent, step) => branchIn(parent, step, entry.offset), root).children.push({ ...entry, key });
  }
  return [...entries, root];
}

function unflattened(step: string): string | number {
  return step.startsWith('map_') ? step.slice('map_'.length) : Number.parseInt(step.slice('list_'.length), 10);
}
