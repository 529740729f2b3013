import { isReadStep, type ProgramStep, type TxnOperation } from '@skerry/api';
import { ByteReader } from '@skerry/base';
import { decodeCommand, decodePromote, promotesRegister, type Command } from './command.ts';
import { singlePutKeyOf, needsScan, singleKeysOf } from './transactions/program/shape.ts';
import type { KeyRecords } from './values/key-records.ts';
import type { RegionEntry } from './regions/region-entry.ts';

/** The most bytes that applying one log entry may decode: a few milliseconds of work. */
const decodedBytesMax = 32 * 1_024;

/** The cost of a byte that a transaction reads (copies, keeps for retries and returns), relative to decoding a byte. */
const readCostFactor = 1 / 64;

const noKeys: readonly string[] = [];

/**
 * The decoding budget of one log entry. A value of any type except register must be decoded before it is changed, which
 * takes about 1 ms per 8 KiB. An entry is applied in one event-loop iteration and blocks the node meanwhile, so it must
 * not change many large values.
 */
export class DecodeBudget {
  readonly #records: KeyRecords;
  readonly #chargedKeys: Set<string> = new Set();
  #bytes = 0;

  constructor(records: KeyRecords) {
    this.#records = records;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Charges `bytes`, plus the size of the keys that still need decoding, and returns true. If that would exceed the
   * budget, charges nothing and returns false. The first charge always fits.
   */
  tryCharge(keys: readonly string[], bytes = 0): boolean {
    let addedBytes = bytes;
    for (const key of keys) if (!this.#chargedKeys.has(key)) addedBytes += this.#records.bytesToDecode(key);
    if (addedBytes > 0 && this.#bytes > 0 && this.#bytes + addedBytes > decodedBytesMax) return false;
    for (const key of keys) this.#chargedKeys.add(key);
    this.#bytes += addedBytes;
    return true;
  }
}

/**
 * The cost of a command's reads, in equivalent bytes to decode. Only native transactions (`txn`) and programs have one.
 * A program is a transaction with branches, which the etcd and Consul APIs use.
 */
export function readCost(command: Uint8Array, kind: Command['kind'] | undefined, records: KeyRecords): number {
  if (kind !== 'txn' && kind !== 'program') return 0;
  const txn = decodeCommand(new ByteReader(command));
  if (txn.kind === 'program') return programCost(txn.steps, records);
  if (txn.kind !== 'txn') return 0;
  return Math.floor(Math.max(bytesRead(txn.then, records), bytesRead(txn.otherwise, records)) * readCostFactor);
}

/** The cost of a scan is not known in advance, so an entry has at most one program that scans. */
function programCost(steps: readonly ProgramStep[], records: KeyRecords): number {
  if (singlePutKeyOf(steps) !== null) return 0;
  return needsScan(steps) ? decodedBytesMax : storedValuesCost([...new Set(singleKeysOf(steps))], records);
}

function bytesRead(branch: readonly TxnOperation[], records: KeyRecords): number {
  return branch.reduce((sum, step) => sum + (isReadStep(step) ? records.storedBytes(step.key) : 0), 0);
}

/**
 * The cost of copying the stored values of `keys`, into a result or into the history, in equivalent bytes to decode.
 */
export function storedValuesCost(keys: readonly string[], records: KeyRecords): number {
  return Math.floor(keys.reduce((sum, key) => sum + records.storedBytes(key), 0) * readCostFactor);
}

/** The keys that a command changes or deletes, and whose values may need decoding because they may not be registers. */
export function keysToDecode(command: Uint8Array, kind: Command['kind'] | undefined): readonly string[] {
  if (kind === 'update' || kind === 'setDeadline' || kind === 'restore' || kind === 'delete' || kind === 'txn') {
    const decoded = decodeCommand(new ByteReader(command));
    if (decoded.kind === 'txn')
      return [...decoded.then, ...decoded.otherwise].flatMap((one) =>
        one.kind === 'get' || one.kind === 'set' ? [] : [one.key],
      );
    return 'key' in decoded ? [decoded.key] : noKeys;
  }
  // A `promote` command commits a quorum-less write, which needs no decoding if it sets a register.
  if (kind !== 'promote' || promotesRegister(command)) return noKeys;
  return [decodePromote(new ByteReader(command)).write.key];
}

/** Like {@link keysToDecode}, for an entry of another region's log. */
export function regionEntryKeysToDecode({ effects }: RegionEntry): readonly string[] {
  const keys: string[] = [];
  for (const { key, op } of effects) if (op.body.type !== 'register') keys.push(key);
  return keys.length === 0 ? noKeys : keys;
}
