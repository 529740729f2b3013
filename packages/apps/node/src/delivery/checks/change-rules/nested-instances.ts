import {
  namesakeKeys,
  parseRecordKey,
  prefixesAbove,
  readInstanceReport,
  recordsUnder,
  rolloutKeys,
  type InstanceReport,
  type Protection,
} from '@skerry/delivery-records';
import type { RecordReader } from './record-reader.ts';
import type { Covered } from './refusals.ts';

/*
 * A stage selects only instances of the rollout's own prefix. Instances under an outer or an inner prefix can read the same keys, and would
 * all get them at the promotion. Other prefixes are not searched, because that would cost a read of the whole fleet's reports.
 */

/** The limit on the records that one search reads. Usually there are none. */
const recordsMax = 10_000;

/** `why` completes the error's text. It names no instance, because the caller may lack the right to read the report. */
export interface NestedReaders {
  readonly covered: Covered<Protection>;
  readonly why: string;
}

/** Finds a key of `fixing` that is read under a prefix which contains `prefix` or lies in it. A search that reaches its limit refuses too. */
export async function findNestedReaders(
  prefix: string,
  fixing: readonly Covered<Protection>[],
  reader: RecordReader,
): Promise<NestedReaders | null> {
  const [first] = fixing;
  if (first === undefined) return null;
  // A fleet has few distinct sets of layers, so each is matched once.
  const seenLayers = new Set<string>();
  const readBy = ({ reads }: InstanceReport): Covered<Protection> | undefined => {
    const layers = JSON.stringify(reads);
    if (seenLayers.has(layers)) return undefined;
    seenLayers.add(layers);
    return fixing.find(({ interval }) => namesakeKeys(reads, interval.key).length > 0);
  };
  let count = 0;
  for await (const { key, value } of nestedRecords(prefix, reader)) {
    if (++count > recordsMax) return { covered: first, why: tooMany };
    const record = parseRecordKey(key);
    const report = record?.name.startsWith('instance/') === true ? readInstanceReport(value) : null;
    const covered = report === null ? undefined : readBy(report);
    if (record !== null && covered !== undefined) return { covered, why: unselectable(prefix, record.prefix) };
  }
  return null;
}

async function* nestedRecords(prefix: string, reader: RecordReader): ReturnType<RecordReader['entriesUnder']> {
  for (const outer of prefixesAbove(prefix)) yield* reader.entriesUnder(rolloutKeys(outer).report(''));
  // U+0000 ends the prefix in a record's key, so the prefix's own records precede those of all inner prefixes.
  const under = recordsUnder('report', prefix);
  yield* reader.entriesUnder(under, `${under}\u0001`);
}

function unselectable(own: string, other: string): string {
  return `so its instances must get it in stages, but a rollout of ${JSON.stringify(own)} cannot select those that are registered under ${JSON.stringify(other)}; register all instances that read the key under one prefix, and apply it there`;
}

const tooMany = `so its instances must get it in stages, but outer and inner prefixes have more than ${recordsMax} reports, which are too many to check; apply it under a prefix without such instances`;
