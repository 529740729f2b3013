import { utf8Encode } from '@skerry/base';
import type { InstanceReport } from '@skerry/delivery-records';
import { Effects } from '../rollout/decisions/effects.ts';
import { weighEvidence, type Verdict } from '../rollout/decisions/evidence.ts';
import { controllerKeys, type ControllerKeys, type StageRecord, type StartRecord } from '../rollout/records/formats.ts';
import { situationOf, type Situation } from '../rollout/decisions/members.ts';
import { RolloutRecords, type Stored } from '../rollout/records/records.ts';
import { chooseAdditions, chooseStage } from '../rollout/decisions/selection.ts';

export const keys: ControllerKeys = controllerKeys('shop/');
export const by = { author: null, timeMs: 1 } as const;

/** The layers of an instance in this region, and its region. */
export function layeredIn(region: string): Pick<InstanceReport, 'reads' | 'region'> {
  return { region, reads: ['shop/default/', `shop/${region}/`].map((key) => ({ key, prefix: true })) };
}

/** A prefix with the open rollout `r1`, which by default changes `shop/a`. Each write is one second later than the last. */
export class Scene extends RolloutRecords {
  readonly rollout: StartRecord;
  reachable: ReadonlySet<string> = new Set(['north', 'south']);
  readonly #values = new Map<string, Stored>();
  clockMs = 100_000;

  constructor(settings: Partial<StartRecord> = {}) {
    super('shop/');
    this.rollout = {
      id: 'r1',
      changes: [{ key: 'shop/a', value: 'new', replaces: '050' }],
      stages: [{ count: 1 }],
      region: 'north',
      recordVersion: null,
      bakeMs: 1,
      deadlineMs: 2,
      tolerate: { count: 0 },
      hasGate: false,
      hold: false,
      message: null,
      ...settings,
    };
    this.put(keys.current, { id: 'r1' }).put(keys.start('r1'), this.rollout).summarize('r1');
  }

  put(key: string, value: unknown): this {
    const version = (this.clockMs += 1_000).toString(16).padStart(12, '0').padEnd(28, '0');
    this.take(key, { value: utf8Encode(JSON.stringify(value)), version });
    return this;
  }

  /** Sets ordinary keys. */
  storing(values: Readonly<Record<string, string>>): this {
    for (const [key, value] of Object.entries(values)) this.#values.set(key, { value: utf8Encode(value), version: '' });
    return this;
  }

  summarize(id: string): this {
    return this.put(keys.summary(id), { ...by, message: null, stages: ['1'], keyCount: 1 });
  }

  report(process: string, fields: Partial<InstanceReport> = {}): this {
    const reads = [{ key: 'shop/', prefix: true }];
    const state = { version: 'v', rollout: null, state: 'healthy', reason: null, hasCheck: true };
    return this.put(keys.report(process), { name: process, process, region: 'north', reads, ...state, ...fields });
  }

  select(...processes: string[]): this {
    for (const process of processes) this.put(keys.selection(process), { id: 'r1', stage: 1, name: process });
    return this.put(keys.stage('r1', 1), { number: 1, processes, total: processes.length, leftOut: [] });
  }

  stop(process: string): this {
    this.take(keys.report(process), null);
    return this.put(keys.stopped(process), { name: process, process, region: 'north', rollout: 'r1' });
  }

  get situation(): Situation {
    return situationOf(this, this.rollout, this.reachable);
  }

  get effects(): Effects {
    return new Effects(this.rollout, this.instances, this.#values);
  }

  choose(number: number): ReturnType<typeof chooseStage> {
    return chooseStage(this.situation, this.effects, number);
  }

  chosen(number: number): string[] {
    return [...(this.choose(number) as StageRecord).processes].sort();
  }

  /** Writes the selections of the instances that join the stage, and returns their processes. */
  staff(): string[] {
    const additions = chooseAdditions(this.situation, this.effects);
    for (const [process, selection] of additions) this.put(keys.selection(process), selection);
    return [...additions.keys()];
  }

  weigh({ isOverdue = false, nonce }: { readonly isOverdue?: boolean; readonly nonce?: string } = {}): Verdict {
    return weighEvidence(this.situation, { isOverdue: () => isOverdue, nonce });
  }

  verdict(isOverdue = false): string {
    return this.weigh({ isOverdue }).kind;
  }
}
