import { utf8Decode } from '@skerry/base';
import type { Txn } from '@skerry/client';
import { parseRecordKey, type InstanceReport, type RolloutStart } from '@skerry/protocol';
import type { RunViolation } from '../violation.ts';

export const prefix = 'app/';

/** Values by their keys without the prefix. */
export type Values = ReadonlyMap<string, string>;

/**
 * What is known of one rollout from the writes of its controllers. A write counts from when it is sent until it is refused, because an
 * instance can see it before its sender has a response.
 */
export interface Rollout {
  readonly start: RolloutStart & { readonly stages: readonly unknown[]; readonly tolerate: { readonly count: number } };
  /** Marks the values that no other rollout introduces. */
  readonly tag: string;
  readonly selected: Set<string>;
  /** The processes of each stage, in every form that a controller has sent. */
  readonly stages: Map<number, (readonly string[])[]>;
  /** The processes that have reported healthy on the candidate. */
  readonly healthy: Set<string>;
  readonly startMs: number;
  /** When an abort or a promotion was last sent; infinite before that. */
  endMs: number;
  promotions: number;
  aborts: number;
}

/** Checks I22 and I23 against the calls of the controllers and the instances, in true time. It uses none of their decisions. */
export class RolloutChecker {
  readonly violations: RunViolation[] = [];
  readonly rollouts: Map<string, Rollout> = new Map();
  /** A hotfix or an undo was sent. */
  hasMeddled = false;
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  violate(invariant: string, message: string): void {
    if (this.violations.length < 20)
      this.violations.push({ invariant, message: `at ${Math.round(this.#nowMs())} ms, ${message}` });
  }

  /** Notes a controller's transaction. Returns the function to call if it is refused. */
  sent({ then = [] }: Txn, { isForced }: { readonly isForced: boolean }): () => void {
    const undos: (() => void)[] = [];
    for (const action of then) {
      if (!('set' in action) || typeof action.value !== 'string') continue;
      const [kind, second = '', third = ''] = parseRecordKey(action.set)?.name.split('/') ?? [];
      if (kind === 'selection') this.rollouts.get((JSON.parse(action.value) as RolloutStart).id)?.selected.add(second);
      else if (kind === 'controller' && second === 'stage') this.#staged(third, action.value);
      else if (kind === 'events' && third === 'start') this.#started(action.value);
      else if (kind === 'events') undos.push(this.#ended(second, { isPromotion: third === 'promotion', isForced }));
    }
    return () => {
      for (const undo of undos) undo();
    };
  }

  #started(value: string): void {
    const start = JSON.parse(value) as Rollout['start'] & { readonly message: string };
    const known = { selected: new Set<string>(), healthy: new Set<string>(), startMs: this.#nowMs(), endMs: Infinity };
    this.rollouts.set(start.id, { start, tag: start.message, stages: new Map(), promotions: 0, aborts: 0, ...known });
  }

  #staged(id: string, value: string): void {
    const { number, processes } = JSON.parse(value) as { readonly number: number; readonly processes: string[] };
    const rollout = this.rollouts.get(id) as Rollout;
    if (number > 1) this.#requireEvidence(rollout, number - 1);
    rollout.stages.set(number, [...(rollout.stages.get(number) ?? []), processes]);
  }

  #ended(
    id: string,
    { isPromotion, isForced }: { readonly isPromotion: boolean; readonly isForced: boolean },
  ): () => void {
    const rollout = this.rollouts.get(id) as Rollout;
    if (isPromotion && !isForced) this.#requireEvidence(rollout, rollout.start.stages.length);
    const counter = isPromotion ? 'promotions' : 'aborts';
    rollout[counter]++;
    rollout.endMs = this.#nowMs();
    return () => rollout[counter]--;
  }

  #requireEvidence({ start, tag, stages, healthy }: Rollout, stage: number): void {
    const silent = (stages.get(stage) ?? []).map((processes) => processes.filter((one) => !healthy.has(one)).length);
    if (healthy.size === 0 || Math.min(...silent) > start.tolerate.count)
      this.violate(
        'I23',
        `${tag} passed stage ${stage} with ${healthy.size} healthy and ${silent.join(' or ')} silent instances`,
      );
  }

  /** The rollouts that are not promoted, and of which `values` has a part. */
  candidatesIn(values: Values): Rollout[] {
    const tags = new Set(values.values());
    return [...this.rollouts.values()].filter(({ tag, promotions }) => promotions === 0 && tags.has(tag));
  }

  /** Checks values that must be stored ones: those of a plain reader, or of an instance's cache. */
  requireStored(reader: string, values: Values): void {
    for (const { tag } of this.candidatesIn(values)) this.violate('I22', `${reader} has ${tag} before its promotion`);
  }

  /** Checks the values to which an instance switches. `process` is the one that it has registered last. */
  requireContained(name: string, process: string, values: Values): void {
    for (const { tag, selected, start } of this.candidatesIn(values)) {
      if (!selected.has(process)) this.violate('I22', `${name} runs ${tag}, but no stage has selected it`);
      const missing = start.changes.find(({ key, value }) => (values.get(key.slice(prefix.length)) ?? null) !== value);
      if (missing !== undefined) this.violate('I22', `${name} runs ${tag} without its change of ${missing.key}`);
    }
  }

  /** `passedMs`: for how long the instance has run the candidate that the report names, and passed its checks; null if it has not. */
  reported({ name, process, rollout: id, state }: InstanceReport, passedMs: (rollout: Rollout) => number | null): void {
    const rollout = this.rollouts.get(id ?? '');
    if (rollout === undefined || state !== 'healthy') return;
    if (
      rollout.promotions === 0 &&
      !rollout.healthy.has(process) &&
      (passedMs(rollout) ?? -1) < rollout.start.bakeMs - 1
    )
      this.violate(
        'I23',
        `${name} reports healthy on ${rollout.tag} after passing its checks for ${passedMs(rollout)} ms`,
      );
    rollout.healthy.add(process);
  }
}

export function textOf(value: string | Uint8Array): string {
  return typeof value === 'string' ? value : (utf8Decode(value) ?? '');
}

export function valuesText(values: Values): string {
  return [...values]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, value]) => `${key}=${value}`)
    .join(' ');
}
