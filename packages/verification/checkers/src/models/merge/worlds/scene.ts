import { assertPresent, compareText } from '@skerry/base';
import { cutLog, hear } from '../log.ts';
import { beginTaking, digestOf, openingOf, pageOf, takePage } from '../pages.ts';
import { amountOf, type Stored } from '../records.ts';
import { Region } from '../region.ts';
import { heal, takeState } from './heal.ts';
import { judgeNow } from './judge.ts';
import type { Request } from './request.ts';
import { World, type Deed, type Node, type Place } from './world.ts';
import { acceptAt, handIn, writeAt } from './writing.ts';

export interface SceneOptions {
  readonly keys?: number;
  /** Whether a region is notified that it was restored from a backup. */
  readonly isTold?: boolean;
}

/**
 * A scripted scenario with three regions. The invariants are checked after each step. Call `heal` at the end to let the
 * regions converge and run the final checks.
 */
export class Scene {
  readonly world: World;
  readonly r1: Player;
  readonly r2: Player;
  readonly r3: Player;

  constructor({ keys = 1, isTold = true }: SceneOptions = {}) {
    this.world = new World({ regions: 3, keys, types: [], forgetsNotes: false, isSkewed: false, isTold });
    const player = (i: number): Player => new Player(this.world, assertPresent(this.world.places[i], 'no such region'));
    this.r1 = player(0);
    this.r2 = player(1);
    this.r3 = player(2);
  }

  heal(): void {
    this.world.now++;
    heal(this.world);
  }
}

/** A state transfer that a test controls. `asksFor` reads a key's page immediately, and `arrives` delivers it. */
interface Exchange {
  readonly asksFor: (key: number) => { readonly arrives: () => void };
}

/** The actions of one region in a scenario. The `key` parameter defaults to the first key. */
export class Player {
  readonly #world: World;
  readonly #place: Place;

  constructor(world: World, place: Place) {
    this.#world = world;
    this.#place = place;
  }

  /** Performs a consistent write. */
  does(request: Request, key = 0): void {
    this.#step(() => assertPresent(writeAt(this.#world, this.#place, { key, ask: () => request }), 'nothing to do'));
  }

  sets(value: string, key = 0): void {
    this.does({ type: 'register', action: 'set', value }, key);
  }

  deletes(key = 0): void {
    this.does({ type: 'key', action: 'delete' }, key);
  }

  /** Returns one of the region's two nodes, which accepts quorum-less writes. */
  node(index: 0 | 1): NodePlayer {
    const node = assertPresent(this.#place.nodes[index], 'no such node');
    return new NodePlayer((action) => this.#step(action), { world: this.#world, place: this.#place, node });
  }

  /** Applies the first `count` retained entries of each log that another region stores. */
  hears(other: Player, count: number = Infinity): void {
    this.#step(() => {
      for (const [log, { first, entries }] of other.#place.region.logs)
        hear(this.#place.region, log, { first, entries: entries.slice(0, count) });
    });
  }

  /** Applies a complete state transfer from another region. */
  joins(other: Player): void {
    this.#step(() => takeState(this.#world, this.#place.region, other.#place.region));
  }

  /** Starts a key-by-key state transfer from another region. */
  beginsToJoin(other: Player): Exchange {
    const id = ++this.#world.exchanges;
    this.#step(() => beginTaking(this.#place.region, id, openingOf(other.#place.region)));
    return {
      asksFor: (key: number): { arrives: () => void } => {
        const isSame = digestOf(this.#place.region, key) === digestOf(other.#place.region, key);
        const page = pageOf(other.#place.region, key, isSame);
        return { arrives: () => this.#step(() => takePage(this.#place.region, id, page)) };
      },
    };
  }

  forgetsDeletes(): void {
    this.#step(() => {
      for (const state of this.#place.region.keys) state.deleted = 0;
    });
  }

  /** Truncates each log to its last `kept` entries. */
  cutsLogs(kept = 0): void {
    const { region } = this.#place;
    this.#step(() => {
      for (const [log, n] of region.positions) cutLog(region, log, n + 1 - kept);
    });
  }

  backsUp(): void {
    const { region, nodes } = this.#place;
    this.#place.backup = { region: new Region(region.writer, region), held: nodes.map(({ held }) => held) };
  }

  isPutBack(): void {
    this.#step(() => this.#world.restore(this.#place, assertPresent(this.#place.backup, 'no backup')));
  }

  /** Returns the key's values, sorted. For a counter, it returns the total. */
  shows(key = 0): (string | number)[] {
    const records = [...this.#place.region.key(key).living.values()];
    const totals = records.flatMap((record) => (record.kind === 'total' ? [amountOf(record)] : []));
    const count = totals.length === 0 ? [] : [totals.reduce((sum, amount) => sum + amount, 0)];
    return [...valuesOf(records), ...count];
  }

  /** Values in the conflict ledger. */
  get lost(): (string | number)[] {
    return valuesOf([...this.#place.region.ledger.values()]);
  }

  #step<T>(action: () => T): T {
    this.#world.now++;
    this.#world.hasAllLogs = false;
    const result = action();
    judgeNow(this.#world);
    return result;
  }
}

/** Returns the values of the records, sorted as strings. */
function valuesOf(records: readonly Stored[]): (string | number)[] {
  return records
    .flatMap((record) => (record.kind === 'item' && record.value !== null ? [record.value] : []))
    .toSorted((a, b) => compareText(String(a), String(b)));
}

export class NodePlayer {
  readonly #step: <T>(action: () => T) => T;
  readonly #at: { readonly world: World; readonly place: Place; readonly node: Node };

  constructor(step: <T>(action: () => T) => T, at: { world: World; place: Place; node: Node }) {
    this.#step = step;
    this.#at = at;
  }

  hasItsClockAhead(): void {
    this.#at.node.ahead = 500;
  }

  /** Partitions the node from its region. The node continues from the state committed so far. */
  isCutOff(): void {
    const { region } = this.#at.place;
    this.#at.node.base = new Region(region.writer, region);
  }

  /** Accepts a quorum-less write, or the retry of a write that another node has accepted. */
  takes(asked: Request | Deed): Deed {
    const { world, place, node } = this.#at;
    const ask = 'asked' in asked ? asked : (): Request => asked;
    return this.#step(() => assertPresent(acceptAt(world, { place, node }, { key: 0, ask }), 'nothing to do'));
  }

  sets(value: string): Deed {
    return this.takes({ type: 'register', action: 'set', value });
  }

  /** Reconnects the node to its region, and submits its pending writes, starting at index `first`. */
  handsIn(first: number = 0): void {
    const { world, place, node } = this.#at;
    this.#step(() => {
      node.base = null;
      for (const write of node.held.slice(first)) handIn(world, place, write);
    });
  }
}
