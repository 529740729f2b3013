import { readText, utf8Decode } from '@skerry/base';
import { CliError } from '../exit-code.ts';
import { decompressed, peek } from './decompress.ts';
import { isForeignExport, parseForeignExport, type ForeignExport } from './foreign-export.ts';
import { asUtf8, LineError, linesOf } from './lines.ts';
import { parseLine, storedRegister, type StoredKey } from './records.ts';
import type { Copy } from './report.ts';

type Chunks = AsyncIterable<Uint8Array>;

export interface SourceOptions {
  /** Receives the keys that are not imported, and warnings. */
  readonly copy: Copy;
  /** Includes keys that are attached to an etcd lease or a Consul session. */
  readonly withLeased: boolean;
}

/** Enough for the longest key as base64, and the field after it. */
const headBytes = 8_192;
/** Such an export is one JSON document, which is checked whole before the first write. */
const foreignBytesMax = 256 * 1_024 * 1_024;

/** Yields the keys of an export by Skerry, Consul or etcd. The content determines the format, compression and encoding. */
export async function* keysIn(input: Chunks, options: SourceOptions): AsyncGenerator<StoredKey> {
  // One complete line is enough, so that the lines of a slow pipe are imported as they come.
  const isEnough = (head: Buffer): boolean => head.length >= headBytes || head.includes('}\n') || head.includes('}\r');
  const { head, all } = await peek(asUtf8(decompressed(input)), isEnough);
  rejectArchive(head);
  const start = head.toString('utf8', 0, headBytes);
  const [first = '{'] = start.trimStart();
  // The reader of lines explains UTF-16 without a byte-order mark, which has a null byte beside the first character.
  const isLines = first === '{' || head.subarray(0, 2).includes(0);
  if (isForeignExport(start)) yield* foreignKeys(await readForeign(all), options);
  else if (!isLines)
    throw new CliError(
      `the input is not JSON: it starts with ${JSON.stringify(first)}. Import the output of skerry kv export --format jsonl, consul kv export, or ` +
        "etcdctl get --prefix '' -w json. Nothing was imported",
    );
  else yield* keysInLines(all);
}

function rejectArchive(head: Buffer): void {
  if (head.toString('latin1', 0, 4) === 'PK\x03\x04')
    throw new CliError('the input is a zip archive; run: unzip -p FILE | skerry kv import -');
  if (head.toString('latin1', 257, 262) === 'ustar' && head.includes(0))
    throw new CliError('the input is a tar archive; extract it, then import the file or directory');
}

async function readForeign(input: Chunks): Promise<ForeignExport> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of input) {
    chunks.push(chunk);
    length += chunk.length;
    if (length > foreignBytesMax)
      throw new CliError(`the export is larger than ${foreignBytesMax} bytes; export and import one prefix at a time`);
  }
  try {
    return parseForeignExport(readText(Buffer.concat(chunks)));
  } catch (error) {
    throw new CliError(`${(error as Error).message}. Nothing was imported`);
  }
}

function* foreignKeys({ keys, isPartial }: ForeignExport, { copy, withLeased }: SourceOptions): Generator<StoredKey> {
  for (const { key: bytes, value, isLeased, flags } of keys) {
    const key = utf8Decode(bytes);
    if (key === null) copy.skip({ name: Buffer.from(bytes).toString('latin1'), reason: 'its key is not UTF-8' });
    // Without its lease, a lock or a service registration would never expire.
    else if (isLeased && !withLeased)
      copy.leaveOut({
        name: key,
        reason: 'attached to a lease or session (use --with-leased to import it permanently)',
      });
    else yield { key, stored: storedRegister(value, flags) };
  }
  if (keys.length === 0) copy.warn('the export has no keys; check its prefix and the permissions of its token');
  if (isPartial)
    copy.skip({ name: '(remaining keys)', reason: 'etcd has more keys than the export; run etcdctl without --limit' });
}

async function* keysInLines(input: Chunks): AsyncGenerator<StoredKey> {
  /** An export has begun and not ended. */
  let isOpen = false;
  let last = 0;
  for await (const { number, text } of linesOf(input)) {
    last = number;
    const line = parsed(text, number);
    if (line.kind === 'key') yield line;
    else if (isOpen && line.kind === 'begin') break;
    else isOpen = line.kind === 'begin';
  }
  if (last === 0) throw new CliError('nothing to import: the input is empty. Check that the export succeeded');
  if (isOpen) throw new LineError(last, 'the export is truncated here: its end marker is missing');
}

function parsed(text: string, number: number): ReturnType<typeof parseLine> {
  try {
    return parseLine(text);
  } catch (error) {
    const problem = isForeignExport(text)
      ? 'a Consul or etcd export starts here; import it from a separate file'
      : (error as Error).message.replace(/ in line 1, column/, ' in column');
    throw new LineError(number, problem);
  }
}
