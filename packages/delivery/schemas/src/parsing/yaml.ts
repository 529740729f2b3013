import { placeAt, isRecord } from '@skerry/base';
import { Composer, CST, isAlias, isMap, isPair, isScalar, Lexer, Parser } from 'yaml';
import type { Alias, Pair, ParsedNode, Scalar } from 'yaml';
import { codePointName, quoted, type Path } from '../wording.ts';
import { childOf, depthMax, duplicateKey, lineAt, lineFinder, ParseError, tooDeep } from './document.ts';
import type { ParsedDocument } from './document.ts';
import { exactNumber } from './numbers.ts';
import { checkCharacters, checkDirectives, checkNode, standardTag } from './yaml-rules.ts';
import { readAsYaml11 } from './yaml-scalars.ts';
import { isQuoted, withNewlines, yamlTokens } from './yaml-tokens.ts';

/** The number of values to which the aliases of one file may expand. */
const aliasedValuesMax = 1_000_000;

const typedTags: ReadonlySet<unknown> = new Set(['int', 'float', 'bool', 'null'].map((name) => standardTag + name));

type ParsedPair = Pair<ParsedNode | null, ParsedNode | null>;

export interface YamlOptions {
  /** For a value that applications parse: also refuses what their parsers refuse (see `yaml-rules.ts`). */
  readonly isValue?: boolean;
  /** For files whose values are names: a number stays the text that was written, and an application's tag is an error. */
  readonly asWritten?: boolean;
  /** Receives each duplicate key, which is then skipped. By default, the first one is thrown. */
  readonly onDuplicate?: (error: ParseError) => void;
}

/**
 * Skips empty documents, such as the one after a trailing `---`. A file with only empty documents yields a single null.
 */
export function parseYaml(written: string, options: YamlOptions = {}): ParsedDocument[] {
  const text = withNewlines(written);
  if (options.isValue === true) {
    checkCharacters(text);
    checkDirectives(text);
  }
  const converter = new Converter(text, options);
  const documents = Array.from(composeYaml(text), (composed) => converter.document(composed));
  if (options.isValue === true) checkLineBreaks(text);
  return documents.length > 0 ? documents : [{ value: null, lineOf: () => null }];
}

/** Go and Python end a line at these characters too, so the text must also be valid when it is read that way. */
function checkLineBreaks(text: string): void {
  const lineBreak = /[\x85\u2028\u2029]/g;
  if (text.search(lineBreak) === -1) return;
  const tokens = [...yamlTokens(text)];
  const first = tokens.find((token) => !isQuoted(token) && token.source.search(lineBreak) !== -1);
  if (first === undefined) return;
  try {
    parseYaml(
      tokens.map((token) => (isQuoted(token) ? token.source : token.source.replaceAll(lineBreak, '\n'))).join(''),
    );
  } catch (error) {
    if (!(error instanceof ParseError)) throw error;
    const offset = first.offset + first.source.search(lineBreak);
    const hint = `Go and Python read ${codePointName(text.charAt(offset))} as a line break; remove it`;
    throw new ParseError('has a control character', { line: lineAt(text, offset), hint });
  }
}

interface Composed {
  readonly root: ParsedNode;
  /** True after the directive `%YAML 1.1`. */
  readonly isYaml11: boolean;
}

/** Receives the text of a comment after its `#`, and the position of that character. */
type OnComment = (comment: string, offset: number) => void;

/** Yields each document that is not empty. Duplicate keys are accepted. */
export function* composeYaml(text: string, onComment?: OnComment): Generator<Composed> {
  // The library accepts control characters, but the specification and most other parsers do not.
  const control = text.search(/[^\P{Cc}\t\n\r\x7f-\x9f]/u);
  if (control !== -1) throw new ParseError('has a control character', { line: lineAt(text, control) });
  // The library's duplicate-key check takes quadratic time, so the converter checks instead.
  const composer = new Composer({ uniqueKeys: false, resolveKnownTags: false });
  for (const { contents, errors, directives } of composer.compose(tokensOf(text, onComment), true, text.length)) {
    const [error] = errors;
    if (error !== undefined)
      throw new ParseError('is not valid YAML', { ...placeAt(text, error.pos[0]), detail: error.message });
    if (contents !== null && !isEmpty(contents)) yield { root: contents, isYaml11: directives.yaml.version === '1.1' };
  }
}

/** Throws on deep nesting before the library recurses into it. */
function* tokensOf(text: string, onComment: OnComment | undefined): Generator<CST.Token> {
  const parser = new Parser();
  let previous = '';
  for (const lexeme of new Lexer().lex(text)) {
    // The lexer announces the text of a scalar, which may also start with `#`.
    if (previous !== CST.SCALAR && lexeme.startsWith('#')) onComment?.(lexeme.slice(1), parser.offset);
    previous = lexeme;
    yield* parser.next(lexeme);
    // The stack also holds the document and a scalar.
    if (parser.stack.length > depthMax + 2) throw tooDeep(lineAt(text, parser.offset));
  }
  yield* parser.end();
}

function isEmpty(node: ParsedNode): boolean {
  return isScalar(node) && node.value === null && node.source === '' && node.tag === undefined;
}

interface Converted {
  readonly value: unknown;
  /** The number of values, and the levels of nesting, with all aliases expanded. */
  readonly size: number;
  readonly height: number;
}

/**
 * Turns nodes into JSON-like values. An alias shares its anchor's value, so nothing is expanded. The library's own conversion searches
 * all anchors for each alias, accepts cycles, and keeps no positions.
 */
class Converter {
  readonly #text: string;
  readonly #lineAt: (offset: number) => number;
  readonly #options: YamlOptions;
  /** For each collection, where its members are in the text. */
  readonly #offsets = new Map<unknown, Map<string | number, number>>();
  /** The current document's anchors. `converted` is null while the anchor's node is being converted. */
  readonly #anchors = new Map<string, { converted: Converted | null }>();
  #aliasedValues = 0;
  #isYaml11 = false;

  constructor(text: string, options: YamlOptions) {
    this.#text = text;
    this.#lineAt = lineFinder(text);
    this.#options = options;
  }

  document({ root, isYaml11 }: Composed): ParsedDocument {
    this.#anchors.clear();
    this.#isYaml11 = isYaml11;
    const { value } = this.#convert(root);
    if (this.#options.isValue === true) checkNode(root, this.#text, isYaml11);
    const [start] = root.range;
    const lineOf = (path: Path): number => {
      let [parent, offset] = [value, start];
      for (const step of path) {
        offset = this.#offsets.get(parent)?.get(step) ?? offset;
        parent = childOf(parent, step);
      }
      return this.#lineAt(offset);
    };
    return { value, lineOf };
  }

  #convert(node: ParsedNode | null): Converted {
    if (node === null) return { value: null, size: 1, height: 0 };
    if (isAlias(node)) return this.#alias(node);
    if (this.#options.asWritten === true && node.tag?.startsWith('!') === true)
      throw new ParseError('has an unknown tag', { line: this.#line(node), detail: quoted(node.tag) });
    const anchor: { converted: Converted | null } = { converted: null };
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, anchor);
    if (isScalar(node)) anchor.converted = { value: this.#scalar(node), size: 1, height: 0 };
    else anchor.converted = isMap(node) ? this.#mapping(node.items) : this.#sequence(node.items);
    if (anchor.converted.height > depthMax) throw tooDeep(this.#line(node));
    return anchor.converted;
  }

  #alias(node: Alias.Parsed): Converted {
    const converted = this.#anchors.get(node.source)?.converted;
    if (converted === null)
      throw new ParseError('has a cyclic alias', { line: this.#line(node), detail: quoted(node.source) });
    if (converted === undefined) {
      const hint = 'put quotes around a value that begins with *';
      throw new ParseError('has an alias without an anchor', { line: this.#line(node), hint });
    }
    this.#aliasedValues += converted.size;
    if (this.#aliasedValues <= aliasedValuesMax) return converted;
    const message = `has aliases that expand to more than ${aliasedValuesMax} values`;
    throw new ParseError(message, { rule: 'limit', line: this.#line(node) });
  }

  /** A scalar of an application's tag, a timestamp or binary data is the string that was written. */
  #scalar(node: Scalar.Parsed): unknown {
    const { value, tag, source } = node;
    if (typeof value === 'number' && this.#options.asWritten === true) return source;
    if (typeof value === 'number') return this.#number(node, value);
    if (value === null || typeof value === 'boolean') return value;
    if (!typedTags.has(tag)) return source;
    if (tag === `${standardTag}float` && /^[-+]?\d+$/.test(source)) return exactNumber(source);
    throw new ParseError('has a scalar that does not fit its tag', { line: this.#line(node), detail: quoted(source) });
  }

  /** Corrects a number from the `yaml` library, which rounds large integers and, in YAML 1.1, reads some strings as numbers. */
  #number({ source, tag }: Scalar.Parsed, value: number): unknown {
    if (/\.(?:inf|nan)$/i.test(source)) return value;
    if (!this.#isYaml11) return Math.abs(value) > Number.MAX_SAFE_INTEGER ? exactNumber(source) : value;
    const reading = readAsYaml11(source);
    return reading !== source || (tag === undefined && this.#options.isValue === true) ? reading : value;
  }

  /** The items are pairs in an `!!omap` of YAML 1.1. */
  #sequence(items: readonly (ParsedNode | ParsedPair)[]): Converted {
    const offsets = new Map<number, number>();
    let [size, height] = [1, 1];
    const value = items.map((item, index) => {
      const converted = isPair(item) ? this.#mapping([item]) : this.#convert(item);
      if (!isPair(item)) offsets.set(index, item.range[0]);
      size += converted.size;
      height = Math.max(height, converted.height + 1);
      return converted.value;
    });
    if (offsets.size > 0) this.#offsets.set(value, offsets);
    return { value, size, height };
  }

  #mapping(pairs: readonly ParsedPair[]): Converted {
    // Without a prototype, `__proto__` is an ordinary key.
    const value = Object.create(null) as Record<string, unknown>;
    const offsets = new Map<string, number>();
    let merged: readonly Record<string, unknown>[] | null = null;
    let [size, height] = [1, 1];
    for (const { key, value: node } of pairs) {
      const name = this.#key(key);
      const isMerge = name === '<<' && isScalar(key) && key.type === 'PLAIN' && key.tag !== `${standardTag}str`;
      if (isMerge ? merged !== null : name in value) {
        const error = duplicateKey(name, this.#line(key));
        if (this.#options.onDuplicate === undefined) throw error;
        this.#options.onDuplicate(error);
        // The skipped value may define anchors.
        this.#convert(node);
        continue;
      }
      const converted = this.#convert(node);
      size += converted.size;
      height = Math.max(height, converted.height + (isMerge ? 0 : 1));
      if (isMerge) {
        const sources: unknown[] = Array.isArray(converted.value) ? converted.value : [converted.value];
        if (!sources.every(isRecord))
          throw new ParseError('merges something other than a mapping', { line: this.#line(key) });
        merged = sources;
      } else {
        value[name] = converted.value;
        if (key !== null) offsets.set(name, key.range[0]);
      }
    }
    for (const source of merged ?? []) {
      for (const name of Object.keys(source).filter((each) => !(each in value))) {
        value[name] = source[name];
        offsets.set(name, this.#offsets.get(source)?.get(name) ?? 0);
      }
    }
    if (offsets.size > 0) this.#offsets.set(value, offsets);
    return { value, size, height };
  }

  /** A key such as `404` or `1.10` is the string that was written. */
  #key(node: ParsedNode | null): string {
    const { value, height } = this.#convert(node);
    if (height > 0) throw new ParseError('has a mapping or a sequence as a key', { line: this.#line(node) });
    return isScalar(node) ? node.source : String(value);
  }

  #line(node: ParsedNode | null): number {
    return this.#lineAt(node?.range[0] ?? 0);
  }
}
