import { assertPresent } from '@skerry/base';
import { intervalBytesMax } from '@skerry/api';
import type { Machine } from '../machine.ts';
import { QuietSpans } from '../watch/quiet-spans.ts';
import { chunkNamePrefix } from './change-log.ts';
import { decodeChunk, type LoggedChange, type RegisterVersion } from './chunk.ts';
import { HistoryReader, TrimmedMeanwhile, type Steps } from './reader.ts';
import { stateBytes } from './selection.ts';

/** A change and the version that it wrote, which is null if it deleted the key. */
export interface RevisionEvent {
  readonly change: LoggedChange;
  readonly version: RegisterVersion | null;
}

export interface ReplayRequest {
  /** The page begins after this revision, which must not be older than the oldest one kept. */
  readonly after: number;
  readonly isWatched: (key: string) => boolean;
  /** The revision ranges in which other replays with the same `isWatched` found no change. This replay adds to them. */
  readonly quiet: QuietSpans;
  /** If false, the events have no `previous`, which then does not count toward their size. */
  readonly withPrevious: boolean;
  /** The page ends with the revision that reaches one of these limits. */
  readonly room: { readonly events: number; readonly bytes: number };
}

export interface ReplayPage {
  readonly events: readonly RevisionEvent[];
  /** The page has every watched change up to this revision. */
  readonly revision: number;
}

/** A page scans at most this many changes of the log, so that a watch of few keys also advances. */
const scannedMax = 50_000;
/** Following a key's chain back decodes a chunk per write, so reading this many changes ahead for the key is usually cheaper. */
const lookAheadPerKey = 512;
const changesPerStep = 256;

export function eventSize({ change: { key, previous }, version }: RevisionEvent): number {
  return stateBytes({ key, value: version?.value ?? null }) + (previous?.value?.length ?? 0);
}

/**
 * The next whole revisions of the log, or null if the first one is larger than `intervalBytesMax`. A change holds only the value that it
 * replaced, so the value that it wrote comes from the key's next change or from its record.
 */
export function* replayPage(machine: Machine, request: ReplayRequest): Steps<ReplayPage | null> {
  const { room } = request;
  const reader = new HistoryReader(machine);
  const page = new PendingPage(machine, request);
  const revision = yield* page.collectChanges();
  let quietAfter = request.after;
  for (const { change } of page.events) {
    request.quiet.add(quietAfter, change.revision - 1);
    quietAfter = change.revision;
  }
  request.quiet.add(quietAfter, revision);
  yield* page.resolveFromLog(yield* page.resolveFromCurrent(reader));
  const events: RevisionEvent[] = [];
  /** The version that the last event of each key wrote. */
  const versions: Map<string, RegisterVersion | null> = new Map();
  let bytes = 0;
  for (const { change, version, lacksValue } of page.events) {
    const isNewRevision = change.revision !== (events.at(-1)?.change.revision ?? change.revision);
    if (isNewRevision && bytes >= room.bytes) return { events, revision: change.revision - 1 };
    const kept = change.keepsValue === true ? versions.get(change.key)?.value : null;
    const known = lacksValue !== true ? version : version && kept ? { ...version, value: kept } : undefined;
    const written = known === undefined ? yield* reader.versionAt(change.key, change.revision) : known;
    versions.set(change.key, written);
    const event = { change: reader.completed(change, written), version: written };
    events.push(event);
    bytes += eventSize(event);
    if (bytes > intervalBytesMax) return pageBefore(events, change.revision);
    if (known === undefined) yield;
  }
  return { events, revision };
}

/** Every change after `revision`, page by page as a watch gets them. The state must not change meanwhile. */
export function* replayAll(machine: Machine, revision: number): Generator<RevisionEvent, void, undefined> {
  for (let after = revision; after < machine.header.history.revision;) {
    const steps = replayPage(machine, {
      after,
      isWatched: machine.owns,
      quiet: new QuietSpans(),
      withPrevious: true,
      room: { events: 50, bytes: 64 * 1_024 },
    });
    let step = steps.next();
    while (step.done !== true) step = steps.next();
    const page = assertPresent(step.value, 'a revision fits a page');
    yield* page.events;
    after = page.revision;
  }
}

function pageBefore(all: readonly RevisionEvent[], revision: number): ReplayPage | null {
  const events = all.filter(({ change }) => change.revision < revision);
  return events.length === 0 ? null : { events, revision: revision - 1 };
}

interface PendingEvent {
  readonly change: LoggedChange;
  /** Undefined until the version has been found. */
  version: RegisterVersion | null | undefined;
  /** The version comes from a change that was stored without its value. */
  lacksValue?: boolean | undefined;
}

class PendingPage {
  readonly events: PendingEvent[] = [];
  readonly #machine: Machine;
  readonly #request: ReplayRequest;
  readonly #changes: Generator<LoggedChange, void, undefined>;
  /** The last event of each key, while its version is unknown. */
  readonly #unresolved: Map<string, PendingEvent> = new Map();

  constructor(machine: Machine, request: ReplayRequest) {
    this.#machine = machine;
    this.#request = request;
    this.#changes = changesAfter(machine, request.after, request.quiet);
  }

  /** Collects the page's changes, and returns the last revision that it covers. */
  *collectChanges(): Steps<number> {
    const { isWatched, withPrevious, room, after } = this.#request;
    const { meta, purges } = this.#machine.values.history;
    let [bytes, last] = [0, after];
    for (let scanned = 1; ; scanned++) {
      const { value: logged } = this.#changes.next();
      if (logged === undefined) return Math.max(after, meta.revision);
      const { key, revision } = logged;
      this.#resolve(logged);
      const isFull = this.events.length >= room.events || bytes >= room.bytes || scanned > scannedMax;
      if (isFull && revision > last) return revision - 1;
      last = revision;
      if (isWatched(key)) {
        const change = {
          ...logged,
          previous: withPrevious ? withCopiedValue(purges.redact(key, logged.previous)) : null,
        };
        const event: PendingEvent = { change, version: change.deletedAs === null ? undefined : null };
        this.events.push(event);
        if (event.version === undefined) this.#unresolved.set(key, event);
        bytes += eventSize({ change, version: null });
        // The page cannot include this revision, so its other changes do not matter.
        if (bytes > intervalBytesMax) return revision - 1;
      }
      if (scanned % changesPerStep === 0 || (logged.previous?.value?.length ?? 0) > room.bytes / 16) yield;
    }
  }

  /**
   * Resolves the events whose keys have not changed since, until their values fill the page. Returns the number of
   * changed keys that it met.
   */
  *resolveFromCurrent(reader: HistoryReader): Steps<number> {
    let [bytes, count, changed] = [0, 0, 0];
    for (const [key, event] of this.#unresolved) {
      if (bytes >= this.#request.room.bytes) break;
      const current = reader.current(key);
      bytes += current?.value?.length ?? 0;
      if (current?.modRevision === event.change.revision) {
        event.version = current;
        this.#unresolved.delete(key);
      } else changed++;
      if (++count % changesPerStep === 0) yield;
    }
    return changed;
  }

  /**
   * Reads ahead in the log while that is likely to find the next changes of `keyCount` keys sooner than following their
   * chains would.
   */
  *resolveFromLog(keyCount: number): Steps<void> {
    let [remaining, bytes] = [keyCount, 0];
    for (let scanned = 1; scanned <= remaining * lookAheadPerKey && bytes < 4 * this.#request.room.bytes; scanned++) {
      const { value: logged } = this.#changes.next();
      if (logged === undefined) return;
      const size = logged.previous?.value?.length ?? 0;
      if (this.#resolve(logged)) [remaining, bytes] = [remaining - 1, bytes + size];
      if (scanned % changesPerStep === 0 || size > this.#request.room.bytes / 16) yield;
    }
  }

  #resolve({ key, previous, keepsValue }: LoggedChange): boolean {
    const event = this.#unresolved.get(key);
    if (event === undefined) return false;
    event.version = withCopiedValue(this.#machine.values.history.purges.redact(key, previous));
    event.lacksValue = keepsValue;
    return this.#unresolved.delete(key);
  }
}

/** Copies the value, because a view would keep its whole chunk in memory. */
function withCopiedValue(version: RegisterVersion | null): RegisterVersion | null {
  return version?.value == null ? version : { ...version, value: version.value.slice() };
}

/**
 * Yields the changes after `revision`, and may skip those in `quiet`. The state machine may continue between any two
 * changes, because every Raft entry stores complete revisions.
 */
export function* changesAfter(
  { values }: Machine,
  revision: number,
  quiet?: QuietSpans,
): Generator<LoggedChange, void, undefined> {
  const { log, meta } = values.history;
  const nameBefore = (position: number): string =>
    log.chunkBefore(chunkNamePrefix(position + 1))?.name.slice(0, 12) ?? chunkNamePrefix(meta.firstStored);
  let after = quiet?.quietUntil(revision) ?? revision;
  let name = nameBefore(after);
  for (;;) {
    if (revision < meta.oldestRevision) throw new TrimmedMeanwhile();
    const [next] = log.chunksAfter(name);
    if (next === undefined) return;
    name = next.name;
    const { changes, lastRevision } = decodeChunk(next.bytes);
    for (const change of changes) if (change.revision > after) yield change;
    // The next chunk can continue the last revision, so that revision must be quiet too.
    const quietUntil = quiet?.quietUntil(lastRevision - 1) ?? 0;
    if (quietUntil <= Math.max(after, lastRevision)) continue;
    after = quietUntil;
    name = nameBefore(after);
  }
}

/** The changes that the last Raft entry made to the watched keys. Call it before the next entry is applied. */
export function latestEvents(machine: Machine, isWatched: (key: string) => boolean): RevisionEvent[] {
  const { history } = machine.values;
  const changes = history.appended.filter(({ key }) => isWatched(key));
  const following: Map<string, RegisterVersion | null> = new Map();
  const events = changes.reverse().map((change): RevisionEvent => {
    const { key, previous } = change;
    const known = following.get(key);
    following.set(key, previous);
    return { change, version: known === undefined ? history.versionOf(key, machine.values.read(key)) : known };
  });
  return events.reverse();
}
