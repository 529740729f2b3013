import { posix } from 'node:path';
import { isWellFormed, utf8Length } from '@skerry/base';
import { ConsulError } from './errors.ts';
import { quote, unprintable } from './go-text.ts';

/** The URL of a request. */
export interface Target {
  /** Without percent-encoding. */
  readonly path: string;
  readonly query: URLSearchParams;
  /** The query as it was sent, with its question mark. */
  readonly search: string;
}

export function parseTarget(url: string): Target {
  // A request through a proxy has an absolute URL. The URL class is of no use, because it resolves `..` in keys.
  const [, encoded = '', search = ''] = /^(?:https?:\/\/[^/?]*)?([^?]*)(.*)$/is.exec(url) ?? [];
  let path: string;
  try {
    path = decodeURIComponent(encoded);
  } catch {
    throw new ConsulError(400, 'Invalid path: it must be percent-encoded UTF-8');
  }
  if (unprintable.test(path)) throw new ConsulError(400, `Invalid path: ${quote(path)} has an unprintable character`);
  return { path, query: new URLSearchParams(search), search };
}

/** The URL of a path without empty, `.` and `..` segments, to which Consul redirects. Null if the path has none of them. */
export function cleanLocation({ path, search }: Target): string | null {
  const resolved = posix.resolve('/', path);
  const clean = path.endsWith('/') && resolved !== '/' ? `${resolved}/` : resolved;
  return clean === path ? null : locationOf(clean, search);
}

export function locationOf(path: string, search: string): string {
  return encodeURI(path).replaceAll(/[?#]/g, encodeURIComponent) + search;
}

/** Throws unless Skerry can store a key with this name or prefix. */
export function checkKey(key: string, bytesMax: number): void {
  if (!isWellFormed(key)) throw new ConsulError(400, 'Invalid key: it must be valid UTF-8');
  if (key.includes('\0')) throw new ConsulError(400, 'Invalid key: it must not contain U+0000');
  const bytes = utf8Length(key);
  if (bytes > bytesMax) throw new ConsulError(400, `Invalid key: it has ${bytes} bytes, and the limit is ${bytesMax}`);
}
