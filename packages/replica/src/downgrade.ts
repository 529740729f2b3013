import { ByteReader, partitionId } from '@skerry/base';
import { decodeValue } from '@skerry/crdt';
import { decodeLogRecord } from './group/stored-log.ts';
import type { StorageReader } from './ports/storage.ts';
import { decodeBatch } from './state/batch.ts';
import { decodeCommand, type Command, type CommandId } from './state/command.ts';
import {
  remoteTxnFeature,
  features,
  flagsFeature,
  idempotencyFeature,
  lockRegionsFeature,
  causalMergeFeature,
  revisionsFeature,
  safeEvictionFeature,
  crossPartitionTxnFeature,
  splitFeature,
  zonesFeature,
} from './state/features.ts';
import { decodeHeader } from './state/header.ts';
import { setsFlags } from './state/program/shape.ts';
import { decodePending } from './state/promotion/pending-write.ts';
import { decoded } from './state/record.ts';
import { decodeEntryList, decodeRegionEntry } from './state/regions/region-entry.ts';
import { decodeResult, type CommandResult } from './state/result.ts';
import { decodeSession } from './state/sessions.ts';
import { activeKeys, storedHeaders } from './state/stored.ts';
import type { CrossPartitionTxn } from './state/transactions/cross-partition-txn.ts';
import { decisionLayout, preparedLayout, waitingLayout } from './state/transactions/cross-partition-state.ts';
import { decodeConflict } from './state/values/ledger.ts';
import { stateKeys, versionKey, type StateKeys } from './store/keys.ts';
import { initialVersion, type Release } from './state/cluster-version.ts';
import { announcementLayout } from './turn/announcement.ts';

/** The highest cluster version that the node has received, committed or not. No earlier release can open its directory. */
export function storedClusterVersion(storage: StorageReader): Release {
  return (decoded(announcementLayout, storage.get(versionKey))?.clusterVersion ?? initialVersion).release;
}

/**
 * For each feature that 0.2 cannot read, the activity that used it. The other features of 0.3 store nothing that 0.2
 * would misread.
 */
const obstacleOfFeature: Readonly<Record<string, string>> = {
  [safeEvictionFeature]:
    'a region was evicted or rebuilt while the cluster used bounded counters or cross-partition transactions',
  [idempotencyFeature]: 'HTTP writes have used an Idempotency-Key, and their records or log entries are still kept',
  [revisionsFeature]:
    'the region has recorded history (the default in a new region), or has stored an etcd lease, a Consul session or flags',
  [flagsFeature]: "values were written with Consul's flags",
  [lockRegionsFeature]:
    'the cluster has had a lock-region rule, or a node of the region has had the etcd or Consul API enabled',
};

/** Returns one message for each of the `used` features that 0.2 cannot read. */
export function downgradeObstacles(used: ReadonlySet<string>): string[] {
  return [...used].sort().flatMap((name) => (name in obstacleOfFeature ? `${name}: ${obstacleOfFeature[name]}` : []));
}

/** The feature that introduced each command, or null if 0.1 has it. */
const featureOfCommand: Readonly<Record<Command['kind'], string | null>> = {
  set: null,
  delete: null,
  swap: null,
  update: null,
  fence: null,
  txn: null,
  promote: null,
  expire: null,
  leaseGrant: null,
  leaseKeepAlive: null,
  leaseRevoke: null,
  announce: null,
  memberSet: null,
  memberRemove: null,
  admit: null,
  remote: null,
  regionSet: null,
  retain: null,
  mergeValues: null,
  adopt: null,
  reseed: null,
  offer: null,
  reseeded: null,
  seeding: null,
  replaceValues: null,
  placementRules: 'placement',
  place: 'placement',
  memberTraits: zonesFeature,
  txnInUse: crossPartitionTxnFeature,
  txnPrepare: crossPartitionTxnFeature,
  txnDecide: crossPartitionTxnFeature,
  txnAsk: crossPartitionTxnFeature,
  txnEnd: crossPartitionTxnFeature,
  txnEnded: crossPartitionTxnFeature,
  txnAbroad: remoteTxnFeature,
  txnEndWhole: remoteTxnFeature,
  txnAskOf: splitFeature,
  partitionsWanted: splitFeature,
  splitBegin: splitFeature,
  splitClose: splitFeature,
  enableCausalMerge: causalMergeFeature,
  joinValues: causalMergeFeature,
  newLog: causalMergeFeature,
  nextLog: causalMergeFeature,
  safeEviction: safeEvictionFeature,
  discardHeld: safeEvictionFeature,
  historySwitch: revisionsFeature,
  historyUpkeep: revisionsFeature,
  historyRestored: revisionsFeature,
  purge: revisionsFeature,
  adoptPurges: revisionsFeature,
  compact: revisionsFeature,
  program: revisionsFeature,
  leaseOpen: revisionsFeature,
  leaseDrain: revisionsFeature,
  lockRegionSet: lockRegionsFeature,
  lockRegionStep: lockRegionsFeature,
  frontEndSet: lockRegionsFeature,
  // These need cluster version 0.4, so `storedClusterVersion` already rules out the releases that lack them.
  finalize: null,
  compared: null,
  aheadShared: null,
  voterRecord: null,
  regionRoles: null,
  removeRemote: null,
  nextLogKeepingLeases: null,
  stable: null,
  regionRemove: null,
  retireLogs: null,
  exactDelete: null,
  expireLagging: null,
};

/** The feature that introduced each result that sessions store, or null if 0.1 has it. */
const featureOfResult: Readonly<Record<CommandResult['kind'], string | null>> = {
  applied: null,
  refused: null,
  txn: null,
  lease: null,
  notApplied: null,
  error: null,
  promoted: null,
  updated: null,
  declined: 'boundedCounter',
  leaseOrder: splitFeature,
  keyReused: idempotencyFeature,
  conditionFailed: idempotencyFeature,
  program: revisionsFeature,
  leaseAt: revisionsFeature,
  compact: revisionsFeature,
  // Only programs and lock-region commands are rejected, and they note their feature in the header first.
  rejected: null,
};

/** Feature names, with repetitions. Null means that an item needs no feature. */
type FeatureNames = Iterable<string | null>;

/**
 * The features that a version must have to read these records. The state headers list most of them, but not those of commands that
 * are not applied yet, of values that lost a merge, or of idempotency keys.
 */
export function storedFeatures(storage: StorageReader): ReadonlySet<string> {
  const used: Set<string> = new Set();
  for (const name of featuresOfStorage(storage)) if (name !== null) used.add(name);
  return used;
}

function* featuresOfStorage(storage: StorageReader): FeatureNames {
  for (const partition of storedHeaders(storage).keys()) {
    // A restart discards a staged snapshot, but its header shows what the leader will send again.
    for (const generation of [0, 1]) {
      const header = storage.get(stateKeys(partitionId(partition), generation).header);
      if (header !== undefined) yield* decodeHeader(header).features;
    }
    yield* featuresOfState(storage, activeKeys(storage, partition));
  }
  // Applied entries count too, because a leader sends them to followers that lag.
  for (const { value } of storage.scan({ from: 'l/', to: 'l0' })) {
    const { kind, data } = decodeLogRecord(value);
    if (kind === 'normal') for (const command of decodeBatch(data).commands) yield* featuresOfCommand(command);
  }
  for (const { value } of storage.scan({ from: 'w/', to: 'w0' }))
    for (const reader = new ByteReader(value); reader.remaining > 0;)
      yield* featuresOfCommand(decodeCommand(new ByteReader(decodePending(reader).command)));
}

/** `store/keys.ts` explains the letters. Values and their history are not read, because the header lists their features. */
function* featuresOfState(storage: StorageReader, keys: StateKeys): FeatureNames {
  if ([...storage.scan({ ...keys.range('I'), limit: 1 })].length > 0) yield idempotencyFeature;
  const sessions = keys.range('c');
  for (const { key, value } of storage.scan(sessions)) {
    if (key.includes('/', sessions.from.length)) yield featureOfResult[decodeResult(value).kind];
    else for (const [, { kind }] of decodeSession(value).results.entries()) yield featureOfResult[kind];
  }
  for (const { value } of storage.scan(keys.range('l')))
    yield* featuresOfTxn(decoded(preparedLayout, value).preparation.txn);
  for (const { value } of storage.scan(keys.range('i'))) yield* featuresOfId(decoded(decisionLayout, value).name.id);
  for (const { value } of storage.scan(keys.range('u')))
    yield* featuresOfCommand(decodeCommand(new ByteReader(decoded(waitingLayout, value).command)));
  for (const { value } of storage.scan(keys.range('g'))) yield* featuresOfEntries(decodeEntryList(value));
  for (const { value } of storage.scan(keys.range('w'))) yield* featuresOfEntries([value]);
  for (const { value } of storage.scan(keys.range('o'))) yield* decodeConflict(value).loser.parts.map(featureOfPart);
}

function* featuresOfCommand(command: Command): FeatureNames {
  yield featureOfCommand[command.kind];
  if ('id' in command) yield* featuresOfId(command.id);
  if ('name' in command) yield* featuresOfId(command.name.id);
  if ('txn' in command) yield* featuresOfTxn(command.txn);
  if (command.kind === 'txn') yield* featuresOfTxn(command);
  if (command.kind === 'program' && setsFlags(command.steps)) yield flagsFeature;
  if (command.kind === 'update') yield featureOfPart(command.request);
  if (command.kind === 'promote') yield featureOfPart(command.write.op.body);
  if (command.kind === 'remote') yield* featuresOfEntries(command.entries);
  if (command.kind === 'mergeValues' || command.kind === 'joinValues')
    for (const { value } of command.values)
      if (value !== null) yield* decodeValue(new ByteReader(value)).parts.map(featureOfPart);
}

function* featuresOfId({ idempotency, note }: CommandId): FeatureNames {
  if (idempotency !== undefined) yield idempotencyFeature;
  if (note !== undefined) yield revisionsFeature;
}

function* featuresOfTxn({ id, then, otherwise }: Pick<CrossPartitionTxn, 'id' | 'then' | 'otherwise'>): FeatureNames {
  yield* featuresOfId(id);
  if ([...then, ...otherwise].some((one) => one.kind === 'set' && one.flags !== undefined)) yield flagsFeature;
}

function* featuresOfEntries(entries: readonly Uint8Array[]): FeatureNames {
  for (const entry of entries) {
    const { effects, whole: writeSet } = decodeRegionEntry(entry);
    if (writeSet !== undefined) yield remoteTxnFeature;
    for (const { op } of effects) yield featureOfPart(op.body);
  }
}

/** Takes a part of a value, an operation or a request. */
function featureOfPart({ type, flags }: { readonly type: string; readonly flags?: bigint | undefined }): string | null {
  if (flags !== undefined) return flagsFeature;
  return features.includes(type) ? type : null;
}
