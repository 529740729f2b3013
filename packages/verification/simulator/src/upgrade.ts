import { randomPick, type SeededRandom } from '@skerry/base';
import type { Machine } from '@skerry/testing/internal';
import { streamOf } from './framework/streams.ts';
import { until } from './framework/time.ts';
import type { System } from './system.ts';
import type { RunViolation } from './violation.ts';

const repeatEveryMs = 700;
const finalizeMsMax = 30_000;

/** Finalizes an upgraded cluster in a random region, and repeats the command as long as no node has the decision. */
export class Finalizer {
  readonly #system: System;
  readonly #random: SeededRandom;
  readonly #violations: RunViolation[] = [];

  constructor(system: System) {
    const { plan, queue } = system;
    this.#system = system;
    this.#random = streamOf(plan.seed, 'finalizer');
    if (plan.finalizeShare === undefined) return;
    queue.at(plan.finalizeShare * plan.safetyMs, () => {
      const early = system.machines.find(isFinalized);
      if (early !== undefined) this.#violate(`${early.name} was finalized before an operator asked for it`);
      this.#order();
    });
  }

  /**
   * Waits until every member is finalized. A new cluster must get there without a command. Call it after the faults
   * have ended.
   */
  async finish(): Promise<RunViolation[]> {
    const { worlds } = this.#system;
    const behind = (): string[] =>
      worlds
        .filter(({ isGone }) => !isGone)
        .flatMap(({ region, members, machines }) =>
          [...members].flatMap((node) => (isFinalized(machines.get(node) as Machine) ? [] : `${region}/${node}`)),
        );
    if (!(await until(this.#system, () => behind().length === 0, finalizeMsMax)))
      this.#violate(`not finalized ${finalizeMsMax} ms after the last fault: ${behind().join(', ')}`);
    return this.#violations;
  }

  #order(): void {
    const { queue, worlds, machines, plan, sometimes } = this.#system;
    queue.after(repeatEveryMs, () => this.#order());
    // The only nodes that have the decision can still be lost, for example with a region that is restored from a backup.
    if (machines.some(isFinalized)) return;
    const world = randomPick(this.#random, worlds);
    const request = { operation: { kind: 'finalizeUpgrade' }, timeoutMs: 4_000 } as const;
    world.request(randomPick(this.#random, [...world.members]), request, {
      onAnswer: (answer) => {
        if (answer.kind === 'done' && queue.nowMs < plan.safetyMs) sometimes.saw('finalized under faults');
        if (answer.kind === 'error' && answer.code === 'UPGRADE_FIRST') sometimes.saw('finalization refused');
      },
      onLost: () => {},
    });
  }

  #violate(message: string): void {
    this.#violations.push({ invariant: 'upgrade', message });
  }
}

export function isFinalized({ core }: Machine): boolean {
  return core?.status.upgradeStatus().state === 'finalized';
}
