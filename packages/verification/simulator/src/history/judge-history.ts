import { hashText, utf8Decode } from '@skerry/base';
import { stampToText } from '@skerry/crdt';
import { answerQuery, replayAll, type Answer, type HistoryEntry, type NodeCore } from '@skerry/replica';
import { isClientKey } from '../clients/caller.ts';
import type { Committed } from '../observer.ts';
import type { System } from '../system.ts';
import { asWritten } from '../shared-fate/wrong-bytes.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';

export type State = NodeCore['replicasForTests'][number]['state'];
type Report = (invariant: string, message: string) => void;

const limit = 1_000_000;

/**
 * Checks every replica's history at the end of a run. The observer has already compared its records with those of the other replicas
 * at each applied index.
 */
export function judgeHistories(system: System): RunViolation[] {
  const violations: RunViolation[] = [];
  for (const world of system.plan.history === undefined ? [] : system.worlds) {
    world.observeUnsaved();
    const revisions = new Map<string, string>();
    for (const name of world.members)
      for (const { state, hasState: isHere, slice } of world.machines.get(name)?.core?.replicasForTests ?? []) {
        const meta = state.header.history;
        if (!isHere || !meta.isEnabled) continue;
        const report: Report = (invariant, message) =>
          violations.push({ invariant, message: `${name}, partition ${state.partition}: ${message}` });
        if (meta.oldestRevision > meta.baseRevision) system.sometimes.saw('history trimmed');
        if (meta.bytes > meta.bytesMax) report('history size', `${meta.bytes} bytes exceed ${meta.bytesMax}`);
        checkAgreement(state, revisions, report);
        checkReplay(state, report);
        // The observer's log of a restored region includes the changes that the backup lacks.
        if (world.firstLife === null) checkKeys({ system, world, state, modulus: slice.modulus }, report);
      }
  }
  return violations.slice(0, 20);
}

export function query(state: State, operation: Parameters<typeof answerQuery>[1]): Answer {
  const steps = answerQuery(state, operation, { partitionCount: 1 });
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
}

function changesOf(state: State, key: string, prefix: boolean): readonly HistoryEntry[] {
  const entries: HistoryEntry[] = [];
  // Large values fill a page before the limit does.
  for (let page: { before?: string } | null = {}; page !== null;) {
    const answer = query(state, { kind: 'history', key, prefix, limit, consistent: false, ...page });
    if (answer.kind !== 'history') throw new Error(`cannot read the history: ${answer.kind}`);
    entries.push(...answer.entries);
    page = answer.next === null ? null : { before: answer.next };
  }
  return entries;
}

function checkAgreement(state: State, known: Map<string, string>, report: Report): void {
  for (const { partition, revision, key, version, region, author, timeMs } of changesOf(state, '', true)) {
    const name = `${partition} ${revision} ${key}`;
    const change = `${version} from ${region} by ${author} at ${timeMs}`;
    const other = known.get(name) ?? change;
    if (other !== change)
      report('history agreement', `revision ${revision} of ${key} is ${change}, but elsewhere ${other}`);
    known.set(name, change);
  }
}

/** Applying the changes to the oldest range must give each later range. */
function checkReplay(state: State, report: Report): void {
  const { oldestRevision, revision: latest } = state.header.history;
  const rangeAt = (revision: number, after: string = ''): Map<string, string | null> => {
    const answer = query(state, {
      kind: 'range',
      key: '',
      prefix: true,
      after,
      limit,
      consistent: false,
      changedOnly: false,
      revision,
    });
    if (answer.kind !== 'range') throw new Error(`cannot read revision ${revision}: ${JSON.stringify(answer)}`);
    const rest = answer.next === null ? [] : rangeAt(revision, answer.next);
    return new Map([...answer.entries.map(({ key, version }) => [key, version] as const), ...rest]);
  };
  const replayed = rangeAt(oldestRevision);
  const compare = (revision: number): void => {
    const [read, wanted] = [rangeAt(revision), replayed].map((range) => [...range].map(String).sort().join(' '));
    if (read !== wanted) report('history replay', `revision ${revision} reads as ${read}, but replays as ${wanted}`);
  };
  let last = oldestRevision;
  // Reading a range walks the changes of every key, so reading all of them would take quadratic time.
  let untilCheck = 0;
  for (const { change, version } of replayAll(state, oldestRevision)) {
    const { key, revision, previous } = change;
    if (revision > last && untilCheck-- === 0) {
      compare(last);
      untilCheck = 20;
    }
    last = revision;
    const [before, replaced] = [replayed.get(key), previous === null ? undefined : stampToText(previous.stamp)];
    if (before !== replaced)
      report('history replay', `revision ${revision} replaces ${replaced} of ${key}, not ${before}`);
    if (version === null) replayed.delete(key);
    else replayed.set(key, stampToText(version.stamp));
  }
  compare(latest);
}

interface Place {
  readonly system: System;
  readonly world: World;
  readonly state: State;
  readonly modulus: number;
}

/**
 * Checks each key's history against the committed changes in the watch feed. It must be a suffix of them, and complete
 * unless history was trimmed.
 */
function checkKeys(place: Place, report: Report): void {
  const { world, state, modulus } = place;
  const byKey = new Map<string, Committed[]>();
  for (const change of world.observer.committed.toSorted((a, b) => a.index - b.index))
    if (hashText(change.key) % modulus === state.partition && !change.key.includes('\0')) {
      const changes = byKey.get(change.key) ?? [];
      const last = changes.at(-1);
      const isRegister = (one: Committed | undefined): boolean => one !== undefined && !one.typed && !one.isDeleted;
      if (isRegister(change) || isRegister(last)) changes.push(change);
      byKey.set(change.key, changes);
    }
  for (const [key, committed] of byKey) {
    const entries = changesOf(state, key, false).toReversed();
    const expected =
      state.header.history.oldestMs === 0 ? committed : committed.slice(committed.length - entries.length);
    const listed = entries
      .map(({ version, value }) => `${value === null ? null : asWritten(utf8Decode(value))}@${version}`)
      .join(' ');
    const wanted = expected
      .map(({ version, value }, at) => `${entries[at]?.purged === true ? null : asWritten(value)}@${version}`)
      .join(' ');
    if (listed !== wanted) report('history of a key', `${key} lists ${listed}, but the region committed ${wanted}`);
    for (const entry of entries) checkSource(place, entry, report);
    for (const entry of entries.slice(0, -1)) checkPurge(place, entry, report);
  }
}

function checkSource({ system, world }: Place, entry: HistoryEntry, report: Report): void {
  const { key, value, region, author, revision } = entry;
  // Only the requests of simulated clients are signed, and `--users` shares some of their keys.
  if (entry.baseline || entry.purged || system.plan.users !== null || !isClientKey(key)) return;
  const mayLackAuthor = author === null && world.writers?.hasExchanged === true;
  // A register can be deleted without an author, when its lease expires or a value of another type replaces it.
  if (author === null && entry.deleted) return;
  if (mayLackAuthor && region === null) return;
  // Anti-entropy transfers the author with the value, but the writer's region is known only if the exchange completes.
  const isUnplaced = region === null && world.writers?.hasExchanged === true;
  const origins = system.worlds.filter((one) => isUnplaced || one.region === region);
  const authors = new Set(origins.flatMap(({ writers }) => [...(writers?.authorsOf(key, value) ?? [])]));
  if (region !== world.region && author !== null) system.sometimes.saw('author replicated');
  if (!authors.has(author) && !(mayLackAuthor && authors.size > 0))
    report(
      'history source',
      `revision ${revision} of ${key} names ${author} in ${region}, whose writers were ${[...authors].join()}`,
    );
}

function checkPurge(
  { system, world, state }: Place,
  { key, version, purged, deleted }: HistoryEntry,
  report: Report,
): void {
  const purges = system.worlds.flatMap(({ writers }) => writers?.purges.get(key) ?? []);
  if (purged && purges.length === 0) report('history purge', `${key} was never purged, but lacks ${version}`);
  const hasAllPurges = world.writers?.hasExchanged === false && state.header.history.oldestMs === 0;
  if (hasAllPurges && !purged && !deleted && purges.some((below) => version < below))
    report('history purge', `${key} was purged, but still has ${version}`);
}
