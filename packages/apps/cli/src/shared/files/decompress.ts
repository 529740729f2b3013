import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { CliError } from '@skerry/processes';

type Chunks = AsyncIterable<Uint8Array>;

/** Formats by their first bytes, as Latin-1. Node.js 20 decompresses only gzip itself. */
const compressors: Readonly<Record<string, RegExp>> = {
  // eslint-disable-next-line no-control-regex -- a magic number
  gzip: /^\x1f\x8b/,
  xz: /^\xfd7zXZ/,
  zstd: /^\x28\xb5\x2f\xfd/,
  bzip2: /^BZh\d/,
};
const magicBytesMax = 5;

export class CorruptDataError extends CliError {
  constructor(format: string, detail: string) {
    super(`the ${format} data is truncated or corrupt (${detail})`);
  }
}

/** Reads ahead until `isEnough` or the end. `all` starts with `head` again, because a pipe can be read only once. */
export async function peek(
  chunks: Chunks,
  isEnough: (head: Buffer) => boolean,
): Promise<{ readonly head: Buffer; readonly all: Chunks }> {
  const iterator = chunks[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (!isEnough(head)) {
    const next = await iterator.next();
    if (next.done === true) break;
    head = Buffer.concat([head, next.value]);
  }
  async function* all(): AsyncGenerator<Uint8Array> {
    try {
      yield head;
      yield* { [Symbol.asyncIterator]: () => iterator };
    } finally {
      await iterator.return?.();
    }
  }
  return { head, all: all() };
}

/** Decompresses gzip, xz, zstd and bzip2, and passes anything else through. */
export async function* decompressed(chunks: Chunks): AsyncGenerator<Uint8Array> {
  const { head, all } = await peek(chunks, ({ length }) => length >= magicBytesMax);
  const magic = head.toString('latin1', 0, magicBytesMax);
  const program = Object.keys(compressors).find((name) => compressors[name]?.test(magic));
  if (program === undefined) yield* all;
  else yield* program === 'gzip' ? gunzipped(all) : pipedThrough(program, all);
}

async function* gunzipped(chunks: Chunks): AsyncGenerator<Uint8Array> {
  try {
    // An error of either stream ends the iteration of the last one.
    yield* pipeline(Readable.from(chunks), createGunzip({ chunkSize: 1_024 * 1_024 }), () => {});
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw code?.startsWith('Z_') === true ? new CorruptDataError('gzip', message) : error;
  }
}

async function* pipedThrough(program: string, chunks: Chunks): AsyncGenerator<Uint8Array> {
  const child = spawn(program, ['-dc']);
  try {
    await once(child, 'spawn');
  } catch {
    throw new CliError(`the input is compressed with ${program}; install ${program}, or decompress the file first`);
  }
  const closed = once(child, 'close');
  let complaint = '';
  child.stderr.on('data', (data: Buffer) => (complaint ||= data.toString().trim().split('\n')[0] ?? ''));
  let readError: Error | null = null;
  pipeline(Readable.from(chunks), child.stdin, (error) => {
    // The program closes its input early if it rejects the data, and then its own message is the better one.
    if (error && error.code !== 'EPIPE' && error.code !== 'ERR_STREAM_PREMATURE_CLOSE') readError = error;
  });
  try {
    yield* child.stdout;
    const [code] = await closed;
    if (readError !== null) throw readError as Error;
    if (code !== 0) throw new CorruptDataError(program, complaint);
  } finally {
    child.kill();
  }
}
