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
  /** Regions forget what they noted of counters for others that they take off their list. */
  readonly forgetsNotes: boolean;
  /** Some nodes have clocks that are far ahead. */
  readonly isSkewed: boolean;
  /** Whether a region is notified that it was restored from a backup. */
  readonly isTold: boolean;
}

/** Something that was done to a key, as the judge remembers it. Most are what a client asked for, and are named by the call. */
export interface Deed {
  readonly id: Call;
  readonly key: number;
  /** `copy`: a second copy came, and took away what its node had seen. */
  readonly asked: Request | { readonly type: 'key'; readonly action: 'copy' };
  readonly place: Place;
  /** The node that took it without a quorum. */
  readonly node: Node | null;
  /** Deeds that it took the place of, in the eyes of who did it. */
  saw: ReadonlySet<Call>;
  /** Deeds that were known where it was done: it can lose to none of them. */
  after: ReadonlySet<Call>;
  /** Of a document: the deeds that began what it belongs to. */
  documents: ReadonlySet<Call>;
  stamp: Stamp;
  /** It has had its effect somewhere. */
  isHere: boolean;
  hasNewName: boolean;
  /** The client has given up, because its region was restored from a backup. */
  isOver: boolean;
  /** The separate `Deed` that was recorded when a restored region promoted this write again under another name. */
  again: Call | null;
}

export interface Node {
  readonly writer: Writer;
  drawn: number;
  clock: Stamp;
  /** Ticks by which its clock is ahead. */
  ahead: number;
  /** Writes without a quorum. */
  held: readonly WitnessedWrite[];
  /** What was committed when it was cut off; null: it is not. */
  base: Region | null;
}

export interface Place {
  readonly name: string;
  region: Region;
  nodes: Node[];
  backup: { readonly region: Region; readonly held: readonly (readonly WitnessedWrite[])[] } | null;
  isCut: boolean;
  /** Name of the region whose state it takes, or took last. */
  takesFrom: string | null;
  /** By key: what showed at the last look, and what has gone since it showed. */
  shown: Set<Call>[];
  gone: Set<Call>[];
}

/** Something on its way to a region. */
export interface Letter {
  readonly to: Place;
  readonly says: string;
  readonly read: () => void;
}

/** Regions that follow the rule, their nodes, what is on its way between them, and all that was done. */
export class World {
  readonly options: WorldOptions;
  readonly places: readonly Place[];
  now = 1;
  readonly deeds: Deed[] = [];
  readonly mail: Letter[] = [];
  exchanges = 0;
  /** All that regions have had of each other are logs, and all of these are there. */
  hasAllLogs = true;
  /** Deeds in ledgers of which only a backup is left. */
  readonly oldLedgers: Set<Call> = new Set();
  /** Deeds that may have been on a lost disk alone. */
  readonly mayBeLost: Set<Call> = new Set();
  /** Deeds by the names under which they were written first. */
  readonly named: Map<Name, Call> = new Map();
  /** Nodes and lives of regions that there have been. */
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
    // Far ahead for the whole life of a world, or so that time catches up.
    const ahead = !this.options.isSkewed || writer % 3 > 0 ? 0 : writer % 2 === 0 ? 500 : 25;
    return { writer, drawn: 0, clock: 0, ahead, held: [], base: null };
  }

  deed(id: Call): Deed {
    return assertPresent(this.deeds[id], 'no such deed', { id });
  }

  /** Puts a region back to its last backup, with new disks. */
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
