import type { Txn } from '@skerry/client';
import {
  decodeIndexes,
  parseRecordKey,
  type InstanceReport,
  type RolloutSelection,
  type RolloutStart,
} from '@skerry/delivery-records';
import type { Fleet } from '../fleet/fleet.ts';
import { nameOf } from '../fleet/layers.ts';
import type { Changes, Values } from '../fleet/values.ts';
import type { System } from '../system.ts';
import { tagOf } from './candidates.ts';
import type { Command } from './command.ts';
import { Evidence } from './evidence.ts';
import type { Life } from './life.ts';
import { prefix, selectedLives, type Rollout } from './rollout.ts';

/**
 * Checks I22, I23 and I25 against the controllers' calls and the values that the instances ran, in true time. It does
 * not rely on the controllers' own decisions.
 */
export class RolloutChecker {
  readonly rollouts: Map<string, Rollout> = new Map();
  readonly registrations: Map<string, Life> = new Map();
  /** The stored values from which each candidate was planned, by its tag. */
  readonly planned: Map<string, Values> = new Map();
  /** True once a hotfix, a plain apply or an undo has been sent. */
  hasMeddled = false;
  readonly #fleet: Fleet;
  readonly #system: System;
  /** Every value that was sent or proposed for a key, as `KEY=VALUE`. */
  readonly #written = new Set<string>();

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
    this.#system = fleet.system;
  }

  violate(invariant: string, message: string): void {
    this.#fleet.violate(invariant, message);
  }

  /** Records values that may be written. Call it before they are sent. */
  mayWrite(changes: Changes): void {
    for (const [key, value] of changes) this.#written.add(`${key}=${value}`);
  }

  /** Notes a controller's transaction. Returns the function to call if it is refused. */
  sent({ then = [] }: Txn, command: Command): () => void {
    const undos: (() => void)[] = [];
    for (const action of then) {
      if (!('set' in action) || typeof action.value !== 'string') continue;
      const { value } = action;
      const [kind, second = '', third = ''] = parseRecordKey(action.set)?.name.split('/') ?? [];
      if (kind === 'selection') this.rollouts.get((JSON.parse(value) as RolloutSelection).id)?.selected.add(second);
      else if (kind === 'controller' && second === 'stage') this.#staged(this.#named(third), value, command);
      else if (kind === 'events' && third === 'start') this.#started(value);
      else if (kind === 'events' && third === 'abort') undos.push(this.#ended(this.#named(second), 'aborts'));
      else if (kind === 'events' && third === 'promotion') {
        if (!command.isForced) this.#requireTested(this.#named(second), value, command);
        undos.push(this.#ended(this.#named(second), 'promotions'));
      }
    }
    return () => {
      for (const undo of undos) undo();
    };
  }

  #named(id: string): Rollout {
    return this.rollouts.get(id) as Rollout;
  }

  #started(value: string): void {
    const start = JSON.parse(value) as RolloutStart & Rollout['settings'] & { readonly message: string };
    const { id, message: tag, bakeMs } = start;
    const changes = new Map(start.changes.map((change) => [change.key.slice(prefix.length), change.value]));
    this.mayWrite(changes);
    this.rollouts.set(id, {
      id,
      tag,
      bakeMs,
      changes,
      settings: start,
      replaced: this.planned.get(tag) ?? new Map(),
      stages: new Map(),
      selected: new Set(),
      healthy: new Set(),
      unaffected: new Set(),
      failed: new Set(),
      startMs: this.#system.queue.nowMs,
      endMs: Infinity,
      promotions: 0,
      aborts: 0,
    });
  }

  #staged(rollout: Rollout, value: string, command: Command): void {
    const { number, processes } = JSON.parse(value) as { readonly number: number; readonly processes: string[] };
    if (number > 1) this.#requireEvidence(rollout, number - 1, command);
    rollout.stages.set(number, [...(rollout.stages.get(number) ?? []), processes]);
    command.freshMs = this.#system.queue.nowMs;
  }

  #ended(rollout: Rollout, counter: 'promotions' | 'aborts'): () => void {
    rollout[counter]++;
    rollout.endMs = this.#system.queue.nowMs;
    return () => rollout[counter]--;
  }

  #requireEvidence(rollout: Rollout, stage: number, command: Command): Evidence {
    const evidence = new Evidence(rollout, { system: this.#system, registrations: this.registrations, command, stage });
    const problem = evidence.findProblem();
    if (problem !== null) this.violate(problem.invariant, problem.message);
    return evidence;
  }

  #requireTested(rollout: Rollout, record: string, command: Command): void {
    const { tag, settings } = rollout;
    const { untested = [] } = JSON.parse(record) as { readonly untested?: readonly string[] };
    command.gaps = this.#requireEvidence(rollout, settings.stages.length, command).findGaps();
    for (const key of command.gaps.keys) {
      if (settings.untested === 'refuse')
        this.violate('I25', `${tag} is promoted despite "refuse", and ${key} is untested`);
      else if (!untested.includes(key))
        this.violate('I25', `the promotion of ${tag} does not name the untested ${key}`);
    }
  }

  /** Returns the unpromoted rollouts that contributed at least one of `values`. */
  candidatesIn(values: Values): Rollout[] {
    const tags = new Set([...values.values()].map(tagOf));
    return [...this.rollouts.values()].filter(({ tag, promotions }) => promotions === 0 && tags.has(tag));
  }

  /** Checks values that must be stored ones: those of a plain reader, or of an instance's cache. */
  requireStored(reader: string, values: Values): void {
    for (const { tag } of this.candidatesIn(values)) this.violate('I22', `${reader} has ${tag} before its promotion`);
  }

  /** Checks the values to which an instance switches. */
  requireContained(life: Life, values: Values): void {
    for (const { tag, selected, changes } of this.candidatesIn(values)) {
      if (!selected.has(life.report?.process ?? ''))
        this.violate('I22', `${life.name} runs ${tag}, but no stage has selected it`);
      const missing = [...changes.keys()].find((key) => {
        const name = nameOf(life.directories, key);
        const stack = life.directories.map((directory) => directory + name);
        return name !== undefined && !this.#mayResultIn(stack, changes, values.get(name));
      });
      if (missing !== undefined) this.violate('I22', `${life.name} runs ${tag} without its change of ${missing}`);
    }
  }

  /**
   * Returns true if a name can have `value` under the candidate. `stack` lists the name's key in each layer, lowest
   * first.
   */
  #mayResultIn(stack: readonly string[], changes: Changes, value: string | undefined): boolean {
    for (const key of stack.toReversed()) {
      const changed = changes.get(key);
      if (typeof changed === 'string') return value === changed;
      if (changed === undefined && this.#written.has(`${key}=${value}`)) return true;
    }
    return value === undefined;
  }

  /** Checks a report that an instance sends. */
  reported(life: Life, report: InstanceReport): void {
    const { process, state, runs } = report;
    life.report = report;
    this.registrations.set(process, life);
    const rollout = this.rollouts.get(report.rollout ?? '');
    if (rollout === undefined) return;
    if (runs === '') rollout.unaffected.add(process);
    if (state !== 'healthy' || runs === '') return;
    const changed = [...rollout.changes.keys()];
    const claimed = decodeIndexes(runs, changed.length).flatMap((index) => changed[index] ?? []);
    const unbaked = claimed.find((key) => life.bakeOf(rollout, [key]) === null);
    if (rollout.promotions === 0 && unbaked !== undefined)
      this.violate('I23', `${life.name} reports healthy on ${rollout.tag} without a whole bake of ${unbaked}`);
    rollout.healthy.add(process);
  }

  /** The selected instances that were told to stop cleanly. */
  stoppedIn(rollout: Rollout): Life[] {
    return selectedLives(rollout, this.registrations).filter(({ isStopped }) => isStopped);
  }
}
