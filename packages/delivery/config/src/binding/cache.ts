import { createHash, randomBytes } from 'node:crypto';
import { mkdir, open, readFile, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Raw } from '@skerry/recipes/copy';
import type { Binding } from '../values/entries.ts';

/** A value that the cache can hold. An unreadable value is never valid, so it is never cached. */
export type Kept = Exclude<Raw, { readonly kind: 'unreadable' }>;

/** The last valid configuration, as the cache holds it. */
export interface Cached {
  /** When the configuration was saved, in milliseconds since the Unix epoch, by the clock of the saving process. */
  readonly savedMs: number;
  /** The region that `{region}` stood for, or null if the binding has none. */
  readonly home: string | null;
  /** By name: the key without its prefix. */
  readonly entries: ReadonlyMap<string, Kept>;
  /** The encoded key versions and session tokens (see `memory.ts`). A cache of release 0.4 or earlier lacks this field. */
  readonly memory?: string | undefined;
}

interface Payload {
  readonly binding: Binding;
  readonly savedMs: number;
  readonly home?: string;
  readonly memory?: string | undefined;
  /** A register is stored in base64, and a value of any other type as JSON. */
  readonly entries: readonly { readonly key: string; readonly register?: string; readonly plain?: unknown }[];
}

/** Returns the text that precedes each name in the file, so that a binding of one key or prefix stores whole keys. */
function keyStartOf(binding: Binding): string {
  if ('prefixes' in binding) return '';
  return 'key' in binding ? binding.key : binding.prefix;
}

const headOf = (body: string): string => `skerry-config 1 ${createHash('sha256').update(body).digest('hex')}`;

/**
 * Writes a temporary file and renames it, so that a reader finds either the old or the new cache, even after a crash.
 * Only the owner may read the file, because configuration can contain secrets.
 */
export async function writeCache(
  file: string,
  binding: Binding,
  { savedMs, home, entries, memory }: Cached,
): Promise<void> {
  const payload: Payload = {
    binding,
    savedMs,
    ...(home === null ? {} : { home }),
    memory,
    entries: [...entries].map(([name, raw]) => ({
      key: keyStartOf(binding) + name,
      ...(raw.kind === 'register' ? { register: Buffer.from(raw.bytes).toString('base64') } : { plain: raw.value }),
    })),
  };
  const body = JSON.stringify(payload);
  const besides = `${file}.${process.pid}-${randomBytes(4).toString('hex')}.tmp`;
  await mkdir(dirname(file), { recursive: true });
  try {
    const handle = await open(besides, 'wx', 0o600);
    try {
      await handle.writeFile(`${headOf(body)}\n${body}\n`);
      await handle.sync();
    } finally {
      await handle.close();
    }
    await rename(besides, file);
  } catch (error) {
    await rm(besides, { force: true });
    throw error;
  }
}

/** Returns null if the file does not exist. Throws if it is damaged, or caches another key or prefix. */
export async function readCache(file: string, binding: Binding): Promise<Cached | null> {
  let text: string;
  try {
    text = await readFile(file, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
  const [head = '', body = ''] = text.split('\n', 2);
  if (head !== headOf(body)) throw new Error(`${file} is corrupt or is not a configuration cache`);
  const payload = JSON.parse(body) as Payload;
  if (JSON.stringify(payload.binding) !== JSON.stringify(binding)) {
    throw new Error(`${file} caches a different key or prefix: ${JSON.stringify(payload.binding)}`);
  }
  const entries = payload.entries.map(({ key, register, plain }): readonly [string, Kept] => [
    key.slice(keyStartOf(binding).length),
    register === undefined
      ? { kind: 'plain', value: plain }
      : { kind: 'register', bytes: new Uint8Array(Buffer.from(register, 'base64')) },
  ]);
  return { savedMs: payload.savedMs, home: payload.home ?? null, entries: new Map(entries), memory: payload.memory };
}
