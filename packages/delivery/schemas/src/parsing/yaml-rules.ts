import { isAlias, isMap, isPair, isScalar, isSeq, type ParsedNode, type Scalar } from 'yaml';
import { codePointName, quoted } from '../wording.ts';
import { duplicateKey, lineAt, ParseError } from './document.ts';
import { timestampKind } from './yaml-scalars.ts';
import { yamlTokens } from './yaml-tokens.ts';

/*
 * These rules refuse YAML that the `yaml` library accepts, but the parsers of applications do not. They apply to values
 * and not to schemas, because a schema that an earlier release stored must still compile.
 */

export const standardTag = 'tag:yaml.org,2002:';

const scalarTags = ['str', 'int', 'float', 'bool', 'null', 'binary', 'timestamp'];
const shapeOfTag = new Map<unknown, (node: unknown) => boolean>([
  ...scalarTags.map((name) => [standardTag + name, isScalar] as const),
  ...['map', 'set'].map((name) => [standardTag + name, isMap] as const),
  ...['seq', 'omap', 'pairs'].map((name) => [standardTag + name, isSeq] as const),
]);

/** Go and Python refuse these characters even in comments and between quotes. */
export function checkCharacters(text: string): void {
  const offset = text.search(/[^\P{Cc}\t\n\r\x85]|[\uFFFE\uFFFF]/u);
  if (offset === -1) return;
  const name = codePointName(text.charAt(offset));
  const hint = `YAML does not allow ${name}; remove it, or write it as an escape between double quotes`;
  throw new ParseError('has a control character', { line: lineAt(text, offset), hint });
}

/** Checks a node and its children, but does not follow aliases. */
export function checkNode(node: ParsedNode | null, text: string, isYaml11: boolean): void {
  if (node === null || isAlias(node)) return;
  const refuse = (message: string, detail: string): never => {
    throw new ParseError(message, { line: lineAt(text, node.range[0]), detail: quoted(detail) });
  };
  const isEmpty = isScalar(node) && node.source === '';
  if (!isEmpty && shapeOfTag.get(node.tag)?.(node) === false)
    refuse('has a value that does not fit its tag', String(node.tag).replace(standardTag, '!!'));
  if (isScalar(node)) {
    const problem = scalarProblem(node, isYaml11);
    if (problem !== null) refuse(problem, node.source);
    return;
  }
  if (node.tag === `${standardTag}omap` && !node.items.every((item) => isPair(item) || isMap(item)))
    refuse('has a value that does not fit its tag', '!!omap');
  const keys = new Map<unknown, string>();
  for (const item of node.items) {
    if (isPair(item)) checkKey(item.key as ParsedNode | null, text, keys);
    for (const child of isPair(item) ? [item.key, item.value] : [item])
      checkNode(child as ParsedNode | null, text, isYaml11);
  }
}

function scalarProblem({ tag, type, source }: Scalar.Parsed, isYaml11: boolean): string | null {
  if (/\p{Cs}/u.test(source)) return 'has an escape for half of a surrogate pair';
  if (tag === `${standardTag}binary`) {
    const base64 = source.replaceAll(/\s/g, '');
    return base64.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(base64)
      ? null
      : 'has !!binary data that is not base64';
  }
  const isTagged = tag === `${standardTag}timestamp`;
  if (!isTagged && !(isYaml11 && tag === undefined && type === 'PLAIN')) return null;
  const kind = timestampKind(source);
  if (kind === 'impossible') return 'has a date or time that does not exist';
  return isTagged && kind === null ? 'has a scalar that does not fit its tag' : null;
}

/** `keys` has the spelling of each integer, boolean and null among the earlier keys of the mapping. */
function checkKey(key: ParsedNode | null, text: string, keys: Map<unknown, string>): void {
  if (!isScalar(key)) return;
  const { value, source, range, type, tag } = key;
  const isExplicit = text.slice(Math.max(0, range[0] - 2), range[0]).includes('?');
  if (source === '' && type === 'PLAIN' && tag === undefined && !isExplicit)
    throw new ParseError('has a colon without a key', { line: lineAt(text, range[0]) });
  if (value !== null && typeof value !== 'boolean' && !(Number.isSafeInteger(value) && !/^0\d|[.e]/i.test(source)))
    return;
  // The converter reports a key that is repeated with the same spelling.
  if ((keys.get(value) ?? source) !== source) throw duplicateKey(source, lineAt(text, range[0]));
  keys.set(value, source);
}

/** The library only warns about these directives. */
export function checkDirectives(text: string): void {
  if (!/^%YAML/m.test(text)) return;
  let hasVersion = false;
  for (const { type, source, offset } of yamlTokens(text)) {
    if (type === 'doc-start') hasVersion = false;
    if (type !== 'directive-line' || !/^%YAML\s/.test(source)) continue;
    if (hasVersion || !/^%YAML\s+1\./.test(source)) {
      const problem = hasVersion ? 'two %YAML directives for one document' : 'a %YAML directive for an unknown version';
      throw new ParseError(`has ${problem}`, { line: lineAt(text, offset) });
    }
    hasVersion = true;
  }
}
