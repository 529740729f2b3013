import { equalBytes, type RegionId, type ReplicaId } from '@skerry/base';
import { encoded, type Field } from '../../state/encoding/record.ts';
import type { OriginPosition } from '../../state/regions/region-log.ts';
import { beatItemTags, type Beat, type BeatItems } from '../frames/beat-message.ts';

type ItemName = keyof BeatItems;

const itemNames = Object.keys(beatItemTags) as ItemName[];

/** One leader's report, with the version at which each position and item last changed. */
export class BeatSeries {
  readonly id: ReplicaId;
  version = 0;
  readonly #positions: Map<ReplicaId, { readonly position: OriginPosition; readonly version: number }> = new Map();
  readonly #items: Map<ItemName, { readonly value: unknown; readonly bytes: Uint8Array; readonly version: number }> =
    new Map();
  /** The last version that changed the reporter's own log, or an item other than the hashes and the slow links. */
  #newsVersion = 0;
  /** By region, the last version that changed a position in that region's logs. */
  readonly #confirmedVersions: Map<RegionId, number> = new Map();

  constructor(id: ReplicaId) {
    this.id = id;
  }

  /** False if the report lacks a position or an item that it had before. A beat cannot express that, so it needs a new series. */
  canContinue(positions: readonly OriginPosition[], items: BeatItems): boolean {
    let keptCount = 0;
    for (const { origin } of positions) if (this.#positions.has(origin)) keptCount++;
    return keptCount === this.#positions.size && [...this.#items.keys()].every((name) => items[name] !== undefined);
  }

  update(positions: readonly OriginPosition[], items: BeatItems): void {
    const version = this.version + 1;
    for (const position of positions) {
      const known = this.#positions.get(position.origin)?.position;
      if (known?.applied === position.applied && known.offered === position.offered) continue;
      this.#positions.set(position.origin, { position, version });
      this.#confirmedVersions.set(position.region, version);
      if (position.origin === items.origin) this.#newsVersion = version;
      this.version = version;
    }
    for (const name of itemNames) {
      const value = items[name];
      const known = this.#items.get(name);
      if (value === undefined || value === known?.value) continue;
      const bytes = encoded(beatItemTags[name][1] as Field<unknown>, value);
      if (known !== undefined && equalBytes(known.bytes, bytes)) continue;
      this.#items.set(name, { value, bytes, version });
      if (name !== 'digest' && name !== 'payloads' && name !== 'slowLinks') this.#newsVersion = version;
      this.version = version;
    }
  }

  /** True if a change after `version` concerns `region` directly. Progress in third regions' logs can wait for the next idle beat. */
  hasNewsFor(region: RegionId, version: number): boolean {
    return Math.max(this.#newsVersion, this.#confirmedVersions.get(region) ?? 0) > version;
  }

  changesAfter(base: number): Pick<Beat, 'positions' | 'items'> {
    const positions: OriginPosition[] = [];
    const items: Partial<Record<ItemName, unknown>> = {};
    if (base < this.version) {
      for (const { position, version } of this.#positions.values()) if (version > base) positions.push(position);
      for (const [name, { value, version }] of this.#items) if (version > base) items[name] = value;
    }
    return { positions, items: items as BeatItems };
  }
}
