import { assertPresent } from '@skerry/base';
import type { Name, Writer } from '../names.ts';
import { deedsOf, type Call, type ValueType } from '../records.ts';
import { Region, restored } from '../region.ts';
import type { Stamp } from '../stamps.ts';
import type { Request, WitnessedWrite } from './request.ts';

export interface WorldOptions {
  readonly regions: number;
  readonly keys: number;
  readonly types: readonly ValueType[];
  /** Whether a region that evicts other regions drops their fully reset counter totals. */
  readonly forgetsNotes: boolean;
  /** Some nodes have clocks that are far ahead. */
  readonly isSkewed: boolean;
  /** Whether a region is notified that it was restored from a backup. */
  readonly isTold: boolean;
}

/**
 * The checker's record of one operation on a key. Most operations are client requests, and have the ID of their call.
 */
export interface Deed {
  readonly id: Call;
  readonly key: number;
  /** The request. `copy` means that a duplicate of a request arrived and removed the records that its node had seen. */
  readonly asked: Request | { readonly type: 'key'; readonly action: 'copy' };
  readonly place: Place;
  /** The node that accepted a quorum-less write, or null for any other operation. */
  readonly node: Node | null;
  /** The operations that this one observed and replaced. */
  saw: ReadonlySet<Call>;
  /** The operations that were known where this one was made. It must not lose a conflict to any of them. */
  after: ReadonlySet<Call>;
  /** For a document change, the operations that created its document. */
  documents: ReadonlySet<Call>;
  stamp: Stamp;
  /** True once the operation has taken effect in some region. */
  isHere: boolean;
  hasNewName: boolean;
  /** The client has given up, because its region was restored from a backup. */
  isOver: boolean;
  /** The separate `Deed` that was recorded when a restored region promoted this write again under another dot. */
  again: Call | null;
}

export interface Node {
  readonly writer: Writer;
  drawn: number;
  clock: Stamp;
  /** The number of ticks by which the node's clock is ahead. */
  ahead: number;
  /** The quorum-less writes that the node stores. */
  held: readonly WitnessedWrite[];
  /** The region's committed state when the node was partitioned from it, or null if the node is connected. */
  base: Region | null;
}

export interface Place {
  readonly name: string;
  region: Region;
  nodes: Node[];
  backup: { readonly region: Region; readonly held: readonly (readonly WitnessedWrite[])[] } | null;
  isCut: boolean;
  /** The name of the sender of the current or most recent state transfer. */
  takesFrom: string | null;
  /** For each key, the records that were visible at the last check, and (in `gone`) those that have disappeared. */
  shown: Set<Call>[];
  gone: Set<Call>[];
}

/** A message in flight to a region. */
export interface Letter {
  readonly to: Place;
  readonly says: string;
  readonly read: () => void;
}

/** One run of the merge model: its regions, their nodes, the messages in flight, and the history of operations. */
export class World {
  readonly options: WorldOptions;
  readonly places: readonly Place[];
  now = 1;
  readonly deeds: Deed[] = [];
  readonly mail: Letter[] = [];
  exchanges = 0;
  /** True while the regions have exchanged only log entries, and no entry has been dropped. */
  hasAllLogs = true;
  /** The operations that were in a region's conflict ledger before the region was restored from a backup. */
  readonly oldLedgers: Set<Call> = new Set();
  /** The operations that may have existed only on a lost disk. */
  readonly mayBeLost: Set<Call> = new Set();
  /** Maps the original dot of each write to its operation. */
  readonly named: Map<Name, Call> = new Map();
  /** The number of writer IDs allocated so far, one for each node and each incarnation of a region. */
  writers = 0;

  constructor(options: WorldOptions) {
    this.options = options;
    this.places = Array.from({ length: options.regions }, (_, i) => ({
      name: `r${i + 1}`,
      region: new Region(this.newWriter(), options.keys),
      nodes: [this.newNode(), this.newNode()],
      backup: null,
      isCut: false,
      takesFrom: null,
      ...unwatched(options.keys),
    }));
  }

  newWriter(): Writer {
    return ++this.writers as Writer;
  }

  newNode(): Node {
    const writer = this.newWriter();
    // A skewed clock is ahead by 500 ticks, which outlasts the run, or by 25, so that true time catches up.
    const ahead = !this.options.isSkewed || writer % 3 > 0 ? 0 : writer % 2 === 0 ? 500 : 25;
    return { writer, drawn: 0, clock: 0, ahead, held: [], base: null };
  }

  deed(id: Call): Deed {
    return assertPresent(this.deeds[id], 'no such deed', { id });
  }

  /** Restores a region from a backup onto new disks. */
  restore(place: Place, { region, held }: NonNullable<Place['backup']>): void {
    const { isTold, keys } = this.options;
    for (const record of place.region.ledger.values()) for (const deed of deedsOf(record)) this.oldLedgers.add(deed);
    for (let key = 0; key < keys; key++)
      for (const deed of place.region.witness.key(key).deeds)
        if (!region.witness.key(key).deeds.has(deed)) this.mayBeLost.add(deed);
    for (const node of place.nodes) this.loseDisk(node);
    for (const deed of this.deeds) if (deed.place === place) deed.isOver = true;
    place.region = restored(region, this.newWriter(), isTold);
    // A region that is not notified of the restore keeps the writes that were pending when the backup was taken.
    place.nodes = held.map((writes) => ({ ...this.newNode(), held: isTold ? [] : [...writes] }));
    Object.assign(place, unwatched(keys));
  }

  loseDisk({ held }: Node): void {
    for (const { deed } of held) this.mayBeLost.add(deed);
  }
}

function unwatched(keys: number): Pick<Place, 'shown' | 'gone'> {
  const none = (): Set<Call>[] => Array.from({ length: keys }, () => new Set());
  return { shown: none(), gone: none() };
}
