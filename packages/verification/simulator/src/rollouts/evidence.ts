import { rolloutKeys, type InstanceReport, type RolloutSelection } from '@skerry/delivery-records';
import { keysInEffect } from '../fleet/layers.ts';
import { stateOf, type RegionState } from '../fleet/region-state.ts';
import { below } from '../fleet/values.ts';
import type { System } from '../system.ts';
import type { Command, TrueGaps } from './command.ts';
import type { Life } from './life.ts';
import { keys, prefix, selectedLives, type Registrations, type Rollout } from './rollout.ts';

interface EvidenceOptions {
  readonly system: System;
  readonly registrations: Registrations;
  readonly command: Command;
  readonly stage: number;
}

/** Compares a controller's decision that a stage has passed with what the instances had really done (I23, I25). */
export class Evidence {
  readonly #rollout: Rollout;
  readonly #options: EvidenceOptions;

  constructor(rollout: Rollout, options: EvidenceOptions) {
    this.#rollout = rollout;
    this.#options = options;
  }

  /**
   * Returns why the stage should not have passed, or null. If controllers sent several versions of the stage's record,
   * one of them must have passed.
   */
  findProblem(): { readonly invariant: string; readonly message: string } | null {
    const problems = this.#forms().map((processes) => this.#problemOf(processes));
    return problems.includes(null) ? null : (problems[0] ?? null);
  }

  /** Returns the changed keys that an instance known to the controller would run, but that no instance has tested. */
  findGaps(): TrueGaps {
    const [rollout, { registrations, command, system }] = [this.#rollout, this.#options];
    const now = stateOf(command.world);
    const freshMs = Math.min(...this.#forms().map((processes) => this.#freshMs(processes)));
    const selected = selectedLives(rollout, registrations);
    const isTested = (key: string): boolean =>
      selected.some((life) => (life.bakeOf(rollout, [key])?.lastPassMs ?? -1) >= freshMs);
    const [untested, nested] = [new Set<string>(), new Set<string>()];
    for (const [process, life] of registrations) {
      if (!this.#isKnown(process, life, now)) continue;
      const wouldRun = this.#wouldRun(life, { now, isSelected: selected.includes(life) });
      if (wouldRun.length > 0 && life.prefix !== prefix) nested.add(life.name);
      for (const key of wouldRun.filter((one) => !isTested(one))) {
        untested.add(prefix + key);
        if (stateOf(system.worlds.find(({ region }) => region === life.home) ?? command.world).size === 0)
          system.sometimes.saw('untested key of an unreachable region');
      }
    }
    return { keys: [...untested], nested: [...nested] };
  }

  /**
   * Returns the processes that count for each version of the stage's record: those in the record, and those whose
   * selection the controller has listed.
   */
  #forms(): string[][] {
    const [{ id, stages, selected, unaffected }, { command, stage }] = [this.#rollout, this.#options];
    const listed = [...selected].filter((process) => {
      const selection = JSON.parse(command.knew(keys.selection(process)) ?? 'null') as RolloutSelection | null;
      return selection?.id === id && selection.stage <= stage;
    });
    return (stages.get(stage) ?? [[]]).map((processes) =>
      [...new Set([...processes, ...listed])].filter((process) => !unaffected.has(process)),
    );
  }

  /**
   * Returns the time after which a passed health check counts as fresh. A bake whose report has not reached the
   * controller's region does not move that time.
   */
  #freshMs(processes: readonly string[]): number {
    const [rollout, { registrations, command }] = [this.#rollout, this.#options];
    const bakedMs = processes.map((process) => {
      const report = JSON.parse(command.knew(keys.report(process)) ?? 'null') as InstanceReport | null;
      const isReported = report?.rollout === rollout.id && report.state === 'healthy';
      return isReported ? (registrations.get(process)?.bakeOf(rollout)?.doneMs ?? 0) : 0;
    });
    return Math.max(command.freshMs, ...bakedMs);
  }

  #problemOf(processes: readonly string[]): ReturnType<Evidence['findProblem']> {
    const [rollout, { registrations, stage }] = [this.#rollout, this.#options];
    const { tag, healthy, settings, stages } = rollout;
    if (!stages.has(stage)) return { invariant: 'I23', message: `${tag} passed stage ${stage}, which never began` };
    const freshMs = this.#freshMs(processes);
    const isSilent = (process: string): boolean => !healthy.has(process);
    const isStale = (process: string): boolean =>
      isSilent(process) || (registrations.get(process)?.bakeOf(rollout)?.lastPassMs ?? -1) < freshMs;
    const checks = [
      ['I23', isSilent, 'reported healthy'],
      ['I25', isStale, `passed a check on it since ${Math.round(freshMs)} ms`],
    ] as const;
    for (const [invariant, isMissing, evidence] of checks) {
      const missing = processes.filter(isMissing);
      const failed = missing.filter((process) => !this.#hasLeftCleanly(process));
      if (failed.length <= settings.tolerate.count && missing.length < Math.max(1, processes.length)) continue;
      const names = missing.map((process) => registrations.get(process)?.name).join(', ');
      return {
        invariant,
        message: `${tag} passed stage ${stage}, but of ${processes.length} instances, ${names} had not ${evidence}`,
      };
    }
    return null;
  }

  #hasLeftCleanly(process: string): boolean {
    const life = this.#options.registrations.get(process);
    return life !== undefined && (life.isStopped || life.movedHome.has(process));
  }

  /**
   * Returns true if the controller must know the process: its report was in the controller's region before the last
   * listing, and still is. This applies even if the controller never listed that prefix.
   */
  #isKnown(process: string, life: Life, now: RegionState): boolean {
    const { command } = this.#options;
    const key = rolloutKeys(life.prefix).report(process);
    const state = command.statesFor(key).at(-1) ?? command.statesFor(keys.report(process)).at(-1);
    return !this.#hasLeftCleanly(process) && state?.has(key) === true && now.has(key);
  }

  /**
   * Returns the changed keys that an instance would run. A hotfix can change which keys take effect, so a key counts
   * only if it takes effect in every state that the controller may have used. A selected instance reports the effect
   * itself, from the values of the region that serves it.
   */
  #wouldRun(life: Life, { now, isSelected }: { readonly now: RegionState; readonly isSelected: boolean }): string[] {
    const [{ changes }, { command, system }] = [this.#rollout, this.#options];
    const serving = system.worlds.filter(({ region }) => isSelected && region === (life.report?.via ?? life.home));
    const states = [...command.statesFor(keys.report('')).slice(-2), now, ...serving.map(stateOf)];
    const effects = states
      .filter(({ size }) => size > 0)
      .map((state) => keysInEffect(life.directories, below(prefix, state), changes));
    return [...changes.keys()].filter((key) => effects.every((effect) => effect.includes(key)));
  }
}
