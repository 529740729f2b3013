import { mergeReplicas, type SavedReplica } from '@skerry/replica';
import { z } from 'zod';
import { backupPieces, type BackupHeader } from './backup-lines.ts';

const count = z.int().min(0);
const bytes = z.string().transform((text) => new Uint8Array(Buffer.from(text, 'base64')));
const names = z.array(z.string());
/** The lines of `local-backup.ts`. */
const lineSchema = z.discriminatedUnion('skerry', [
  z.object({
    skerry: z.literal('replica'),
    partition: count,
    modulus: z.int().min(1).max(65_536),
    applied: count,
    outOfService: z
      .object({ kind: z.string(), origins: names.default([]), keys: names.default([]), keyCount: count.default(0) })
      .optional(),
    preparedKeys: names,
    knowledge: bytes,
  }),
  z.object({ skerry: z.literal('state'), key: z.string(), state: bytes }),
  z.object({ skerry: z.literal('pending'), key: z.string(), write: bytes }),
]);

type ReplicaLine = Extract<z.output<typeof lineSchema>, { skerry: 'replica' }>;

interface Replica extends SavedReplica, Pick<ReplicaLine, 'applied' | 'preparedKeys'> {
  readonly region: string;
  readonly states: Map<string, Uint8Array>;
}

export interface MergedBackup {
  /** The text of an ordinary backup. */
  readonly pieces: Iterable<string>;
  /** See `MergedReplicas`. */
  readonly conflictKeys: readonly string[];
  readonly omittedKeys: readonly string[];
  /** The keys of cross-partition transactions that no replica has finished. Those were not acknowledged, and may be half applied. */
  readonly unfinishedKeys: readonly string[];
  /** The keys at which replicas have halted. */
  readonly haltedKeys: readonly string[];
}

/** Collects the local backups of several nodes in memory, and merges them into one backup. */
export class BackupMerge {
  /** The replicas whose state was left out, because it has diverged or has a conflicting history. */
  readonly distrusted: { readonly node: string; readonly partition: number; readonly kind: string }[] = [];
  readonly #replicas: Replica[] = [];
  readonly #pending: Uint8Array[] = [];
  readonly #pendingKeys = new Set<string>();
  readonly #lockRules = new Map<string, object>();
  /** The replica to which `state` lines belong, or null if they are skipped. */
  #current: Replica | null = null;
  /** The latest state of each key. Most replicas have the same bytes, which they then share. */
  readonly #lastStates = new Map<string, Uint8Array>();

  /** True if some backup has a value, a tombstone or a pending write of the key. */
  has(key: string): boolean {
    return this.#lastStates.has(key) || this.#pendingKeys.has(key);
  }

  /** Takes the next line of a node's backup, of the kinds `replica`, `state` and `pending`. Returns false if it is malformed. */
  addLine(fields: unknown, { region, node }: Pick<BackupHeader, 'region' | 'node'>): boolean {
    const line = lineSchema.safeParse(fields).data;
    if (line === undefined) return false;
    if (line.skerry === 'pending') {
      this.#pending.push(line.write);
      this.#pendingKeys.add(line.key);
    } else if (line.skerry === 'state') {
      const last = this.#lastStates.get(line.key);
      const state = last !== undefined && Buffer.compare(last, line.state) === 0 ? last : line.state;
      this.#lastStates.set(line.key, state);
      this.#current?.states.set(line.key, state);
    } else this.#addReplica(line, { region, node });
    return true;
  }

  /** If the backups disagree on a prefix, the first one decides. */
  addLockRule(rule: { readonly prefix: string; readonly region: string }): void {
    if (!this.#lockRules.has(rule.prefix)) this.#lockRules.set(rule.prefix, { skerry: 'lockRegion', ...rule });
  }

  /** Throws `MergeError` if a key cannot be merged. */
  finish(header: BackupHeader, without: ReadonlySet<string>): MergedBackup {
    const replicas = this.#replicas;
    const { view, partition, ...keys } = mergeReplicas({ replicas, pending: this.#pending, without });
    const contents = { view, partitions: [partition], moreLines: this.#lockRules.values() };
    const isFurthest = (one: Replica): boolean =>
      !replicas.some(
        ({ region, partition: id, applied }) => region === one.region && id === one.partition && applied > one.applied,
      );
    return {
      ...keys,
      pieces: backupPieces(contents, { ...header, ...this.#coverage() }),
      unfinishedKeys: [...new Set(replicas.filter(isFurthest).flatMap(({ preparedKeys }) => preparedKeys))],
      haltedKeys: [...new Set(replicas.flatMap(({ halt }) => halt?.keys ?? []))],
    };
  }

  #addReplica({ outOfService, ...line }: ReplicaLine, { region, node }: Pick<BackupHeader, 'region' | 'node'>): void {
    this.#current = null;
    if (outOfService !== undefined && outOfService.kind !== 'halted')
      return void this.distrusted.push({
        node: `${region}/${node}`,
        partition: line.partition,
        kind: outOfService.kind,
      });
    this.#current = { ...line, region, halt: outOfService ?? null, states: new Map() };
    this.#replicas.push(this.#current);
  }

  /** Regions split their partitions separately, so the partitions are numbered as in the region that has the most. */
  #coverage(): Pick<BackupHeader, 'partitions' | 'missing' | 'of'> {
    const of = this.#replicas.reduce((most, { modulus }) => Math.max(most, modulus), 1);
    const all = Array.from({ length: of }, (_, id) => id);
    const isCovered = (id: number): boolean =>
      this.#replicas.some(({ partition, modulus }) => id % modulus === partition);
    const missing = all.filter((id) => !isCovered(id));
    return missing.length === 0 ? {} : { partitions: all.filter(isCovered), missing, of };
  }
}
