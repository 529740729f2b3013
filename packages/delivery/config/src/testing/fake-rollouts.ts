import {
  readInstanceFailure,
  readInstanceReport,
  rolloutKeys,
  type InstanceFailure,
  type InstanceReport,
  type RolloutKeys,
} from '@skerry/delivery-records';
import { vi } from 'vitest';
import { FakeCluster } from './fake-cluster.ts';

export const keys: RolloutKeys = rolloutKeys('shop/');
export const bakeMs = 5_000;

export type Write = readonly [key: string, value: string | null];

/** Plays the controller of `shop/` for the instance `web-1`. */
export class FakeRollouts extends FakeCluster {
  /** Every report that was written, in order. */
  readonly reports: InstanceReport[] = [];

  override set(key: string, value: string | null): void {
    super.set(key, value);
    if (value !== null && key.startsWith(keys.report(''))) this.reports.push(JSON.parse(value) as InstanceReport);
  }

  /** The latest registration. */
  get report(): InstanceReport | null {
    const entry = [...this.entries.values()].findLast(({ key }) => key.startsWith(keys.report('')));
    return readInstanceReport(entry?.value ?? null);
  }

  failure(id = 'r1'): InstanceFailure | null {
    return readInstanceFailure(this.entries.get(keys.failure(id, 'web-1'))?.value ?? null);
  }

  /** The records that start a rollout and select the instance. */
  starting(
    values: Readonly<Record<string, string | null>>,
    id = 'r1',
    settings: object = {},
  ): [start: Write, current: Write, selection: Write] {
    const changes = Object.entries(values).map(([key, value]) => ({
      key,
      value,
      replaces: this.entries.get(key)?.version ?? null,
    }));
    return [
      [keys.start(id), JSON.stringify({ id, changes, bakeMs, ...settings })],
      [keys.current, JSON.stringify({ id })],
      [keys.selection(this.report?.process ?? ''), JSON.stringify({ id, stage: 1 })],
    ];
  }

  /** The instance handles each write before the next one arrives. */
  async deliver(...writes: readonly Write[]): Promise<void> {
    for (const [key, value] of writes) {
      this.set(key, value);
      await vi.advanceTimersByTimeAsync(1);
    }
  }
}

export function ordersOf<T>(items: readonly T[]): T[][] {
  if (items.length === 0) return [[]];
  return items.flatMap((item, at) => ordersOf(items.toSpliced(at, 1)).map((rest) => [item, ...rest]));
}
