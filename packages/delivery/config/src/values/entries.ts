import { messageOf, readText } from '@skerry/base';
import { isRounded, textOf, type Raw } from '@skerry/recipes/copy';
import type { ConfigIssue } from './schema.ts';

/** How the bytes of a register are parsed: as JSON, as text, or by a function that throws on invalid input. */
export type Format = 'json' | 'text' | ((bytes: Uint8Array) => unknown);

/** A key, or all keys under one or several prefixes. `{region}` is not replaced yet. */
export type Binding = { readonly key: string } | { readonly prefix: string } | { readonly prefixes: readonly string[] };

export interface Assembled {
  /** The schema's input: the key's value (undefined if it is missing), or an object of the values under the prefix. */
  readonly input: unknown;
  /** The issues of values that could not be read or parsed. */
  readonly issues: readonly ConfigIssue[];
}

/**
 * Parses the entries into the input of a schema. `entries` are keyed by name, which is empty for a single key. If
 * `format` is `text`, each value passes through `asGiven`, which may change it.
 */
export function assemble(
  { binding, format }: { readonly binding: Binding; readonly format: Format },
  entries: ReadonlyMap<string, Raw>,
  asGiven: (key: string, text: string) => string,
): Assembled {
  const issues: ConfigIssue[] = [];
  const valueOf = (key: string, path: readonly string[]): unknown => {
    const raw = entries.get(key);
    if (raw === undefined) return undefined;
    if (raw.kind === 'plain') return raw.value;
    try {
      if (raw.kind === 'unreadable') throw new Error(raw.why);
      return format === 'text' ? asGiven(key, textOf(raw.bytes)) : parse(raw.bytes, format);
    } catch (error) {
      issues.push({ path, message: messageOf(error) });
      return undefined;
    }
  };
  if ('key' in binding) return { input: valueOf('', []), issues };
  const names = [...entries.keys()].toSorted();
  return { input: Object.fromEntries(names.map((name) => [name, valueOf(name, [name])])), issues };
}

function parse(bytes: Uint8Array, format: Exclude<Format, 'text'>): unknown {
  return typeof format === 'function' ? format(bytes) : parseJson(readText(bytes));
}

/** Matches strings too, so that digits inside them are skipped. */
const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Parses JSON. As in a document, an integer that a `number` would round becomes a decimal string. */
function parseJson(text: string): unknown {
  // The original text is parsed first, so that a syntax error refers to the text as it is stored.
  const value: unknown = JSON.parse(text);
  const exact = text.replace(stringOrNumber, (token) =>
    /^-?\d{16,}$/.test(token) && isRounded(BigInt(token)) ? `"${token}"` : token,
  );
  return exact === text ? value : JSON.parse(exact);
}
