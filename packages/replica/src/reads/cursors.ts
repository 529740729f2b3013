import type { RegionId } from '@skerry/base';
import { parentOf, splitFactorMax } from '../state/slice.ts';
import type { Slices } from '../turn/slices.ts';

/** By partition, an index of its log; null: none is known, as the partition had not come about. */
export type CursorPositions = (number | null)[];

const index = /^[0-9a-z]{1,10}$/;

/** `REGION:INDEX.INDEX…`, and `_INDEX.INDEX…` of partitions that came of splits. Indices mean something in their region alone. */
export function formatCursor(region: RegionId, positions: Readonly<CursorPositions>, { roots }: Slices): string {
  const texts = Array.from(positions, (position) => position?.toString(36) ?? '');
  const ofRoots = `${region}:${texts
    .slice(0, roots)
    .map((text) => text || '0')
    .join('.')}`;
  const ofHalves = texts.slice(roots, texts.findLastIndex((text) => text !== '') + 1);
  return ofHalves.length === 0 ? ofRoots : `${ofRoots}_${ofHalves.join('.')}`;
}

/** null: not a cursor of this store. The log of a half goes on with the indices of the whole, so a cursor from before a split holds for both. */
export function parseCursor(cursor: string, region: RegionId, slices: Slices): CursorPositions | null {
  const [name, indices = '', ...rest] = cursor.split(':');
  const [ofRoots = [], ofHalves = [], ...more] = indices.split('_').map((part) => part.split('.'));
  if (name !== region || rest.length + more.length > 0) return null;
  if (ofRoots.length !== slices.roots || ofHalves.length >= slices.roots * splitFactorMax) return null;
  if (!ofRoots.every((part) => index.test(part)) || !ofHalves.every((part) => part === '' || index.test(part)))
    return null;
  const positions = [...ofRoots, ...ofHalves].map((part) => (part === '' ? null : Number.parseInt(part, 36)));
  for (let id = slices.roots; id < slices.count; id++)
    positions[id] ??= slices.has(id) ? (positions[parentOf(id, slices.roots).id] ?? null) : null;
  return positions;
}
