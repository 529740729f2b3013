import type { Field } from './hpack.ts';

const pseudoHeaders = new Set([':method', ':scheme', ':authority', ':path']);
const connectionHeaders = new Set(['connection', 'keep-alive', 'proxy-connection', 'transfer-encoding', 'upgrade']);

/**
 * The headers of a request, or null if they are malformed (RFC 9113, section 8.2). If a header is repeated, the last
 * value wins.
 */
export function requestHeadersOf(fields: readonly Field[]): Map<string, string> | null {
  const headers = new Map<string, string>();
  let isPastPseudoHeaders = false;
  for (const { name, value, hasValidCharacters } of fields) {
    if (!hasValidCharacters) return null;
    if (name.startsWith(':')) {
      if (isPastPseudoHeaders || !pseudoHeaders.has(name) || headers.has(name)) return null;
    } else {
      if (connectionHeaders.has(name) || (name === 'te' && value !== 'trailers')) return null;
      isPastPseudoHeaders = true;
    }
    headers.set(name, value);
  }
  return headers.get(':method') && headers.get(':scheme') && headers.get(':path') ? headers : null;
}

export function areTrailers(fields: readonly Field[]): boolean {
  return fields.every(({ name }) => !name.startsWith(':'));
}
