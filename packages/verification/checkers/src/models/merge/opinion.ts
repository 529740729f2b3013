import { join } from './join.ts';
import { nameOf, type Name, type Writer } from './names.ts';
import type { Call, Item } from './records.ts';
import { Region } from './region.ts';

/** A write to one key that a real region committed, translated into the terms of the merge model. */
export interface RuledWrite {
  readonly name: string;
  /** The write's timestamp, as a sortable string. */
  readonly version: string;
  /**
   * The record that the write leaves. Elements coexist; among registers and their tombstones, the latest timestamp
   * wins.
   */
  readonly leaves: 'element' | 'register' | 'tombstone' | null;
  /** The dots of the writes that this write observed and removed. */
  readonly takes: readonly string[];
  /** False if the write may have been lost with its region's disks before another region received it. */
  readonly isSure: boolean;
  readonly isInLedger: boolean;
}

/** Selects the writes whose records are applied (`leaves`), and the writes whose removals are applied (`takes`). */
interface Reading {
  readonly leaves: (write: RuledWrite) => boolean;
  readonly takes: (write: RuledWrite) => boolean;
  /**
   * If true, every delete is remembered and every register competes with all others. If false, timestamps are ignored.
   */
  readonly choose: boolean;
}

const writer = 1 as Writer;
const every = (): boolean => true;
const sure = ({ isSure }: RuledWrite): boolean => isSure;

/**
 * Returns the violations in `alive`, the dots that the real regions hold at a key after they have converged. Dots that
 * belong to no write are ignored. The rule allows several outcomes only where they depend on when tombstones were
 * collected, or on writes that may have been lost (`isSure` is false).
 */
export function judgeByRule(writes: readonly RuledWrite[], alive: readonly string[]): string[] {
  const may = joined(writes, { leaves: every, takes: sure, choose: false });
  const must = joined(writes, { leaves: sure, takes: every, choose: false });
  const byStamp: Reading = { leaves: every, takes: () => false, choose: true };
  const chosen = joined(writes, byStamp);
  // A restored region promotes a pending write from its backup again, under the same dot and possibly with a lower
  // timestamp.
  const isLatest = (write: RuledWrite): boolean => {
    if (!chosen.has(write.name)) return false;
    const withoutCopies = writes.filter((other) => other === write || other.name !== write.name);
    return joined(withoutCopies, byStamp).has(write.name);
  };
  const problems = new Set<string>();
  for (const write of writes) {
    const { name, leaves, isInLedger } = write;
    if (leaves !== 'element' && leaves !== 'register') continue;
    if (alive.includes(name)) {
      if (!may.has(name)) problems.add(`${name} is present, although an operation that had observed it removed it`);
    } else if (must.has(name) && write.isSure) {
      if (leaves === 'element') problems.add(`${name} is missing, although no operation removed it`);
      else if (isLatest(write)) problems.add(`${name} is missing, although it has the latest timestamp`);
      else if (!isInLedger) problems.add(`${name} lost to a later timestamp, but is in no conflict ledger`);
    }
  }
  return [...problems];
}

/** Merges all the writes into one model region, and returns the dots of the records that survive. */
function joined(writes: readonly RuledWrite[], reading: Reading): Set<string> {
  const names = new Map<string, Name>();
  const named = (text: string): Name => {
    if (!names.has(text)) names.set(text, nameOf(writer, names.size + 1));
    return names.get(text) as Name;
  };
  const versions = writes.map(({ version }) => version).sort();
  const region = new Region(writer, 1);
  for (const write of writes) {
    const stamp = versions.indexOf(write.version) + 1;
    const gone = reading.takes(write) ? write.takes.map(named) : [];
    const living = new Map<Name, Item>();
    const leaves = reading.leaves(write) ? write.leaves : null;
    if (leaves === 'element' || leaves === 'register') {
      const type = leaves === 'register' && reading.choose ? 'register' : 'siblings';
      living.set(named(write.name), { kind: 'item', type, value: write.name, begun: [], stamp, deed: 0 as Call });
    }
    const deleted = leaves === 'tombstone' && reading.choose ? stamp : 0;
    join(region, 0, { living, saw: (name) => gone.includes(name), deleted });
    for (const name of [...gone, ...living.keys()]) region.seen.add(name);
  }
  return new Set([...names].flatMap(([text, name]) => (region.key(0).living.has(name) ? [text] : [])));
}
