import type { SopsType } from '@skerry/delivery-records';
import { endOfJsonString } from '@skerry/base';
import { lineAt, ParseError, depthMax, tooDeep } from '../parsing/document.ts';
import { decodeValue } from '../parsing/parse.ts';
import { printable } from '../wording.ts';
import { dotenvTree, iniTree } from './flat-trees.ts';
import { GoPatterns } from './go-pattern.ts';
import { selectiveRules, SopsRule } from './sops-rule.ts';
import { metadataKey, type Branch, type Entry, type Leaf, type Tree } from './tree.ts';
import { yamlTrees } from './yaml-tree.ts';
import { parseJsonSyntax } from '../parsing/json.ts';

export interface SopsDescription {
  /** The paths of the values, such as `db.hosts[0]`, each once and in the file's order. */
  readonly fields: readonly string[];
  /** The public keys, fingerprints and key names that can decrypt the file, each once. */
  readonly recipients: readonly string[];
  /** The name of a rule, such as `encrypted_regex`, whose pattern cannot be evaluated. Plain values may then have passed. */
  readonly uncheckedRule?: string;
}

/**
 * What a file with valid metadata leaves unencrypted.
 * - `value`, `comment`: the default rule of SOPS requires its encryption.
 * - `rule`: the file's own rule requires its encryption, no value is encrypted at all, or a file without `.sops.` in its name is too
 *   damaged to tell. Release 0.5 accepted such files, so they may already be stored.
 */
export type Plaintext = 'value' | 'comment' | 'rule';

export class PlaintextError extends ParseError {
  readonly plaintext: Plaintext;

  constructor(plaintext: Plaintext, message: string, line: number | null) {
    super(message, { line });
    this.plaintext = plaintext;
  }
}

/** The position of a collection in its document. */
interface Scope {
  readonly rule: SopsRule;
  readonly path: string;
  /** True if a key or a comment above the collection has marked it. */
  readonly isMarked: boolean;
}

const encryptedValue = /^ENC\[AES256_GCM,data:[A-Za-z0-9+/=]*,iv:[A-Za-z0-9+/=]+,tag:[A-Za-z0-9+/=]+,type:[a-z]+\]$/;
/** SOPS puts the keys that precede the first section of an INI file into a section of this name. */
const iniDefaultSection = 'DEFAULT';
const pathLengthMax = 200;
/** A post-quantum age recipient has about 2,000 characters. */
const recipientLengthMax = 4_096;

const settingNames: ReadonlySet<unknown> = new Set([
  ...selectiveRules,
  'unencrypted_suffix',
  'lastmodified',
  'mac',
  'mac_only_encrypted',
  'shamir_threshold',
  'version',
]);

/** The fields that identify a master key: age, PGP, AWS KMS, Google Cloud KMS, Huawei Cloud KMS, Azure Key Vault, and Vault. */
const recipientFields = [
  ['recipient'],
  ['fp'],
  ['arn'],
  ['resource_id'],
  ['key_id'],
  ['vault_url', 'name', 'version'],
  ['vault_address', 'engine_path', 'key_name'],
].flat();

/** Throws {@link ParseError} unless the bytes are a SOPS file of this type. */
export function readSops(bytes: Uint8Array, type: SopsType): SopsDescription {
  const text = decodeValue(bytes, 'text');
  if ((type === 'json' || type === 'binary') && bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf)
    throw new ParseError('starts with a byte-order mark, which sops cannot read; save it without one');
  const reader = new SopsReader(text, type);
  const trees = treesOf(text, type);
  if (trees.length === 0) throw new ParseError('has no SOPS metadata');
  for (const tree of trees) reader.read(tree);
  return reader.finish();
}

function treesOf(text: string, type: SopsType): Tree[] {
  switch (type) {
    case 'yaml':
      return yamlTrees(text);
    case 'dotenv':
      return [dotenvTree(text)];
    case 'ini':
      return [iniTree(text)];
    case 'json':
    case 'binary':
      return [jsonTree(text)];
  }
}

class SopsReader {
  readonly #fields = new Set<string>();
  readonly #recipients = new Set<string>();
  readonly #text: string;
  readonly #type: SopsType;
  readonly #patterns = new GoPatterns();
  readonly #rules: SopsRule[] = [];
  readonly #valueCounts = { encrypted: 0, plain: 0 };

  constructor(text: string, type: SopsType) {
    this.#text = text;
    this.#type = type;
  }

  read(tree: Tree): void {
    const metadata = tree.find((entry): entry is Branch => entry.kind === 'branch' && entry.key === metadataKey);
    if (metadata === undefined) throw new ParseError('has no SOPS metadata');
    const settings = this.#settings(metadata);
    if (!encryptedValue.test(settings.get('mac') ?? '')) throw this.#error('has no MAC in its metadata', metadata);
    if (this.#readRecipients(metadata) === 0) throw this.#error('has no recipient in its metadata', metadata);
    const rule = new SopsRule(settings, this.#patterns);
    this.#rules.push(rule);
    const data = tree.filter((entry) => entry !== metadata);
    const firstSection = data.findIndex(({ kind }) => kind === 'branch');
    const loose = this.#type === 'ini' ? data.splice(0, firstSection === -1 ? data.length : firstSection) : [];
    this.#readData(loose, { rule, path: '', isMarked: loose.length > 0 && rule.isMarkingKey(iniDefaultSection) });
    this.#readData(data, { rule, path: '', isMarked: false });
    this.#checkMetadata(metadata, rule);
  }

  /** Checks what concerns all documents together, because one of them may hold nothing secret. */
  finish(): SopsDescription {
    const { encrypted, plain } = this.#valueCounts;
    if (encrypted === 0 && plain > 0) {
      const message = `has only plain values, because its ${this.#rules[0]?.name} selects none; correct that rule, and encrypt the file again`;
      throw new PlaintextError('rule', message, null);
    }
    const uncheckedRule = this.#rules.find(({ hasFailed }) => hasFailed)?.name;
    return { fields: [...this.#fields], recipients: [...this.#recipients], ...(uncheckedRule && { uncheckedRule }) };
  }

  #readData(entries: readonly Entry[], scope: Scope): void {
    const { rule, path } = scope;
    const commented = markedByComments(entries, rule);
    // Outside the default rule, the layout leaves it open whether the comments of an empty collection belong to it or to the next key.
    const checksComments = rule.isDefault || (!rule.readsComments && entries.some(({ kind }) => kind !== 'comment'));
    let index = 0;
    for (const entry of entries) {
      if (entry.kind === 'comment' || isListedComment(entry)) {
        if (checksComments && rule.selects(scope.isMarked)) this.#requireEncrypted(entry, rule);
        continue;
      }
      const { key } = entry;
      const isMarked = scope.isMarked || commented.has(entry) || rule.isMarkingKey(key);
      const step = typeof key === 'number' ? `[${index++}]` : `${path === '' ? '' : '.'}${key}`;
      const field = (path + step).slice(0, pathLengthMax + 1);
      if (entry.kind === 'branch') this.#readData(entry.children, { rule, path: field, isMarked });
      else {
        if (rule.selects(isMarked)) this.#requireEncrypted(entry, rule);
        if (entry.text !== '') this.#valueCounts[encryptedValue.test(entry.text) ? 'encrypted' : 'plain']++;
        this.#fields.add(printable(field, pathLengthMax));
      }
    }
  }

  /**
   * Returns the settings that are not empty. It refuses duplicates, such as the two MACs that remain when a merge
   * conflict is resolved by keeping both sides.
   */
  #settings({ children }: Branch): Map<unknown, string> {
    const settings = new Map<unknown, string>();
    for (const entry of children) {
      if (entry.kind !== 'leaf' || entry.text === '' || !settingNames.has(entry.key)) continue;
      if (settings.has(entry.key)) throw this.#error('has a duplicate key in its metadata', entry);
      settings.set(entry.key, entry.text);
    }
    return settings;
  }

  /**
   * The metadata ends the file, so a line that is appended by hand can land in it. Any list is accepted, because new releases of SOPS add
   * kinds of master keys.
   */
  #checkMetadata({ children }: Branch, rule: SopsRule): void {
    const check = (entry: Entry, isMasterKey: boolean): void => {
      if (entry.kind === 'branch') for (const child of entry.children) check(child, isMasterKey);
      else if (entry.kind === 'comment' ? rule.isDefault : !isMasterKey) this.#requireEncrypted(entry, rule);
    };
    for (const entry of children)
      if (entry.kind !== 'leaf' || !settingNames.has(entry.key))
        check(entry, entry.kind === 'branch' && entry.children.some(isListedBranch));
  }

  /** Returns the number of encrypted data keys below the branch. */
  #readRecipients({ children }: Branch): number {
    const leaves = new Map(children.flatMap((entry) => (entry.kind === 'leaf' ? [[entry.key, entry.text]] : [])));
    if (!leaves.get('enc'))
      return children.reduce((count, entry) => count + (entry.kind === 'branch' ? this.#readRecipients(entry) : 0), 0);
    const name = recipientFields.flatMap((field) => leaves.get(field) || []).join('/');
    this.#recipients.add(printable(name || 'an unknown kind of key', recipientLengthMax));
    return 1;
  }

  #requireEncrypted(entry: Exclude<Entry, Branch>, rule: SopsRule): void {
    const noun = entry.kind === 'comment' ? 'comment' : 'value';
    const text = noun === 'comment' ? entry.text.trim() : entry.text;
    if (text === '' || encryptedValue.test(text)) return;
    const verdict = rule.name.startsWith('encrypted_') ? 'selects for encryption' : 'does not exempt from encryption';
    const message = `has a plain ${noun}${rule.isDefault ? '' : ` that its ${rule.name} ${verdict}`}; remove it, and add it with "sops edit"`;
    throw new PlaintextError(rule.isDefault ? noun : 'rule', message, lineAt(this.#text, entry.offset));
  }

  #error(message: string, { offset }: Entry): ParseError {
    return new ParseError(message, { line: lineAt(this.#text, offset) });
  }
}

/** Returns the entries that a comment marks. A comment applies to the entry on its own line, and otherwise to the next entry. */
function markedByComments(entries: readonly Entry[], rule: SopsRule): ReadonlySet<Entry> {
  const marked = new Set<Entry>();
  if (!rule.readsComments) return marked;
  const isMarker = (entry: Entry | undefined, isTrailing: boolean): boolean =>
    entry?.kind === 'comment' && (entry.isTrailing === true) === isTrailing && rule.isMarkingComment(entry.text);
  let isPending = false;
  for (const [at, entry] of entries.entries()) {
    if (entry.kind === 'comment' || isListedComment(entry)) {
      isPending ||= isMarker(entry, false);
      continue;
    }
    if (isPending || isMarker(entry.kind === 'branch' ? entry.children[0] : entries[at + 1], true)) marked.add(entry);
    // An empty collection has taken the comments that precede the next entry.
    const isEmpty = entry.kind === 'branch' && entry.children.every(({ kind }) => kind === 'comment');
    isPending = isEmpty && entry.children.some((child) => isMarker(child, false));
  }
  return marked;
}

/** SOPS stores a comment in a list as an item. */
function isListedComment(entry: Entry): entry is Leaf & { readonly key: number } {
  return entry.kind === 'leaf' && typeof entry.key === 'number' && entry.text.endsWith(',type:comment]');
}

function isListedBranch(entry: Entry): boolean {
  return entry.kind === 'branch' && typeof entry.key === 'number';
}

/** `JSON.parse` would hide the first of two values with the same key. */
function jsonTree(text: string): Tree {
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
