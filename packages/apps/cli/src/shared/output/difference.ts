import { jsonValue, shorten } from './format.ts';

const shownMax = 60;
/** The number of characters shown before the first difference. */
const contextLength = 15;

/** Describes in one line how a key's value differs from the expected value. */
export function difference(actual: Uint8Array | null, expected: Uint8Array | null): string {
  if (actual === null) return 'The key does not exist.';
  if (expected === null) return `The key already exists: ${quoted(actual)}.`;
  const [has, wanted] = [textOf(actual), textOf(expected)];
  if (has === null || wanted === null)
    return (
      `The value has ${actual.length} bytes; expected ${expected.length} ` +
      `bytes${actual.length === expected.length ? ' with different content' : ''}.`
    );
  const at = firstDifference(has, wanted);
  const both = `The value is ${quotedFrom(has, at)}; expected ${quotedFrom(wanted, at)}`;
  const lineEnd = has.slice(wanted.length);
  // `echo fast | kv set k -` stores the trailing newline, but a shell's $(…) strips it from an argument.
  if (has.startsWith(wanted) && /^\r?\n$/.test(lineEnd))
    return (
      `${both}. They differ only in the trailing newline. To include it, pass the old value on standard input: ` +
      'echo … | skerry kv swap KEY NEW -'
    );
  if (wanted.startsWith(has) && /^\r?\n$/.test(wanted.slice(has.length)))
    return `${both}. They differ only in the trailing newline, which echo adds and printf does not.`;
  return `${both}.`;
}

function textOf(bytes: Uint8Array): string | null {
  const json = jsonValue(bytes);
  return 'value' in json ? json.value : null;
}

function quoted(bytes: Uint8Array): string {
  const text = textOf(bytes);
  return text === null ? `${bytes.length} bytes, not text` : quotedFrom(text, 0);
}

/** Quotes `text`. For a long text, the excerpt starts shortly before index `at`. */
function quotedFrom(text: string, at: number): string {
  const from = text.length <= shownMax ? 0 : Math.max(0, at - contextLength);
  return `${from > 0 ? '…' : ''}${shorten(JSON.stringify(text.slice(from, from + 2 * shownMax)), shownMax)}`;
}

function firstDifference(a: string, b: string): number {
  let at = 0;
  while (at < a.length && a[at] === b[at]) at++;
  return at;
}
