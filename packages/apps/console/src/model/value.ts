/** A value, classified as text, JSON or binary data. */
export type Content =
  | { readonly kind: 'text'; readonly text: string; readonly bytes: number }
  /** `pretty` is indented, unless reformatting would change a number or drop a duplicate key. */
  | { readonly kind: 'json'; readonly text: string; readonly pretty: string; readonly bytes: number }
  | { readonly kind: 'binary'; readonly data: Uint8Array; readonly bytes: number };

export function contentOf(data: Uint8Array): Content {
  const bytes = data.length;
  let text: string;
  try {
    text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(data);
  } catch {
    return { kind: 'binary', data, bytes };
  }
  const pretty = prettyJson(text);
  return pretty === null ? { kind: 'text', text, bytes } : { kind: 'json', text, pretty, bytes };
}

/** Returns null unless the text is a JSON object or array. */
export function prettyJson(text: string): string | null {
  if (!/^\s*[[{]/.test(text)) return null;
  try {
    const value: unknown = JSON.parse(text);
    const pretty = JSON.stringify(value, null, 2);
    return squeezed(pretty) === squeezed(text) ? pretty : text;
  } catch {
    return null;
  }
}

/** Removes the whitespace outside of strings. */
function squeezed(json: string): string {
  return json.replaceAll(/("(?:[^"\\]|\\.)*")|\s+/g, '$1');
}

/** A text field normalizes newlines, so text with mixed newlines cannot be edited without changing them. */
export function lineEndsOf(text: string): 'unix' | 'windows' | 'mixed' {
  const windows = text.match(/\r\n/g)?.length ?? 0;
  const returns = text.match(/\r/g)?.length ?? 0;
  const breaks = text.match(/\n/g)?.length ?? 0;
  if (returns === 0) return 'unix';
  return returns === windows && breaks === windows ? 'windows' : 'mixed';
}

/** Formats a hex dump with offsets and ASCII characters, 16 bytes per line. */
export function hexLines(data: Uint8Array, bytesMax: number): string {
  const lines: string[] = [];
  for (let at = 0; at < Math.min(data.length, bytesMax); at += 16) {
    const bytes = [...data.subarray(at, Math.min(at + 16, bytesMax))];
    const hex = bytes.map((byte) => byte.toString(16).padStart(2, '0')).join(' ');
    const ascii = bytes.map((byte) => (byte >= 32 && byte < 127 ? String.fromCharCode(byte) : '.')).join('');
    lines.push(`${at.toString(16).padStart(6, '0')}  ${hex.padEnd(47)}  ${ascii}`);
  }
  return lines.join('\n');
}
