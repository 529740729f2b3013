import type { RegionId } from '@skerry/base';
import { parentOf, splitFactorMax } from '../state/splits/slice.ts';
import type { HashRanges } from '../node/records/hash-ranges.ts';
import type { NodeContext } from '../node/node-context.ts';

/*
 * A *cursor* is the text from which a client resumes a watch, like a revision in etcd. Each partition has its own Raft
 * log, so a cursor has one log index per partition.
 *
 * *Roots* are the partitions that the region started with, and *halves* are the two results of a partition's split. The
 * *epoch* changes when a region is restored or created again, because the region then reuses log indices.
 */

/** A Raft log index for each partition, or null for a partition that did not exist yet. */
export type CursorPositions = (number | null)[];

const indexPattern = /^[0-9a-z]{1,10}$/;
/**
 * Matches a cursor that has no epoch and only the indices 1 and 2. A new region issues such cursors until it has an
 * epoch. Its first leader's empty entry has index 2, so they precede all data and are valid in every epoch.
 */
const beforeFirstWrite = /:[12](\.[12])*$/;

/**
 * `REGION:INDEX.INDEX…`, followed by `_INDEX.INDEX…` for partitions that splits have created. Indices are in base 36.
 */
export function formatCursor(region: RegionId, positions: Readonly<CursorPositions>, { roots }: HashRanges): string {
  const texts = Array.from(positions, (position) => position?.toString(36) ?? '');
  const ofRoots = `${region}:${texts
    .slice(0, roots)
    .map((text) => text || '0')
    .join('.')}`;
  const ofHalves = texts.slice(roots, texts.findLastIndex((text) => text !== '') + 1);
  return ofHalves.length === 0 ? ofRoots : `${ofRoots}_${ofHalves.join('.')}`;
}

/** Appends `@EPOCH`, unless the epoch is 0. */
export function withEpoch(cursor: string, nodeContext: NodeContext): string {
  const { value } = nodeContext.epoch;
  return value === 0 ? cursor : `${cursor}@${value.toString(36)}`;
}

/** Formats the cursors of a node's watches. Thousands of them get the same one in a row. */
export class CursorFormatter {
  readonly #nodeContext: NodeContext;
  #positions: Readonly<CursorPositions> = [];
  #epoch = 0;
  #plain = '';
  #withEpoch = '';

  constructor(nodeContext: NodeContext) {
    this.#nodeContext = nodeContext;
  }

  /** `hasEpoch` is false for a source of a `JoinedWatch`, which merges several cursors and appends the epoch itself. */
  format(positions: Readonly<CursorPositions>, { hasEpoch }: { readonly hasEpoch: boolean }): string {
    const { options, slices, epoch } = this.#nodeContext;
    const isSame = this.#epoch === epoch.value && positions.length === this.#positions.length;
    if (!isSame || !this.#positions.every((position, id) => position === positions[id])) {
      this.#positions = [...positions];
      this.#epoch = epoch.value;
      this.#plain = formatCursor(options.region, positions, slices);
      this.#withEpoch = withEpoch(this.#plain, this.#nodeContext);
    }
    return hasEpoch ? this.#withEpoch : this.#plain;
  }
}

/**
 * True if the cursor's indices may refer to other entries, because the region has reused them since, as after a
 * restore.
 */
export function isFromOtherEpoch(cursor: string | null, { epoch }: NodeContext): boolean {
  return (
    cursor !== null && !beforeFirstWrite.test(cursor) && (cursor.split('@')[1] ?? '0') !== epoch.value.toString(36)
  );
}

/**
 * Returns null if the text is not a cursor of this region. Both halves of a split continue their parent's indices, so
 * an earlier cursor is valid for both.
 */
export function parseCursor(cursor: string, region: RegionId, slices: HashRanges): CursorPositions | null {
  const [name, indices = '', ...rest] = cursor.replace(/@[0-9a-z]+$/, '').split(':');
  const [ofRoots = [], ofHalves = [], ...more] = indices.split('_').map((part) => part.split('.'));
  if (name !== region || rest.length + more.length > 0) return null;
  if (ofRoots.length !== slices.roots || ofHalves.length >= slices.roots * splitFactorMax) return null;
  if (
    !ofRoots.every((part) => indexPattern.test(part)) ||
    !ofHalves.every((part) => part === '' || indexPattern.test(part))
  )
    return null;
  const positions = [...ofRoots, ...ofHalves].map((part) => (part === '' ? null : Number.parseInt(part, 36)));
  for (let id = slices.roots; id < slices.count; id++)
    positions[id] ??= slices.has(id) ? (positions[parentOf(id, slices.roots).id] ?? null) : null;
  return positions;
}
