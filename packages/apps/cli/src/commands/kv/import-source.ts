import { fixedShapeProblem, readText, utf8Decode } from '@skerry/base';
import { CliError } from '@skerry/processes';
import { jsonProblem } from '@skerry/protocol';
import { parseJson, parsePlainJson } from '../../shared/base/json.ts';
import { lineOf, storedRegister, type ExportedKey } from '../types/records.ts';
import { decompressed, peek } from '../../shared/files/decompress.ts';
import { decodeEntry, emptyValuesAdvice, EncodingEvidence, type Entry, type EntryOptions } from './entry-encoding.ts';
import { isForeignExport, parseForeignExport, type ForeignExport, type ForeignKey } from './foreign-export.ts';
import { LineError, linesOf } from '../../shared/files/lines.ts';
import type { TransferReport } from '../../shared/files/report.ts';

type Chunks = AsyncIterable<Uint8Array>;

export interface SourceOptions extends EntryOptions {
  /** What errors call the input. */
  readonly name: string;
  /** Receives the keys that are not imported, and warnings. */
  readonly copy: TransferReport;
  /** Includes keys that are attached to an etcd lease or a Consul session. */
  readonly withLeased: boolean;
}

/** Enough for the longest key as base64, and the field after it. */
const headBytes = 8_192;
/** A Consul or etcd export is one JSON document, which is fully validated before the first write. */
const foreignBytesMax = 256 * 1_024 * 1_024;

/** Yields the keys of an export by Skerry, Consul or etcd. The content determines the format and the compression. */
export async function* keysIn(input: Chunks, options: SourceOptions): AsyncGenerator<ExportedKey> {
  // One complete line is enough, so that the lines of a slow pipe are imported as they arrive.
  const isEnough = (head: Buffer): boolean => head.length >= headBytes || head.includes('}\n') || head.includes('}\r');
  const { head, all } = await peek(decompressed(input), isEnough);
  const start = head.toString('utf8', 0, headBytes);
  const [first = '{'] = start.trimStart();
  if (isForeignExport(start)) yield* foreignKeys(await readForeign(all, options), options);
  else if (first === '{') yield* keysInLines(all, options);
  else
    throw new CliError(
      `${options.name} is not JSON in UTF-8: it starts with ${JSON.stringify(first)}. Import the output of skerry kv export --format jsonl, ` +
        "consul kv export, or etcdctl get --prefix '' -w json, saved as UTF-8 and not in an archive. Nothing was imported",
    );
}

async function readForeign(input: Chunks, options: SourceOptions): Promise<ForeignExport> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of input) {
    chunks.push(chunk);
    length += chunk.length;
    if (length > foreignBytesMax)
      throw new CliError(`the export is larger than ${foreignBytesMax} bytes; export and import one prefix at a time`);
  }
  try {
    return parseForeignExport(readText(Buffer.concat(chunks)), options);
  } catch (error) {
    throw new CliError(`${options.name}: ${(error as Error).message}. Nothing was imported`);
  }
}

function* foreignKeys({ keys, isPartial, lacksValues }: ForeignExport, options: SourceOptions): Generator<ExportedKey> {
  const { copy } = options;
  if (keys.length === 0) copy.warn('the export has no keys; check its prefix and the permissions of its token');
  if (lacksValues && options.allowsEmpty !== true)
    throw new CliError(
      `the entries have no values. ${emptyValuesAdvice}; otherwise, run etcdctl get again without --keys-only. Nothing was imported`,
    );
  for (const key of keys) yield* ifWanted(key, options);
  if (isPartial)
    copy.skip({ name: '(remaining keys)', reason: 'etcd has more keys than the export; run etcdctl without --limit' });
}

function* ifWanted(foreign: ForeignKey, { copy, withLeased }: SourceOptions): Generator<ExportedKey> {
  const { key: bytes, value, isLeased, flags } = foreign;
  const key = utf8Decode(bytes);
  if (key === null) copy.skip({ name: Buffer.from(bytes).toString('latin1'), reason: 'its key is not UTF-8' });
  // Without its lease, a lock or a service registration would never expire.
  else if (isLeased && !withLeased)
    copy.leaveOut({ name: key, reason: 'attached to a lease or session (use --with-leased to import it permanently)' });
  else yield { key, stored: storedRegister(value, flags) };
}

/** Lines are imported as they arrive, except that they are held back while all of them could be base64. */
async function* keysInLines(input: Chunks, options: SourceOptions): AsyncGenerator<ExportedKey> {
  const { encoding, allowsEmpty = false } = options;
  const evidence = new EncodingEvidence();
  const held: ExportedKey[] = [];
  let heldBytes = 0;
  const ambiguity = (): CliError => new CliError(`the lines do not show their encoding, and ${evidence.advice}`);
  /** True between an export's begin and end markers. */
  let isOpen = false;
  let last = 0;
  for await (const source of linesOf(input)) {
    last = source.number;
    const parsed = inLine(source.number, () => parseLine(source.text));
    const json = allowsEmpty && isBareEntry(parsed) ? { ...parsed, value: parsed.value ?? '' } : parsed;
    const isUnmarked = isBareEntry(json) && encoding === undefined;
    if (isUnmarked) evidence.add(json);
    if (isBareEntry(json) && lacksValue(json, options))
      throw new LineError(
        last,
        `"value" is missing. ${evidence.likely === 'plain' ? emptyValuesAdvice : `It may be empty, because ${evidence.advice}`}`,
      );
    if (isBareEntry(json) && encoding !== undefined) {
      const decoded = inLine(source.number, () => decodeEntry(json, encoding));
      yield* ifWanted({ ...decoded, isLeased: false, flags: '0' }, options);
      continue;
    }
    const line = inLine(source.number, () => lineOf(json));
    if (line.kind === 'key') {
      // A later line of the same key must win, so every line waits behind a held one.
      held.push(line);
      if (evidence.isCertainlyPlain || (!isUnmarked && held.length === 1)) yield* held.splice(0);
      else if ((heldBytes += source.text.length) > foreignBytesMax) throw ambiguity();
    } else if (isOpen && line.kind === 'begin') break;
    else isOpen = line.kind === 'begin';
  }
  if (held.length > 0 && evidence.likely !== 'plain') throw ambiguity();
  yield* held;
  if (last === 0) throw new CliError('nothing to import: the input is empty. Check that the export succeeded');
  if (isOpen) throw new LineError(last, 'the export is truncated here: its end marker is missing');
}

/** The fields of a map need the node's own parser, which keeps a field named `__proto__` and has no bigints. */
function parseLine(text: string): unknown {
  const json = parseJson(text);
  const isMap = (json as { readonly type?: unknown } | null)?.type === 'map';
  const problem = fixedShapeProblem(text, ['fields']) ?? (isMap ? jsonProblem(text, 1) : null);
  if (problem !== null) throw new Error(problem);
  return isMap ? parsePlainJson(text) : json;
}

/** Only etcd omits an empty value. jq prints null for an empty value of etcd or Consul. */
function lacksValue({ value }: Entry, { encoding }: EntryOptions): boolean {
  return value === undefined ? encoding !== 'base64' : value === null && encoding === undefined;
}

/** Skerry's own export always names the type. */
function isBareEntry(json: unknown): json is Entry {
  if (typeof json !== 'object' || json === null) return false;
  return 'key' in json && Object.keys(json).every((name) => name === 'key' || name === 'value');
}

function inLine<Result>(number: number, read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    throw new LineError(number, (error as Error).message.replace(/ in line 1, column/, ' in column'));
  }
}
