import { changeRulesPrefix, recordsUnder } from '@skerry/delivery-records';
import { accessPrefix, schemaPrefix } from '@skerry/node';
import { isSystemKey } from '@skerry/protocol';
import {
  storedKnowledge,
  storedStates,
  withPendingWrites,
  type StorageReader,
  type StoredPartition,
} from '@skerry/replica';
import { backupPieces, type BackupContents, type BackupHeader } from './backup-lines.ts';
import type { BackupSnapshot, LocalFacts } from './backup-snapshot.ts';

type Scope = Pick<BackupHeader, 'prefix' | 'access'>;

/** Opens the snapshot without a quorum, and generates its backup. The header of a part lists its partitions already. */
export async function localPieces(snapshot: BackupSnapshot, header: BackupHeader): Promise<Iterable<string>> {
  const { facts, header: local } = await snapshot.openLocal();
  const { failedKeys, ...contents } = localContents(snapshot.at([]), facts, header);
  const partitions = contents.partitions.map(({ partition }) => partition);
  const of = snapshot.count;
  const missing = Array.from({ length: of }, (_, id) => id).filter((id) => !partitions.includes(id));
  const gap = header.partitions === undefined && missing.length > 0 && { partitions, missing, of };
  return backupPieces(contents, { ...header, ...local, ...gap, ...(failedKeys.length > 0 && { failedKeys }) });
}

/**
 * The contents of a backup of one node. Its keys include the pending writes. For `skerry backup merge`, further lines have each
 * replica's committed state with its tombstones and causal context, and the pending writes themselves.
 */
function localContents(
  { view, partitions }: BackupContents,
  facts: LocalFacts,
  scope: Scope,
): BackupContents & { readonly failedKeys: readonly string[] } {
  const shown = partitions.map((one) => withPendingWrites(view, one, facts.unsettled[one.partition]?.pending ?? []));
  function* lines(): Generator<object, void, undefined> {
    for (const partition of partitions) yield* replicaLines({ view, partition }, facts, scope);
    for (const { key, write } of facts.unsettled.flatMap(({ pending }) => pending))
      if (prefixesOf(scope).some((prefix) => isUnder(key, prefix)))
        yield { skerry: 'pending', key, write: base64(write) };
  }
  return {
    view,
    partitions: shown.map(({ partition }) => partition),
    moreLines: lines(),
    failedKeys: shown.flatMap(({ failedKeys }) => failedKeys).filter((key) => key.startsWith(scope.prefix)),
  };
}

function* replicaLines(
  { view, partition: stored }: { readonly view: StorageReader; readonly partition: StoredPartition },
  { unsettled, outOfService, initialPartitions }: LocalFacts,
  scope: Scope,
): Generator<object, void, undefined> {
  const { partition, applied, modulus } = stored;
  const knowledge = storedKnowledge(view, stored);
  if (knowledge === null) return;
  yield {
    skerry: 'replica',
    partition,
    modulus: modulus === 0 ? initialPartitions : modulus,
    applied,
    outOfService: outOfService.find((one) => one.partition === partition),
    preparedKeys: unsettled[partition]?.preparedKeys ?? [],
    knowledge: base64(knowledge),
  };
  for (const prefix of prefixesOf(scope))
    for (const { key, state } of storedStates(view, stored, prefix))
      if (isUnder(key, prefix)) yield { skerry: 'state', key, state: base64(state) };
}

/** The prefixes of all keys from which the lines of a backup are made. They do not overlap. */
function prefixesOf({ prefix, access }: Scope): string[] {
  return [
    ...(isSystemKey(prefix) ? [] : [prefix]),
    ...(access === true ? [accessPrefix] : [schemaPrefix, changeRulesPrefix]),
    recordsUnder('apply', prefix),
    recordsUnder('schema', prefix),
  ];
}

/** A user's prefix never includes system keys, even if it is empty. */
function isUnder(key: string, prefix: string): boolean {
  return key.startsWith(prefix) && isSystemKey(key) === isSystemKey(prefix);
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64');
}
