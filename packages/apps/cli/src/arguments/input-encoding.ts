import { readFileSync } from 'node:fs';
import { utf8Decode } from '@skerry/base';
import { shownArguments } from './secret-arguments.ts';

/** The character that Node substitutes for bytes that are not UTF-8. */
const replacement = '\uFFFD';

/**
 * The raw arguments and environment of the process, before Node decoded them. Null if the operating system does not
 * expose them.
 */
export interface RawProcessInput {
  readonly args: readonly Uint8Array[] | null;
  readonly environment: readonly Uint8Array[] | null;
}

/**
 * Returns an error message if an argument or a `SKERRY_` variable is not valid UTF-8, or null if all are valid. A
 * Latin-1 terminal sends `café` with an invalid byte, which Node decodes as `caf\uFFFD`. The command would then write
 * the wrong key, and the same key for `café` and `cafè`.
 */
export function inputEncodingProblem(
  args: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  handed: () => RawProcessInput = readRawProcessInput,
): string | null {
  const variables = Object.entries(environment)
    .filter(([name]) => name.startsWith('SKERRY_'))
    .map(([name, value = '']) => `${name}=${value}`);
  if (![...args, ...variables].some((text) => text.includes(replacement))) return null;
  const raw = handed();
  const ownArgs = raw.args === null ? [] : raw.args.slice(-args.length);
  for (const [i, text] of args.entries()) {
    if (text.includes(replacement) && !isText(ownArgs[i], text))
      return `argument ${i + 1} is not UTF-8: ${shownUnlessSecret(ownArgs[i], args.slice(0, i + 1))}`;
  }
  for (const text of variables) {
    const name = text.slice(0, text.indexOf('='));
    const own = raw.environment?.find((entry) => Buffer.from(entry).toString('latin1').startsWith(`${name}=`));
    if (text.includes(replacement) && !isText(own, text))
      return `${name} is not UTF-8: ${shownUnlessSecret(own, [text])}`;
  }
  return null;
}

/** Shows the last of `words`. The word before it may mark it as a secret. */
function shownUnlessSecret(raw: Uint8Array | undefined, words: readonly string[]): string {
  const text = shownArguments(words).at(-1) ?? '';
  return shown(text === words.at(-1) ? raw : undefined, text);
}

/**
 * Whether `raw` is valid UTF-8 for `text`. U+FFFD may be intentional, because keys that contain it must remain
 * accessible.
 */
function isText(raw: Uint8Array | undefined, text: string): boolean {
  return raw !== undefined && utf8Decode(raw) === text;
}

/** Formats bytes outside printable ASCII as `\xE9`. */
function shown(raw: Uint8Array | undefined, text: string): string {
  if (raw === undefined) return text;
  return [...raw]
    .map((byte) =>
      byte >= 0x20 && byte < 0x7f
        ? String.fromCharCode(byte)
        : `\\x${byte.toString(16).toUpperCase().padStart(2, '0')}`,
    )
    .join('');
}

function readRawProcessInput(): RawProcessInput {
  return { args: entriesOf('/proc/self/cmdline'), environment: entriesOf('/proc/self/environ') };
}

function entriesOf(path: string): Uint8Array[] | null {
  let text: string;
  try {
    text = readFileSync(path, 'latin1');
  } catch {
    return null;
  }
  return text
    .replace(/\0$/, '')
    .split('\0')
    .map((entry) => Buffer.from(entry, 'latin1'));
}
