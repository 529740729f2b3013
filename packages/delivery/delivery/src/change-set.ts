import type { Txn, TxnAction } from '@skerry/client';
import { messageBytesMax } from '@skerry/protocol';
import { DeliveryError, tooManyFiles } from './errors.ts';
import { isFromApply } from './compare.ts';
import type { KeyChange, Plan, PlanEntry } from './plan-types.ts';
import {
  applyRecordKey,
  encodeRecord,
  fitRecord,
  hashOf,
  type ApplyRecord,
  type Attribution,
  type Commit,
} from './record.ts';
import { schemaWrite } from './schema-change.ts';
import type { Limits } from './store.ts';

/** The decisions that an apply may need. */
export interface Decisions {
  /** Keeps or overwrites the keys that were changed outside of an apply. Without it, drift refuses the apply. */
  readonly drift?: 'keep' | 'overwrite' | undefined;
  /** Allows an empty directory, and deleting more than half of the recorded keys. */
  readonly allowMassDelete?: boolean | undefined;
  /** Writes files although they violate a schema. This needs the right to operate, and is audited. */
  readonly skipSchema?: boolean | undefined;
  /** The git commit of the files. It is recorded even if they are unchanged. */
  readonly commit?: Commit | undefined;
  /** The manifest that describes the files. It is recorded like the commit. */
  readonly origin?: Origin | undefined;
  /** The number of instances that `status` and the alerts expect. Null removes the recorded number, which stays by default. */
  readonly statedInstances?: number | null | undefined;
}

export interface Origin {
  /** The path of the manifest in its git checkout. */
  readonly manifest: string;
  /** True if the last apply came from another manifest, or from a commit that this history lacks. */
  readonly followsOther: boolean;
  /** The paths whose files git ignores. */
  readonly generated?: readonly string[];
}

/** The writes of one transaction. It is independent of the plan, so it can be stored and run later. */
export interface ChangeSet {
  readonly prefix: string;
  readonly changes: readonly KeyChange[];
  /** The write of the schema record, if the schemas change. */
  readonly schemas?: KeyChange | undefined;
  /** The record that describes the prefix after these changes. */
  readonly record: ApplyRecord;
  /** The version of the record that it replaces, or null if there is none. */
  readonly recordVersion: string | null;
}

const transactionKeysMax = 250;
/** Deleting this many keys is never a mass delete. */
const fewDeletes = 3;

/** Turns a plan into its writes. Returns null if the keys and the record are up to date, and throws if the plan must not be applied. */
export function changeSetOf(plan: Plan, decisions: Decisions, by: Attribution): ChangeSet | null {
  const { prefix, entries, recordVersion } = plan;
  const isWritten = ({ action }: PlanEntry): boolean =>
    action === 'drift' ? decisions.drift === 'overwrite' : action !== 'orphan';
  const written = entries.filter(isWritten);
  requireValidFiles(plan, decisions);
  requireRegisters(written);
  requireDecisions(plan, written, decisions);
  const recorded = plan.record?.hashes ?? new Map<string, string>();
  const hashes = new Map(plan.unchanged);
  for (const entry of entries) {
    const path = entry.key.slice(prefix.length);
    // A key that is left alone keeps its old hash, so kept drift remains drift.
    const hash = isWritten(entry) ? entry.file && hashOf(entry.file) : recorded.get(path);
    if (typeof hash === 'string') hashes.set(path, hash);
  }
  const isRecorded = hashes.size === recorded.size && [...hashes].every(([path, hash]) => recorded.get(path) === hash);
  const notes = notesOf(plan, { decisions, isWritten });
  if (written.length === 0 && isRecorded && plan.schemas === undefined) {
    const { commit: last, manifest, minInstances } = plan.record ?? {};
    const commit = decisions.commit !== undefined && isNews(decisions.commit, last) ? decisions.commit : last;
    if (commit === last && notes.manifest === manifest && notes.minInstances === minInstances) return null;
    // The record keeps the author, message and time of the last change. An undo compares them to detect a later apply.
    return { prefix, changes: [], record: { ...(plan.record ?? by), commit, hashes, ...notes }, recordVersion };
  }
  const changes = written.map(({ key, file, stored }) => ({
    key,
    value: file,
    version: stored?.version ?? null,
    ...(stored?.flags !== undefined && { flags: stored.flags }),
  }));
  // An apply without a commit keeps the recorded one, so that a pipeline with an older commit is still refused.
  const commit = decisions.commit ?? asModified(plan.record?.commit);
  const schemas = plan.schemas && { schemas: schemaWrite(prefix, plan.schemas) };
  return { prefix, changes, ...schemas, record: { ...by, ...(commit && { commit }), hashes, ...notes }, recordVersion };
}

/** The fields of the next record that later plans and the monitoring need. */
function notesOf(
  { prefix, entries, unchanged, record }: Plan,
  { decisions, isWritten }: { readonly decisions: Decisions; readonly isWritten: (entry: PlanEntry) => boolean },
): Pick<ApplyRecord, 'manifest' | 'inherited' | 'generated' | 'pruned' | 'minInstances'> {
  const { origin, statedInstances = record?.minInstances } = decisions;
  const pathsOf = (test: (entry: PlanEntry) => boolean): string[] =>
    entries.filter(test).map(({ key }) => key.slice(prefix.length));
  const written = new Set(pathsOf(isWritten));
  const stillPruned = record?.pruned?.filter((path) => !written.has(path) && !unchanged.has(path)) ?? [];
  const wasInherited = new Set(origin?.followsOther === true ? record?.hashes.keys() : record?.inherited);
  const kept = new Set(pathsOf((entry) => !isWritten(entry)));
  const stillGenerated = record?.generated?.filter((path) => kept.has(path) || (!origin && unchanged.has(path))) ?? [];
  return {
    manifest: origin?.manifest ?? record?.manifest,
    inherited: [...kept].filter((path) => wasInherited.has(path)),
    generated: [...new Set([...stillGenerated, ...(origin?.generated ?? [])])],
    pruned: [...stillPruned, ...pathsOf((entry) => isWritten(entry) && entry.file === null)],
    minInstances: statedInstances ?? undefined,
  };
}

function isNews(commit: Commit, recorded: Commit | undefined): boolean {
  return commit.hash !== recorded?.hash || (recorded.modified && !commit.modified);
}

function asModified(commit: Commit | undefined): Commit | undefined {
  return commit && { ...commit, modified: true };
}

export function requireValidFiles({ problems }: Plan, { skipSchema }: Decisions): void {
  requireNone(
    problems.filter(({ violation }) => violation === undefined || skipSchema !== true).map(({ message }) => message),
  );
}

function requireRegisters(written: readonly PlanEntry[]): void {
  requireNone(written.filter(({ file, stored }) => file !== null && stored?.value === null).map(otherTypeText));
}

export function otherTypeText({ key }: PlanEntry): string {
  return `${key}: the key holds another type than a register; delete it first`;
}

function requireNone(problems: readonly string[]): void {
  if (problems.length > 0) throw new DeliveryError('INVALID', 'these files cannot be applied', problems);
}

function requireDecisions(plan: Plan, written: readonly PlanEntry[], { drift, allowMassDelete }: Decisions): void {
  const { entries, unchanged, record } = plan;
  if (allowMassDelete !== true) {
    const confirm = 'Check the directory and the prefix, then use --allow-mass-delete';
    if (unchanged.size === 0 && entries.every(({ file }) => file === null))
      throw new DeliveryError('MASS_DELETE', `the directory has no files. ${confirm}`);
    const [deletes, recorded] = [written.filter(({ file }) => file === null).length, record?.hashes.size ?? 0];
    if (deletes > fewDeletes && 2 * deletes > recorded)
      throw new DeliveryError('MASS_DELETE', `this deletes ${deletes} of the ${recorded} recorded keys. ${confirm}`);
  }
  const drifted = entries.filter(({ action }) => action === 'drift');
  if (drifted.length === 0 || drift === 'keep' || drift === 'overwrite') return;
  const changed = `${drifted.length === 1 ? '1 key was' : `${drifted.length} keys were`} changed`;
  throw new DeliveryError(
    'DRIFT',
    drifted.every(isFromApply)
      ? `${changed} by another apply than the recorded one, probably in a region that was cut off. Check which values are right, and use --drift keep or --drift overwrite`
      : `${changed} outside of apply. Copy the stored values into the files, or use --drift keep or --drift overwrite`,
  );
}

/** Writes the changes and, last, the record, on the condition that none of them has changed since the plan. */
export function transactionOf({ prefix, changes, schemas, record, recordVersion }: ChangeSet): Txn {
  const all: readonly KeyChange[] = [
    ...changes,
    ...(schemas === undefined ? [] : [schemas]),
    { key: applyRecordKey(prefix), value: encodeRecord(record), version: recordVersion },
  ];
  return {
    if: all.map(({ key, version }) => ({ key, version })),
    then: all.map(({ key, value, flags }): TxnAction =>
      value === null ? { delete: key } : { set: key, value, ...(flags !== undefined && { flags }) },
    ),
  };
}

/**
 * Splits a change set into parts that each fit one transaction. The apply record of each part describes exactly the
 * parts written so far, so an interrupted run leaves no drift. Each part but the first needs the `recordVersion` that
 * its predecessor produced. The first part writes the new schemas, because the files of all parts satisfy the new
 * schemas but may violate the old ones.
 */
export function splitChangeSet(whole: ChangeSet, previous: ApplyRecord | null, limits: Limits): ChangeSet[] {
  const { prefix, record, schemas } = whole;
  // Deletes go first, so that the record of a part is not larger than necessary.
  const changes = whole.changes.toSorted((a, b) => Number(b.value === null) - Number(a.value === null));
  const hashes = new Map(record.hashes);
  const copyHash = (key: string, from: ApplyRecord | null): void => {
    const path = key.slice(prefix.length);
    const hash = from?.hashes.get(path);
    if (hash === undefined) hashes.delete(path);
    else hashes.set(path, hash);
  };
  for (const { key } of changes) copyHash(key, previous);
  const bytesOf = (one: ApplyRecord): number => encodeRecord(fitRecord(one, limits.valueBytesMax)).length;
  const recordBytes = Math.max(bytesOf(record), bytesOf({ ...record, hashes }));
  const reservedBytes = 1_024 + messageBytesMax + requestBytes(applyRecordKey(prefix), recordBytes) + 3 * prefix.length;
  const schemaBytes = schemas === undefined ? 0 : requestBytes(schemas.key, schemas.value?.length ?? 0);
  const txnOperationsMax = limits.txnOperationsMax - (schemas === undefined ? 0 : 2);
  const batches = batchesOf(changes, { ...limits, txnOperationsMax }, reservedBytes + schemaBytes);
  const pending = new Set(changes.map(({ key }) => key));
  const isPending = (path: string): boolean => pending.has(prefix + path);
  return batches.map((batch, at) => {
    for (const { key } of batch) {
      copyHash(key, record);
      pending.delete(key);
    }
    const pruned = [
      ...(previous?.pruned ?? []).filter(isPending),
      ...(record.pruned ?? []).filter((path) => !isPending(path)),
    ];
    const commit = at < batches.length - 1 && record.commit && { commit: asModified(record.commit) };
    const part = {
      ...whole,
      changes: batch,
      ...(at > 0 && schemas && { schemas: undefined }),
      record: fitRecord({ ...record, ...commit, pruned, hashes: new Map(hashes) }, limits.valueBytesMax),
    };
    if (encodeRecord(part.record).length > limits.valueBytesMax) throw tooManyFiles(limits.valueBytesMax);
    return part;
  });
}

/** Returns at least one batch, because the record is written even if no key changes. */
function batchesOf(changes: readonly KeyChange[], limits: Limits, reservedBytes: number): KeyChange[][] {
  let batch: KeyChange[] = [];
  const batches = [batch];
  let bytes = reservedBytes;
  for (const change of changes) {
    const size = requestBytes(change.key, change.value?.length ?? 0);
    if (batch.length > 0 && (batch.length >= keysPerTransaction(limits) || bytes + size > limits.frameBytesMax)) {
      batch = [];
      batches.push(batch);
      bytes = reservedBytes;
    }
    batch.push(change);
    bytes += size;
  }
  return batches;
}

/** Each key takes a condition and a write, and so does the record. One more condition excludes a rollout. */
export function keysPerTransaction({ txnOperationsMax }: Limits): number {
  return Math.min(transactionKeysMax, Math.floor((txnOperationsMax - 3) / 2));
}

/** The client reserves 64 bytes and three per character of the key, for the condition and again for the write. */
function requestBytes(key: string, valueBytes: number): number {
  return 2 * (64 + 3 * key.length) + valueBytes;
}
