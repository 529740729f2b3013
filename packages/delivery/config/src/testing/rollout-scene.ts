import { assert, compareText } from '@skerry/base';
import type { Entry } from '@skerry/client';
import {
  readInstanceFailure,
  readInstanceReport,
  rolloutKeys,
  type InstanceFailure,
  type InstanceReport,
  type RolloutKeys,
} from '@skerry/delivery-records';
import { Scene, startParts, type SceneOptions, type Write } from './scene.ts';

export const keys: RolloutKeys = rolloutKeys('shop/');
export const bakeMs = 5_000;

/** Plays the controller of `shop/` for the instance `web-1`. A test decides the order of arrival by the order of its writes. */
export class RolloutScene extends Scene {
  static override async start(options?: SceneOptions): Promise<RolloutScene> {
    return new RolloutScene(await startParts(options));
  }

  /** Every report that the instance has written, in order. */
  get reports(): InstanceReport[] {
    const writes = this.spy.writes.filter(({ key }) => key.startsWith(keys.report('')));
    return writes.map(({ value }) => JSON.parse(String(value)) as InstanceReport);
  }

  /** Reads the records under a prefix, the oldest first. */
  async records(prefix: string): Promise<Entry<Uint8Array>[]> {
    const { entries } = await this.operator.list(prefix, { as: 'bytes' });
    return entries.toSorted((a, b) => compareText(a.version, b.version));
  }

  /** Reads the report of the latest registration. */
  async report(): Promise<InstanceReport | null> {
    return readInstanceReport((await this.records(keys.report(''))).at(-1)?.value ?? null);
  }

  async failure(): Promise<InstanceFailure | null> {
    return readInstanceFailure((await this.operator.get(keys.failure('r1', 'web-1'), { as: 'bytes' })).value);
  }

  /** Returns the records that start a rollout and select the instance. */
  async starting(
    values: Readonly<Record<string, string | null>>,
    id = 'r1',
    settings: object = {},
  ): Promise<[start: Write, current: Write, selection: Write]> {
    const changes = [];
    for (const [key, value] of Object.entries(values))
      changes.push({ key, value, replaces: (await this.operator.get(key)).version });
    return [
      [keys.start(id), JSON.stringify({ id, changes, bakeMs, ...settings })],
      [keys.current, JSON.stringify({ id })],
      [keys.selection((await this.report())?.process ?? ''), JSON.stringify({ id, stage: 1 })],
    ];
  }

  /** Starts the rollout `r1`, and selects the instance. */
  async startRollout(values: Readonly<Record<string, string | null>>, settings: object = {}): Promise<void> {
    await this.deliver(...(await this.starting(values, 'r1', settings)));
  }

  /** Disconnects the instance until its client considers the lease lost. */
  async loseLease(): Promise<void> {
    const lease = this.spy.leases.at(-1)?.lease;
    assert(lease?.held === true, 'the instance has no lease to lose');
    const reconnect = this.disconnect();
    assert(!(await this.cluster.finish(lease.renewed())), 'a disconnected client renewed its lease');
    reconnect();
  }
}

export function ordersOf<T>(items: readonly T[]): T[][] {
  if (items.length === 0) return [[]];
  return items.flatMap((item, at) => ordersOf(items.toSpliced(at, 1)).map((rest) => [item, ...rest]));
}
