import { CliError, exitCode } from '@skerry/processes';
import type { BackupMerge, MergedBackup } from '@skerry/server';
import { visible } from '../../shared/output/format.ts';
import { keyLine } from '../../shared/output/key-text.ts';
import { readBackup, type BackupHeader, type BackupInput } from './read.ts';

export interface Merged {
  readonly pieces: Iterable<string>;
  /** Lines for standard error. */
  readonly warnings: readonly string[];
  /** A node could not include its recent writes in its backup. */
  readonly lacksWrites: boolean;
}

interface MergeOptions {
  /** The keys whose bad write is left out. */
  readonly without: readonly string[];
  /** Merges the backups although the writes of some nodes are missing. */
  readonly allowIncomplete: boolean;
  readonly signal: AbortSignal;
}

const keysNamedMax = 20;

/** Merges the local backups of several nodes. */
export async function mergeBackups(
  inputs: readonly BackupInput[],
  { without, allowIncomplete, signal }: MergeOptions,
): Promise<Merged> {
  // The other backup commands do not need the server's code, which is slow to load.
  const server = await import('@skerry/server');
  const merge = new server.BackupMerge();
  const heads: BackupHeader[] = [];
  for (const input of inputs) heads.push(await addBackup(merge, input, { first: heads[0], signal }));
  const gaps = gapsIn(heads);
  // The result has no trace of these gaps, so nothing would report them later.
  if (gaps.length > 0 && !allowIncomplete)
    throw new CliError(
      `${visible(gaps.join('; '))}. Nothing was merged. Add complete backups of those nodes, or pass --allow-incomplete`,
      exitCode.refused,
    );
  const unknown = without.find((key) => !merge.has(key));
  const { cluster = '', prefix = '', access } = heads[0] ?? {};
  const region = [...new Set(heads.map((head) => head.region))].join('+');
  const timeMs = Math.max(...heads.map((head) => head.timeMs));
  const header = { cluster, region, node: '', prefix, timeMs, ...(access === true && { access }) };
  let merged: MergedBackup;
  try {
    merged = merge.finish(header, new Set(without));
  } catch (error) {
    if (!(error instanceof server.MergeError)) throw error;
    throw new CliError(
      `${visible(error.message)}, which may have the bad write. Add --without ${visible(keyLine(error.key))}`,
    );
  }
  // A write that has halted every replica has left no trace of its key.
  if (unknown !== undefined && !merged.haltedKeys.includes(unknown))
    throw new CliError(
      `--without: no backup has the key ${visible(JSON.stringify(unknown))}. The replicas have halted at: ${named(merged.haltedKeys) || 'no key'}`,
    );
  // After an endless loop, a halt names all keys of its entry. Those that no backup has, such as reports, cannot return.
  const haltedKeys = merged.haltedKeys.filter((key) => merge.has(key));
  const warnings = [...gaps, ...replicaWarnings(merge), ...keyWarnings({ ...merged, haltedKeys }, without)];
  const lacksWrites = heads.some(({ isUnsaved }) => isUnsaved === true);
  return { pieces: merged.pieces, lacksWrites, warnings: warnings.map((text) => `Warning: ${visible(text)}\n`) };
}

async function addBackup(
  merge: BackupMerge,
  input: BackupInput,
  { first, signal }: { readonly first: BackupHeader | undefined; readonly signal: AbortSignal },
): Promise<BackupHeader> {
  let head: BackupHeader | null = null;
  let isMalformed = false;
  for await (const item of readNamed(input)) {
    signal.throwIfAborted();
    if (item.kind === 'head') requireMergeable(input.name, (head = item.head), first ?? head);
    else if (item.kind === 'lockRegion') merge.addLockRule(item.rule);
    // A checksum further on gives the better message for a damaged line.
    else if (item.kind === 'replicaState' && head !== null) isMalformed ||= !merge.addLine(item.fields, head);
  }
  if (head === null || isMalformed)
    throw new CliError(
      `${input.name} has lines that this version cannot read. Use the skerry of the node that saved it`,
    );
  return head;
}

async function* readNamed(input: BackupInput): ReturnType<typeof readBackup> {
  try {
    yield* readBackup(input);
  } catch (error) {
    throw error instanceof CliError ? error : new CliError(`cannot read ${input.name}: ${(error as Error).message}`);
  }
}

function requireMergeable(name: string, head: BackupHeader, first: BackupHeader): void {
  if (head.nodes === undefined) throw new CliError(`${name} cannot be merged. Save it with --local`);
  if (head.cluster !== first.cluster)
    throw new CliError(
      visible(`${name} is a backup of cluster ${head.cluster}, but the first one is of ${first.cluster}`),
    );
  // A key that one backup omits would look deleted.
  if (head.prefix !== first.prefix || head.access !== first.access)
    throw new CliError(
      `${name} differs from the first backup in --prefix or --with-access. Save all with the same flags`,
    );
}

function gapsIn(heads: readonly BackupHeader[]): string[] {
  const saved = new Set(heads.map(({ region, node }) => `${region}/${node}`));
  const absent = [...new Set(heads.flatMap(({ nodes = [] }) => nodes))].filter((node) => !saved.has(node));
  return [
    ...(absent.length === 0
      ? []
      : [`there is no backup of ${absent.join(', ')}. Writes that no other node has are missing`]),
    ...heads.flatMap(({ region, node, isUnsaved }) =>
      isUnsaved === true ? `the backup of ${region}/${node} lacks its recent writes` : [],
    ),
  ];
}

function replicaWarnings({ distrusted }: BackupMerge): string[] {
  return distrusted.map(
    ({ node, partition, kind }) =>
      `the ${kind} replica of partition ${partition} on ${node} was left out, except for its pending writes`,
  );
}

function keyWarnings(
  { conflictKeys, omittedKeys, unfinishedKeys, haltedKeys }: MergedBackup,
  without: readonly string[],
): string[] {
  const lists = [
    [
      haltedKeys.filter((key) => !without.includes(key)),
      'replicas have halted at these keys, which --without does not name',
    ],
    [omittedKeys, 'no replica has a value from before the bad write, so these keys were left out entirely'],
    [conflictKeys, 'these keys had concurrent writes. The later one was kept, and the other is only in its own backup'],
    [unfinishedKeys, 'a transaction that was never acknowledged may have changed only some of these keys'],
  ] as const;
  return lists.flatMap(([keys, text]) => (keys.length === 0 ? [] : `${text}: ${named(keys)}`));
}

function named(keys: readonly string[]): string {
  const more = keys.length > keysNamedMax ? ` and ${keys.length - keysNamedMax} more` : '';
  return visible(keys.slice(0, keysNamedMax).map(keyLine).join(', ')) + more;
}
