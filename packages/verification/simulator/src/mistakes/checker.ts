import { isTombstone } from '@skerry/crdt';
import { startWallMs } from '@skerry/testing/internal';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { amountOf, totalOf, valuesIn, viewsIn, type Write } from './writes.ts';

const aheadMsMax = 3_600_000;

/** Checks I40: whatever another region holds at a mistake stays, as does each write that is acknowledged elsewhere or afterwards. */
export class MistakesChecker {
  readonly violations: RunViolation[] = [];
  readonly writes: Write[] = [];
  /** True once the first region has started empty. Its share of a bounded counter is then forfeited, because it may have been sold. */
  hasForfeitedShares = false;
  readonly #system: System;

  constructor(system: System) {
    this.#system = system;
  }

  fail(message: string, invariant = 'I40'): void {
    this.violations.push({ invariant, message });
  }

  /** The region is about to lose its disks, and with them all of its writes that no other region holds. */
  lose(victim: World): void {
    const others = this.#system.worlds.filter((world) => world !== victim);
    for (const write of this.writes) {
      if (write.world !== victim || write.fate === 'refused') continue;
      const isHeld = others.some((world) => holds(world, write));
      if (isHeld) this.#system.sometimes.saw('lost write kept by another region');
      write.fate = isHeld ? 'required' : 'possible';
    }
  }

  checkTimestamps(): void {
    const { worlds, queue } = this.#system;
    for (const { machines } of worlds.slice(1))
      for (const { name, core } of machines.values())
        for (const { state } of core?.replicasForTests ?? []) {
          const aheadMs = state.header.clock.wallMs - startWallMs - queue.nowMs;
          if (aheadMs > aheadMsMax) this.fail(`the timestamps of ${name} are ${Math.round(aheadMs)} ms ahead`);
        }
  }

  /** All regions have the same state by now, so one of them stands for all. */
  checkValues(world: World): void {
    const sums: Map<string, bigint> = new Map();
    for (const write of this.writes) {
      const { key, fate, deletion, operation } = write;
      const isShare = operation.kind === 'update' && operation.change.type === 'boundedCounter';
      const isIn = write.isIn(viewsIn(world, key)[0] ?? null);
      const isCounted = isShare && this.hasForfeitedShares ? fate !== 'refused' : isIn;
      if (amountOf(write) > 0n) sums.set(key, (sums.get(key) ?? 0n) + (isCounted ? amountOf(write) : 0n));
      if (isShare && this.hasForfeitedShares) continue;
      const name = `${operation.kind} of ${key} in ${write.world.region} (write ${this.writes.indexOf(write)})`;
      if (fate === 'required' && !isIn && deletion === undefined) this.fail(`the ${name} is lost`);
      if (fate === 'refused' && isIn && operation.kind !== 'delete') this.fail(`the refused ${name} has taken effect`);
    }
    for (const [key, sum] of sums) {
      const total = totalOf(viewsIn(world, key)[0] ?? null);
      if (total > sum) this.fail(`${key} is ${total}, but its writes add up to ${sum}`);
    }
  }
}

/** An absent key proves no delete, because the value may not have arrived yet. */
function holds(world: World, { key, operation, isIn }: Write): boolean {
  if (operation.kind !== 'delete') return viewsIn(world, key).some(isIn);
  return valuesIn(world, key).some((value) => value !== null && isTombstone(value));
}
