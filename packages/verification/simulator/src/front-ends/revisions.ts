import { utf8Decode } from '@skerry/base';
import type { ChangeEvent, KeyState } from '@skerry/replica';
import type { RunViolation } from '../violation.ts';

/** The events that one watch reported for the revisions after `after`, up to and including `revision`. */
interface Page {
  readonly node: string;
  readonly after: number;
  readonly revision: number;
  readonly events: readonly ChangeEvent[];
}

/**
 * Records and checks the revisions that one region's nodes reported to clients. A region that loses its data gets a new
 * instance.
 */
export class Revisions {
  /** How many ranges {@link judge} has reproduced from an earlier one. */
  replayedCount = 0;
  /** The revisions that clients tried to compact to. As in etcd, their events may lack the previous state. */
  readonly compacted: Set<number> = new Set();
  readonly #region: string;
  readonly #violations: RunViolation[] = [];
  readonly #pages: Page[] = [];
  /** All keys, by revision. */
  readonly #ranges: Map<number, { readonly node: string; readonly entries: readonly KeyState[] }> = new Map();
  readonly #events: Map<number, readonly ChangeEvent[]> = new Map();
  readonly #writes: { readonly revision: number; readonly key: string; readonly value: string }[] = [];

  constructor(region: string) {
    this.#region = region;
  }

  range(node: string, revision: number, entries: readonly KeyState[]): void {
    const known = this.#ranges.get(revision) ?? { node, entries };
    this.#ranges.set(revision, known);
    const [here, there] = [describe(entries), describe(known.entries)];
    if (here !== there)
      this.#report('agreement', `revision ${revision} is ${here} on ${node}, but ${there} on ${known.node}`);
  }

  page(page: Page): void {
    this.#pages.push(page);
    for (const revision of new Set(page.events.map(({ modRevision }) => modRevision)))
      if (!this.#events.has(revision))
        this.#events.set(
          revision,
          page.events.filter(({ modRevision }) => modRevision === revision),
        );
  }

  /** Records the revision that the response to a program reported for its write. */
  wrote(revision: number, key: string, value: string): void {
    this.#writes.push({ revision, key, value });
  }

  judge(): readonly RunViolation[] {
    for (const { node, after, revision, events } of this.#pages) {
      const [here, there] = [describe(events), describe(this.#eventsIn(after, revision))];
      if (here !== there)
        this.#report(
          'agreement',
          `revisions ${after + 1} to ${revision} are ${here} on ${node}, but ${there} elsewhere`,
        );
    }
    for (const { revision, key, value } of this.#writes) {
      const event = this.#events.get(revision)?.find((one) => one.key === key);
      if (this.#isCovered(revision - 1, revision) && textOf(event) !== value)
        this.#report('agreement', `a program wrote ${key}=${value} at ${revision}, but a watch saw ${textOf(event)}`);
    }
    const revisions = [...this.#ranges.keys()].sort((a, b) => a - b);
    for (const [at, revision] of revisions.slice(1).entries()) this.#replay(revisions[at] as number, revision);
    return this.#violations;
  }

  #replay(from: number, to: number): void {
    if (!this.#isCovered(from, to)) return;
    const state = new Map(this.#ranges.get(from)?.entries.map((entry) => [entry.key, entry]));
    for (const { deleted, previous, ...entry } of this.#eventsIn(from, to)) {
      const [before, replaced] = [state.get(entry.key), previous].map((one) => describe(one ? [one] : []));
      if (before !== replaced && (previous !== undefined || !this.compacted.has(entry.modRevision)))
        this.#report('replay', `revision ${entry.modRevision} of ${entry.key} replaces ${replaced}, not ${before}`);
      if (deleted === true) state.delete(entry.key);
      else state.set(entry.key, entry);
    }
    const replayed = describe([...state.values()].sort((a, b) => (a.key < b.key ? -1 : 1)));
    const read = describe(this.#ranges.get(to)?.entries ?? []);
    if (read !== replayed)
      this.#report('replay', `revision ${to} reads as ${read}, but replays from ${from} as ${replayed}`);
    this.replayedCount++;
  }

  #eventsIn(after: number, revision: number): ChangeEvent[] {
    const found = [...this.#events].filter(([one]) => one > after && one <= revision);
    return found.sort(([a], [b]) => a - b).flatMap(([, events]) => events);
  }

  /** True if watches have reported on all of these revisions. */
  #isCovered(after: number, revision: number): boolean {
    for (let reached = after; reached < revision;) {
      const next = this.#pages.findLast((page) => page.after <= reached && page.revision > reached);
      if (next === undefined) return false;
      reached = next.revision;
    }
    return true;
  }

  #report(what: 'agreement' | 'replay', message: string): void {
    this.#violations.push({ invariant: `revision ${what}`, message: `${this.#region}: ${message}` });
  }
}

function textOf(entry: KeyState | undefined): string | null {
  return entry?.value == null ? null : utf8Decode(entry.value);
}

function describe(entries: readonly ChangeEvent[]): string {
  const one = (entry: ChangeEvent): string => {
    const { key, createRevision, modRevision, changeCount, lease = '', flags = '0', lockIndex = 0, deleted } = entry;
    if (deleted === true) return `${key} deleted at ${modRevision}`;
    return `${key}=${textOf(entry)} ${[createRevision, modRevision, changeCount, flags, lockIndex, lease].join('/')}`;
  };
  return `[${entries.map(one).join(', ')}]`;
}
