import type { SopsType } from '@skerry/protocol';
import { lineAt, ParseError } from '../parsing/document.ts';
import { decodeValue } from '../parsing/parse.ts';
import { printable } from '../wording.ts';
import { dotenvTree, iniTree } from './flat-trees.ts';
import { jsonTree } from './json-tree.ts';
import { metadataKey, type Branch, type Entry, type Leaf, type Tree } from './tree.ts';
import { yamlTrees } from './yaml-tree.ts';

export interface SopsDescription {
  /** The paths of the values, such as `db.hosts[0]`, each once and in the file's order. */
  readonly fields: readonly string[];
  /** The public keys, fingerprints and key names that can decrypt the file, each once. */
  readonly recipients: readonly string[];
}

const encryptedValue = /^ENC\[AES256_GCM,data:[A-Za-z0-9+/=]*,iv:[A-Za-z0-9+/=]+,tag:[A-Za-z0-9+/=]+,type:[a-z]+\]$/;
const defaultSuffix = '_unencrypted';
const pathLengthMax = 200;
/** A post-quantum age recipient has about 2,000 characters. */
const recipientLengthMax = 4_096;

/** With one of these settings, the author has chosen which values to encrypt, so plain values are not checked. */
const selectiveRules: readonly unknown[] = [
  'encrypted_suffix',
  'encrypted_regex',
  'unencrypted_regex',
  'encrypted_comment_regex',
  'unencrypted_comment_regex',
];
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
  const text = decodeValue(bytes, 'json');
  if ((type === 'json' || type === 'binary') && bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf)
    throw new ParseError('starts with a byte-order mark, which sops cannot read; save it without one');
  const conflict = text.search(/^<{7} /m);
  const reader = new SopsReader(text);
  try {
    const trees = treesOf(text, type);
    if (trees.length === 0) throw new ParseError('has no SOPS metadata');
    for (const tree of trees) reader.read(tree);
  } catch (error) {
    if (!(error instanceof ParseError) || conflict === -1) throw error;
    throw new ParseError('has an unresolved merge conflict', { line: lineAt(text, conflict) });
  }
  return { fields: [...reader.fields], recipients: [...reader.recipients] };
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
  readonly fields = new Set<string>();
  readonly recipients = new Set<string>();
  readonly #text: string;

  constructor(text: string) {
    this.#text = text;
  }

  read(tree: Tree): void {
    const metadata = tree.find((entry): entry is Branch => entry.kind === 'branch' && entry.key === metadataKey);
    if (metadata === undefined) throw new ParseError('has no SOPS metadata');
    const settings = this.#settings(metadata);
    if (!encryptedValue.test(settings.get('mac') ?? '')) throw this.#error('has no MAC in its metadata', metadata);
    if (this.#readRecipients(metadata) === 0) throw this.#error('has no recipient in its metadata', metadata);
    const isSelective = selectiveRules.some((rule) => settings.has(rule));
    const suffix = isSelective ? null : (settings.get('unencrypted_suffix') ?? defaultSuffix);
    const data = tree.filter((entry) => entry !== metadata);
    this.#readData(data, '', suffix);
    if (!isSelective) this.#checkMetadata(metadata);
  }

  /** `suffix` marks the keys whose values may be plain. If it is null, all values may be. */
  #readData(entries: readonly Entry[], path: string, suffix: string | null): void {
    let index = 0;
    for (const entry of entries) {
      if (entry.kind === 'comment' || isListedComment(entry)) {
        if (suffix !== null) this.#requireEncrypted(entry);
        continue;
      }
      const { key } = entry;
      const inner = suffix !== null && typeof key === 'string' && key.endsWith(suffix) ? null : suffix;
      const step = typeof key === 'number' ? `[${index++}]` : `${path === '' ? '' : '.'}${key}`;
      const field = (path + step).slice(0, pathLengthMax + 1);
      if (entry.kind === 'branch') this.#readData(entry.children, field, inner);
      else {
        if (inner !== null) this.#requireEncrypted(entry);
        this.fields.add(printable(field, pathLengthMax));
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
  #checkMetadata({ children }: Branch): void {
    for (const entry of children) {
      if (entry.kind === 'leaf' && settingNames.has(entry.key)) continue;
      if (entry.kind === 'branch' && entry.children.some(isListedBranch)) this.#checkComments(entry);
      else this.#checkAll(entry);
    }
  }

  #checkAll(entry: Entry): void {
    if (entry.kind !== 'branch') this.#requireEncrypted(entry);
    else for (const child of entry.children) this.#checkAll(child);
  }

  #checkComments(entry: Entry): void {
    if (entry.kind === 'comment') this.#requireEncrypted(entry);
    else if (entry.kind === 'branch') for (const child of entry.children) this.#checkComments(child);
  }

  /** Returns the number of encrypted data keys below the branch. */
  #readRecipients({ children }: Branch): number {
    const leaves = new Map(children.flatMap((entry) => (entry.kind === 'leaf' ? [[entry.key, entry.text]] : [])));
    if (!leaves.get('enc'))
      return children.reduce((count, entry) => count + (entry.kind === 'branch' ? this.#readRecipients(entry) : 0), 0);
    const name = recipientFields.flatMap((field) => leaves.get(field) || []).join('/');
    this.recipients.add(printable(name || 'an unknown kind of key', recipientLengthMax));
    return 1;
  }

  #requireEncrypted(entry: Exclude<Entry, Branch>): void {
    const isComment = entry.kind === 'comment';
    const text = isComment ? entry.text.trim() : entry.text;
    if (text === '' || encryptedValue.test(text)) return;
    const message = `has a plain ${isComment ? 'comment' : 'value'}; remove it, and add it with "sops edit"`;
    throw this.#error(message, entry);
  }

  #error(message: string, { offset }: Entry): ParseError {
    return new ParseError(message, { line: lineAt(this.#text, offset) });
  }
}

/** SOPS stores a comment in a list as an item. */
function isListedComment(entry: Entry): entry is Leaf & { readonly key: number } {
  return entry.kind === 'leaf' && typeof entry.key === 'number' && entry.text.endsWith(',type:comment]');
}

function isListedBranch(entry: Entry): boolean {
  return entry.kind === 'branch' && typeof entry.key === 'number';
}
