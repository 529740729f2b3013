import { utf8Decode } from '@skerry/base';
import { revisionErrorOf, statesIn, type KeyState } from '@skerry/replica';
import { asWritten } from '../shared-fate/wrong-bytes.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { query, type State } from './judge-history.ts';

/** The registers that a partition had while `revision` was its latest one, which no trimming can have changed. */
interface Past {
  readonly partition: number;
  readonly modulus: number;
  readonly generation: number;
  readonly revision: number;
  readonly entries: readonly KeyState[];
}

const everyMs = 250;
const keysPerCheck = 6;

/**
 * Notes the state of each partition from time to time, and later reads it from the history: as a whole, by key, by prefix, and as the front
 * ends do. Each read must be right or refused. It sends no requests, so it does not change the run.
 */
export class OldReads {
  readonly #system: System;
  readonly #pasts: Map<World, Past[]> = new Map();
  readonly #violations: RunViolation[] = [];
  #turn = 0;

  constructor(system: System) {
    this.#system = system;
  }

  start(): void {
    const { plan, queue } = this.#system;
    for (let atMs = everyMs; atMs < plan.safetyMs; atMs += everyMs) queue.after(atMs, () => this.#visit(3));
  }

  judge(): readonly RunViolation[] {
    this.#visit(20);
    return this.#violations.slice(0, 20);
  }

  /** Checks `count` earlier states on each replica, and notes its current one. */
  #visit(count: number): void {
    // A restored or rebuilt region uses its revisions again.
    for (const world of this.#system.worlds.filter(({ firstLife }) => firstLife === null)) {
      const pasts = this.#pasts.get(world) ?? [];
      this.#pasts.set(world, pasts);
      for (const name of world.members)
        for (const { state, hasState, slice } of world.machines.get(name)?.core?.replicasForTests ?? []) {
          const { isEnabled, generation, revision, restoredRevision } = state.header.history;
          if (!hasState || !isEnabled || restoredRevision > 0) continue;
          const { partition } = state;
          const modulus = state.header.split.modulus || slice.modulus;
          const own = pasts.filter(
            (one) =>
              one.generation === generation &&
              one.revision <= revision &&
              one.modulus <= modulus &&
              partition % one.modulus === one.partition,
          );
          for (let left = Math.min(count, own.length); left > 0; left--)
            this.#check(state, own[(this.#turn += 7) % own.length] as Past, { name, modulus });
          if (own.some((one) => one.revision === revision) || this.#system.queue.nowMs > this.#system.plan.safetyMs)
            continue;
          pasts.push({ partition, modulus, generation, revision, entries: read(state, '', true, revision) ?? [] });
        }
    }
  }

  #check(state: State, past: Past, { name, modulus }: { readonly name: string; readonly modulus: number }): void {
    const { sometimes } = this.#system;
    const { revision } = past;
    const meta = state.header.history;
    const owned = past.entries.filter(({ key }) => state.owns(key));
    const compare = (what: string, found: readonly KeyState[] | null, wanted: readonly KeyState[]): void => {
      if (found === null) return sometimes.saw('old read refused');
      // A purge may have erased a value since.
      const purged = new Set(found.flatMap(({ key, value }) => (value === null ? key : [])));
      const [got, expected] = [found, wanted].map((entries) => describe(entries, purged));
      const message = `${name}, partition ${state.partition}: ${what} at revision ${revision} reads as ${got}, but was ${expected}`;
      if (got !== expected) this.#violations.push({ invariant: 'old read', message });
      if (revision >= meta.oldestRevision) return;
      sometimes.saw(
        modulus > past.modulus ? 'old read outlasts other keys after a split' : 'old read outlasts other keys',
      );
    };
    const known = new Set([...owned, ...(read(state, '', true, meta.revision) ?? [])].map(({ key }) => key));
    const keys = [...known].filter((_, at) => (at + this.#turn) % Math.ceil(known.size / keysPerCheck) === 0);
    for (const key of keys)
      compare(
        key,
        read(state, key, false, revision),
        owned.filter((one) => one.key === key),
      );
    for (const prefix of new Set(['', ...keys.map((key) => key.replace(/.$/su, ''))]))
      compare(
        `${prefix}*`,
        read(state, prefix, true, revision),
        owned.filter(({ key }) => key.startsWith(prefix)),
      );
    if (modulus > 1 || revisionErrorOf(meta, revision) !== null) return;
    compare(
      'the range of a front end',
      [...statesIn(state, { key: '', end: '' }, revision)].filter((one) => one !== undefined),
      owned,
    );
  }
}

/** Returns null if the history no longer reaches that revision. */
function read(state: State, key: string, prefix: boolean, revision: number): KeyState[] | null {
  const entries: KeyState[] = [];
  for (let after: string | null = ''; after !== null;) {
    const page = query(state, {
      kind: 'range',
      key,
      prefix,
      after,
      limit: 1_000,
      consistent: false,
      changedOnly: false,
      revision,
    });
    if (page.kind === 'error' && page.code === 'HISTORY_TRIMMED') return null;
    if (page.kind !== 'range') throw new Error(`cannot read revision ${revision}: ${JSON.stringify(page)}`);
    entries.push(...page.entries);
    after = page.next;
  }
  return entries;
}

function describe(entries: readonly KeyState[], purged: ReadonlySet<string>): string {
  const textOf = ({ key, value }: KeyState): string | null =>
    value === null || purged.has(key) ? null : asWritten(utf8Decode(value));
  return `[${entries.map((one) => `${one.key}=${textOf(one)}@${one.modRevision}`).join(' ')}]`;
}
