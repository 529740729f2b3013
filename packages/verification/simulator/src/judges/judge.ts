import {
  checkAppliedOnce,
  checkConsistentWrites,
  checkConvergence,
  checkDeletedByTime,
  checkLinearizable,
  checkOutcomes,
  checkOwnWrites,
  checkQuorumlessWrites,
  checkSessions,
  factsOf,
  type Dump,
  type DumpEntry,
  type Facts,
  type History,
  type VersionRecord,
} from '@skerry/checkers';
import { parseRecordKey } from '@skerry/delivery-records';
import { isSystemKey } from '@skerry/protocol';
import type { Answer, ConflictEntry, ListEntry } from '@skerry/replica';
import type { Machine } from '@skerry/testing/internal';
import { isClientKey, textOf } from '../clients/caller.ts';
import type { Arrival, Entry, Journal } from '../clients/journal.ts';
import { judgeCommitted, judgeDiscarded, judgeLosers, judgeRefused, purgedKeys } from './judge-conflicts.ts';
import { checkMerges, isTyped, type Conflict, type Held } from './judge-merges.ts';
import type { Committed } from '../observer.ts';
import { storedCopies, storedLedger } from '../placement.ts';
import { judgeByModel } from '../returns/judge-by-rule.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { fallenIn, judgeGone, judgeLogs, withoutFallen, withoutVersionsOf } from './judge-forgotten.ts';

export interface Verdict {
  readonly violations: readonly RunViolation[];
  readonly unknown: readonly string[];
}

const stepsMax = 20_000_000;

interface JudgeOptions {
  /** The conflicts that retention has removed from the ledgers. */
  readonly expired?: readonly Conflict[];
  /**
   * True if the run has workloads outside the journal. They check their own keys. They also still need the nodes, so
   * the state is read from storage, and not with a request that takes a node's effects.
   */
  readonly sharesStore?: boolean;
}

/** Checks the clients' history and the nodes' final state against the invariants. */
export function judge(
  system: System,
  journal: Journal,
  { expired = [], sharesStore = false }: JudgeOptions = {},
): Verdict {
  const recorded = new Set(journal.entries.map(({ input }) => input.key));
  // A read of the storage also finds the keys that the nodes write themselves, which a listing omits.
  const isJudged = (key: string): boolean =>
    !isTyped(key) && !isSystemKey(key) && (!sharesStore || recorded.has(key) || isClientKey(key));
  const readsStorage = sharesStore || system.plan.replication !== undefined;
  const violations: RunViolation[] = [];
  const unknown: string[] = [];
  const { worlds } = system;
  const conflicts = [...expired, ...worlds.flatMap((world) => conflictsOf(world, readsStorage))];
  if (conflicts.some(({ reason }) => reason === 'rejected')) system.sometimes.saw('rejected');
  for (const world of worlds) {
    const process = (entry: Entry): string | null => (isOfFirstLife(entry, world) ? entry.process : null);
    const linearizable = checkLinearizable(historyIn(world, journal, system), { stepsMax });
    if (linearizable === 'unknown') unknown.push(worlds.length === 1 ? 'I3' : `I3 in ${world.region}`);
    else violations.push(...linearizable);
    violations.push(
      ...checkDeletedByTime(factsOf(journal.history(process, node))),
      ...judgeCommitted(journal, world),
      ...judgeLogs(world),
      ...judgeGone(world, isJudged),
    );
  }
  const lists = worlds.flatMap((world) =>
    readsStorage
      ? storedCopies(world)
      : [...world.machines.values()].flatMap((machine) => {
          const found = world.members.has(machine.name) ? listOf(machine) : null;
          return found === null ? [] : [{ node: machine.name, found }];
        }),
  );
  // A restored region loses acknowledged writes, and its sessions read backwards. In such runs only the merge model
  // checks registers.
  if (worlds.every(({ firstLife }) => firstLife === null))
    violations.push(...judgeRegisters(system, journal, { lists, conflicts, isJudged }));
  violations.push(
    ...judgeLosers(journal, conflicts, purgedKeys(system)),
    ...checkMerges(journal, { lists, conflicts }),
  );
  if (system.plan.returns !== undefined) violations.push(...judgeByModel(system, conflicts));
  return { violations, unknown };
}

function node({ label }: Entry): string | undefined {
  return dataFolderOf(label);
}

/**
 * Whether the call was sent to this region before any restore from a backup. A read must not have ended after the
 * restore.
 */
function isOfFirstLife({ region, invokedAt, end, input }: Entry, { index, firstLife }: World): boolean {
  const endAt = firstLife?.position ?? Number.POSITIVE_INFINITY;
  return region === index && invokedAt < endAt && (input.op !== 'get' || (end?.at ?? 0) < endAt);
}

/** Checks the register calls of the clients of all regions against the final state of all nodes. */
function judgeRegisters(
  system: System,
  journal: Journal,
  { lists, conflicts, isJudged }: Held & { readonly isJudged: (key: string) => boolean },
): RunViolation[] {
  const violations: RunViolation[] = [];
  const { worlds } = system;
  const fallen = fallenIn(system);
  const regions = new Map(worlds.map(({ region, index }) => [index, region] as const));
  const region = (entry: Entry): string => regions.get(entry.region) ?? '';
  const facts = withoutFallen(factsOf(journal.history(({ process }) => process, node, { region })), fallen);
  // The journal does not record the expiry of a leased key, and an evicted region may have expired it in entries that
  // it no longer keeps. The journal also omits the keys that the recipes of real clients write.
  const recorded = system.plan.users === null ? null : new Set(journal.entries.map(({ input }) => input.key));
  const isLeftOut = (key: string): boolean =>
    !isJudged(key) ||
    (system.evicted.size > 0 && key.startsWith('lease-')) ||
    (recorded !== null && !recorded.has(key));
  const dumps = lists.map(({ node, found }): Dump => ({
    node,
    entries: new Map(
      found.flatMap(({ key, value, version }): [string, DumpEntry][] =>
        isLeftOut(key) ? [] : [[key, { value: textOf(value), version }]],
      ),
    ),
  }));
  const committed = worlds.flatMap(({ observer }) => observer.committed).filter(({ key }) => isJudged(key));
  const sightings = committed.map((change) => ({
    key: change.key,
    value: change.value,
    version: change.version,
    where: `the log at ${change.partition}/${change.index}`,
  }));
  violations.push(
    ...checkConsistentWrites(facts.writes, dumps),
    ...checkQuorumlessWrites(facts.writes, dumps),
    ...checkOutcomes(facts.writes, { sightings, dumps }),
    ...checkConvergence(facts.writes, dumps),
  );
  violations.push(
    ...checkAppliedOnce(
      // After an eviction, skip deletes. A write that is already deleted when it arrives removes the value that it
      // replaced, and that appears as a delete with the write's version.
      committed
        .filter(({ value }) => value !== null || system.evicted.size === 0)
        .map((change): VersionRecord => ({
          ...change,
          value: identityOf(change),
          observer: `the log at ${change.index}`,
        })),
    ),
  );

  const isAlone = ({ copies }: Entry): boolean => copies === 1;
  // Another copy of this retried write was promoted. This node accepted the write with its own timestamp, by which it
  // may lose locally until the promotion.
  const acknowledgedBy = (entry: Entry): string | undefined =>
    entry.retried && entry.accepted !== null && entry.accepted.version !== entry.receipt?.version
      ? undefined
      : node(entry);
  const local = factsOf(
    journal.history((entry) => (isAlone(entry) ? entry.process : null), acknowledgedBy, { region }),
  );
  violations.push(...checkOwnWrites(withFinalVersions(withoutFallen(local, fallen), journal, committed)));
  const sessions = factsOf(
    journal.history(
      (entry) => (isAlone(entry) ? sessionAtNode(entry) : null),
      () => undefined,
      { region },
    ),
  );
  violations.push(...checkSessions(withFinalVersions(withoutFallen(sessions, fallen), journal, committed)));
  if (worlds.length > 1) {
    const isPendingOf = pendingShown(journal, committed);
    const moving = factsOf(
      journal.history(
        (entry) =>
          isAlone(entry) && asksForSeen(entry) ? (isPendingOf(entry) ? aloneOf(entry) : entry.process) : null,
        () => undefined,
        { region },
      ),
    );
    violations.push(...checkSessions(withFinalVersions(withoutFallen(moving, fallen), journal, committed)));
    violations.push(...judgeDiscarded(journal, { worlds, conflicts, dumps }));
  }

  noteRaces(system, journal);
  return [...violations, ...judgeRefused(journal, sightings)];
}

/**
 * A retried consistent call forms its own session, because the responding node may not have seen what the call saw
 * through the other node.
 */
function sessionAtNode(entry: Entry): string {
  return entry.consistent && entry.retried ? aloneOf(entry) : `${entry.process}@${entry.label}`;
}

/** Returns a session name that only this call has. */
function aloneOf({ process, call }: Entry): string {
  return `${process}, call ${call}`;
}

/**
 * Returns a test for local reads that saw another session's pending write. Session tokens do not track such a write, so
 * another node of the region may not show it yet (docs/offline.md).
 */
function pendingShown(journal: Journal, committed: readonly Committed[]): (entry: Entry) => boolean {
  const settledAt = new Map<string, number>();
  for (const { key, value, beforeAt } of committed) {
    const name = `${key}=${value}`;
    settledAt.set(name, Math.min(beforeAt, settledAt.get(name) ?? beforeAt));
  }
  const writers = new Map<string, string>();
  for (const { input, consistent, process } of journal.entries)
    if (!consistent && input.op === 'set') writers.set(`${input.key}=${input.value}`, process);
  return ({ input, consistent, process, end }) => {
    const output = end?.output ?? null;
    if (consistent || end === null || output?.outcome !== 'read') return false;
    const name = `${input.key}=${output.value}`;
    const writer = writers.get(name);
    return writer !== undefined && writer !== process && (settledAt.get(name) ?? Number.POSITIVE_INFINITY) > end.at;
  };
}

/** Builds a region's history: the calls of its clients, and the writes that arrived from other regions. */
export function historyIn(
  world: World,
  journal: Journal,
  system: Pick<System, 'worlds' | 'evicted' | 'plan'>,
): History {
  const history = journal.history(
    (entry) => (isOfFirstLife(entry, world) ? entry.process : null),
    ({ label }) => dataFolderOf(label),
    { arrivals: arrivalsIn(world, journal, { evictions: system.evicted.size > 0 }) },
  );
  return withoutVersionsOf(history, fallenIn(system));
}

/** Returns the writes from other regions that this region committed. A write's timestamp identifies its origin. */
function arrivalsIn(
  { index, observer, firstLife }: World,
  journal: Journal,
  { evictions }: { evictions: boolean },
): Arrival[] {
  const keys = new Set(journal.entries.map(({ input }) => input.key));
  const seen = new Set<string>();
  const last = new Map<string, { readonly version: string; readonly isNull: boolean; readonly highest: string }>();
  const committed = observer.committed.slice(0, firstLife?.committedCount);
  const passing = passingIn(committed, journal, index);
  return committed.flatMap((change): Arrival[] => {
    if (passing.has(change)) return [];
    const { key, version, value, home } = change;
    const before = last.get(key);
    const isNull = value === null;
    // A tombstone that is merged a second time changes nothing.
    if (before?.version === version && before.isNull === isNull) return [];
    const highest = before === undefined || version > before.highest ? version : before.highest;
    last.set(key, { version, isNull, highest });
    const name = `${key} ${version}`;
    const isOwn = home === index && !seen.has(name);
    seen.add(name);
    if (isOwn || !keys.has(key)) return [];
    // After an eviction, a delete's version may be out of order. A value whose tombstone was collected is removed under
    // its own version, and an evicted region's delete may arrive after a later one.
    const isUnordered = evictions && isNull && before !== undefined && version <= before.highest;
    return [isUnordered ? { ...change, version: undefined } : change];
  });
}

/**
 * Returns the changes from other regions that were overwritten within the same log entry, by another such change, and
 * that no client saw. They are left out of the history, because the linearizability search would otherwise try all
 * orders of up to a hundred of them.
 */
function passingIn(committed: readonly Committed[], journal: Journal, region: number): ReadonlySet<Committed> {
  const seen = new Set(
    journal.entries.flatMap(({ input, end }) => {
      const output = end?.output ?? null;
      if (output === null || output.outcome === 'applied') return [];
      return [`${input.key}=${output.outcome === 'read' ? output.value : (output.current ?? null)}`];
    }),
  );
  const passing = new Set<Committed>();
  const last = new Map<string, Committed>();
  for (const change of committed) {
    const before = last.get(change.key);
    last.set(change.key, change);
    if (before === undefined || before.partition !== change.partition || before.index !== change.index) continue;
    if (before.home !== region && change.home !== region && !seen.has(`${before.key}=${before.value}`))
      passing.add(before);
  }
  return passing;
}

/**
 * Replaces the versions of reads with final ones, because a local read reports a pending write with the timestamp that
 * it was accepted with.
 */
function withFinalVersions(facts: Facts, journal: Journal, committed: readonly Committed[]): Facts {
  const finals = new Map<string, { final: string | undefined; accepted: string | null }>();
  for (const { input, receipt, accepted, consistent } of journal.entries) {
    if (consistent || input.op !== 'set') continue;
    if (accepted === null) {
      // A client that lost the response has no receipt, so only the log has the final version.
      const final = committed.find(({ key, value }) => key === input.key && value === input.value)?.version;
      if (final !== undefined) finals.set(`${input.key}=${input.value}`, { final, accepted: null });
      continue;
    }
    finals.set(`${input.key}=${input.value}`, {
      final: (receipt?.state === 'promoted' ? receipt.version : null) ?? undefined,
      accepted: accepted.version,
    });
  }
  const reads = facts.reads.flatMap((read) => {
    const found = finals.get(`${read.key}=${read.value}`);
    if (found === undefined) return [read];
    // Ignore a read whose timestamp was clamped later, or that showed a copy of a retried write which turned out to be
    // a duplicate. By that provisional timestamp, the node was right to treat the write as the latest.
    const isProvisional =
      read.version !== found.final && !(found.final === undefined && read.version === found.accepted);
    return isProvisional ? [] : [{ ...read, version: found.final }];
  });
  return { ...facts, reads };
}

/** Updates the coverage counter for promotions that overlap a consistent write of the same key. */
function noteRaces({ sometimes }: System, journal: Journal): void {
  const consistent = journal.entries.filter(
    (entry) => entry.consistent && entry.input.op !== 'get' && entry.end !== null,
  );
  for (const { consistent: isConsistent, input, accepted, end, region } of journal.entries) {
    if (isConsistent || accepted === null || end === null) continue;
    const races = consistent.some(
      (other) =>
        other.region === region &&
        other.input.key === input.key &&
        other.invokedAt < end.at &&
        (other.end?.at ?? 0) > accepted.at,
    );
    if (races) sometimes.saw('promotion racing a consistent write');
  }
}

/**
 * Returns true if session guarantees apply to the call. They do not apply to lists, transactional reads or refused
 * swaps.
 */
function asksForSeen({ listed, end }: Entry): boolean {
  return !listed && end?.output?.outcome !== 'refused';
}

/**
 * Returns the part of a label that identifies the data directory, for example `n1#1` for `n1#1.3`. An older copy counts
 * as another directory, because it lacks the writes that the node has acknowledged since.
 */
function dataFolderOf(label: Entry['label']): string | undefined {
  return label?.replace(/\.\d+/, '');
}

/** Lists all keys in a node's local view, page by page. */
function listOf(machine: Machine): readonly ListEntry[] | null {
  const { core, now } = machine;
  if (core === null) return null;
  const handle = -1;
  const found: ListEntry[] = [];
  for (let after: string | null = ''; after !== null;) {
    core.request(
      handle,
      {
        operation: { kind: 'list', prefix: '', after, limit: 1_000, consistent: false, keysOnly: false },
        // Without time to wait, a quiet partition responds in this flush too.
        timeoutMs: 0,
      },
      now,
    );
    const answer: Answer | undefined = core.flush(now)?.answers.find((one) => one.handle === handle)?.answer;
    if (answer?.kind !== 'list') return null;
    found.push(...answer.entries);
    after = answer.next;
  }
  return found;
}

export function conflictIn({ region }: World, { key, loser, reason }: ConflictEntry): Conflict {
  return { region, key, loser: textOf(loser?.type === 'register' ? loser.value : null), reason };
}

function conflictsOf(world: World, readsStorage: boolean): Conflict[] {
  const { machines, members } = world;
  const conflictOf = (entry: ConflictEntry): Conflict => conflictIn(world, entry);
  if (readsStorage) return [...(world.firstLife?.ledger ?? []), ...storedLedger(world)].map(conflictOf);
  const machine = [...machines.values()].find(({ isUp, name }) => isUp && members.has(name));
  if (machine === undefined || machine.core === null) return [];
  const found: Conflict[] = (world.firstLife?.ledger ?? []).map(conflictOf);
  for (let before: { before?: string } | null = {}; before !== null;) {
    machine.core.request(
      -2,
      { operation: { kind: 'conflicts', prefix: '', limit: 100_000, ...before }, timeoutMs: null },
      machine.now,
    );
    const answer = machine.core.flush(machine.now)?.answers.find(({ handle }) => handle === -2)?.answer;
    if (answer?.kind !== 'conflicts') return [];
    found.push(...answer.entries.map(conflictOf));
    before = answer.next === null ? null : { before: answer.next };
  }
  return found;
}

/** A value identifies its write, except in the record that a prefix has had an instance: each region may write that once. */
function identityOf({ key, value, home }: Committed): string | null {
  return value !== null && parseRecordKey(key)?.name === 'seen' ? `${value} from region ${home}` : value;
}
