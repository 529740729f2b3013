import { emptyBytes, utf8Encode } from '@skerry/base';
import {
  changesBytes,
  checkOperation,
  contentBytes,
  fieldList,
  ProtocolError,
  frameBytesMaxDefault,
  restoredBytes,
  restoreLimits,
  type RestoreMode,
  type RestoreOperation,
  type ValueChange,
} from '@skerry/protocol';
import { addsNothing, documentEngine } from '../crdts/document-engine.ts';
import { SkerryError } from '../errors.ts';
import { expiryOf } from '../expiry.ts';
import type { BypassOptions, CallOptions, ExpiryOptions, SchemaOptions } from '../types.ts';
import type { KeyResult } from '../values.ts';
import { itself, type CallRunner } from './call-runner.ts';

export interface RestoreOptions extends CallOptions, ExpiryOptions, SchemaOptions, BypassOptions {
  /**
   * - `create` (the default) needs a missing key, and `update` an existing one. Otherwise the outcome is `refused`.
   * - `replace` deletes any existing value in the same step.
   */
  readonly mode?: RestoreMode | undefined;
}

/** The most that the encoding adds to a change. It equals what an element of a set adds to the set's size. */
const changeOverheadBytes = 16;
/** A part is one entry of the Raft log, so it must not delay other writes for long. */
const partBytesMax = 256 * 1_024;

/** The approximate size of a request with these changes. */
function restoreRequestBytes(changes: readonly ValueChange[]): number {
  return changesBytes(changes) + changeOverheadBytes * changes.length;
}

/** Sends restores, in several parts if they exceed a frame. */
export class Restores {
  readonly #calls: CallRunner;
  #lastUpload = 0;

  constructor(calls: CallRunner) {
    this.#calls = calls;
  }

  restore(key: string, changes: readonly ValueChange[], options: RestoreOptions): Promise<KeyResult> {
    return this.#calls.writeInSteps({ key, isBulk: true }, options, (limited) => this.#restore(key, changes, limited));
  }

  async #restore(key: string, changes: readonly ValueChange[], options: RestoreOptions): Promise<KeyResult> {
    const { mode = 'create' } = options;
    const expiry = expiryOf(options);
    const parts = this.#partsOf(key, changes);
    const id = ++this.#lastUpload;
    const operationOf = (part: number): RestoreOperation => ({
      kind: 'restore',
      key,
      changes: parts[part] ?? [],
      mode: 'stage',
      ...(parts.length > 1 && { upload: { id, part } }),
    });
    for (let part = 0; part < parts.length - 1; part++) {
      const { valid, region } = await this.#send(operationOf(part), { ...options, regions: 1 });
      // A staged part changes nothing, whatever its own outcome is.
      if (!valid) return { valid, timeout: true, value: null, version: null, region, outcome: 'notApplied' };
    }
    return this.#send({ ...operationOf(parts.length - 1), mode, ...(expiry && { expiry }) }, options);
  }

  /** True for the compaction of a document that merges have grown beyond a frame. It must be sent as a restore. */
  isLargeCompaction(key: string, change: ValueChange): boolean {
    return (
      change.type === 'document' && change.action === 'compact' && restoreRequestBytes([change]) > this.#roomBytes(key)
    );
  }

  #roomBytes(key: string): number {
    const { frameBytesMax = frameBytesMaxDefault } = this.#calls.limits ?? {};
    return frameBytesMax - 3 * key.length - Math.min(1_024, frameBytesMax / 4);
  }

  /** Changes that fit a frame stay together, because only a caller that may operate can send parts. */
  #partsOf(key: string, changes: readonly ValueChange[]): (readonly ValueChange[])[] {
    const size = restoredBytes(key, { count: changes.length, bytes: changesBytes(changes) });
    if (size > restoreLimits.bytesMax) {
      const detail = `the restore of ${JSON.stringify(key)} has ${size} bytes, the limit is ${restoreLimits.bytesMax}`;
      throw new SkerryError({ code: 'LIMIT_EXCEEDED', detail });
    }
    const roomBytes = this.#roomBytes(key);
    if (restoreRequestBytes(changes) <= roomBytes) return [changes];
    const bytesMax = Math.max(1, Math.floor(Math.min(partBytesMax, roomBytes - changeOverheadBytes)));
    const parts: ValueChange[][] = [];
    let bytes = Infinity;
    for (const piece of changes.flatMap((change) => piecesOf(change, bytesMax))) {
      const pieceBytes = contentBytes(piece) + changeOverheadBytes;
      bytes += pieceBytes;
      if (bytes > bytesMax) {
        parts.push([]);
        bytes = pieceBytes;
      }
      parts.at(-1)?.push(piece);
    }
    return parts;
  }

  #send(operation: RestoreOperation, options: CallOptions): Promise<KeyResult> {
    try {
      checkOperation(operation);
    } catch (error) {
      throw error instanceof ProtocolError ? new SkerryError({ code: error.code, detail: error.detail }) : error;
    }
    return this.#calls.call(operation, options, itself);
  }
}

/**
 * The change that merges Automerge data into a document with these chunks, for `restore`. Returns null if the document
 * already has all of it.
 */
export async function documentChange(bytes: Uint8Array, chunks: readonly Uint8Array[]): Promise<ValueChange | null> {
  const engine = await documentEngine();
  try {
    const { changes, operations } = engine.inspect(bytes, chunks);
    return addsNothing(changes, { bytes, chunks }) ? null : { type: 'document', action: 'change', bytes, operations };
  } catch (error) {
    throw new SkerryError({ code: 'BAD_REQUEST', detail: (error as Error).message });
  }
}

/** Divides a change of a map by field, and the bytes of a document anywhere, because the node joins them again. */
function piecesOf(change: ValueChange, bytesMax: number): readonly ValueChange[] {
  if (contentBytes(change) <= bytesMax) return [change];
  if (change.type === 'map')
    return change.action === 'remove'
      ? change.names.map((name) => ({ ...change, names: [name] }))
      : fieldList(change.fields).map(([name, json]) => ({
          ...change,
          fields: utf8Encode(`{${JSON.stringify(name)}:${json}}`),
        }));
  if (change.type !== 'document') return [change];
  const length = Math.max(changeOverheadBytes, bytesMax - restoreRequestBytes([{ ...change, bytes: emptyBytes }]));
  return Array.from({ length: Math.ceil(change.bytes.length / length) }, (_, at) => ({
    ...change,
    bytes: change.bytes.subarray(at * length, (at + 1) * length),
    operations: at === 0 ? change.operations : 0,
  }));
}
