import type { SeededRandom } from '@skerry/base';
import { describeValue } from '@skerry/checkers';
import type { WatchEvent } from '@skerry/replica';
import { Watcher } from '../clients/watcher.ts';
import { sleep, until } from '../framework/time.ts';
import { judgeWatch } from '../judges/judge-watches.ts';
import type { System } from '../system.ts';
import type { Calls } from './calls.ts';
import { prefix } from './plan.ts';
import { shownIn } from './values.ts';

const catchUpMsMax = 20_000;
/** Longer than a node waits to save its change feed, from which the observer learns of commits. */
const restMs = 400;

/** One watcher of the workload's keys in each region (I16). */
export class Watches {
  readonly watchers: readonly Watcher[];
  readonly #system: System;
  readonly #calls: Calls;

  constructor(system: System, calls: Calls, random: SeededRandom) {
    this.#system = system;
    this.#calls = calls;
    this.watchers = system.worlds.map((world) => new Watcher(world, random.fork(), prefix));
  }

  /** Each watcher's copy must become what the final reads have shown. */
  async checkCopies(): Promise<void> {
    const stale = (): string[] =>
      this.watchers.flatMap(({ world, copy }) =>
        this.#calls.keys.flatMap(({ name, calls }) => {
          const [has, is] = [shownIn(copy.get(name)), calls.at(-1)?.shown ?? null].map(describeValue);
          return has === is ? [] : `${world.region}: ${name} is ${is}, but a watcher still has ${has}`;
        }),
      );
    for (const watcher of this.watchers) watcher.finish();
    await until(this.#system, () => stale().length === 0, catchUpMsMax);
    for (const message of stale()) this.#calls.fail('I16', message);
  }

  /** Ends the watches, and checks their events against the log and against the rules of expiry. */
  async checkEvents(): Promise<void> {
    for (const watcher of this.watchers) watcher.stop();
    await sleep(this.#system, restMs);
    for (const watcher of this.watchers)
      for (const message of [...judgeWatch(watcher), ...this.#problemsOf(watcher)]) this.#calls.fail('I16', message);
  }

  *#problemsOf({ world, deliveries }: Watcher): Generator<string> {
    const last: Map<string, WatchEvent> = new Map();
    const clock = this.#calls.clockOf(world);
    for (const { from, events, atMs } of deliveries) {
      if (from === null) last.clear();
      for (const event of events) {
        const before = last.get(event.key);
        const problem = this.#problemOf(event, before, (deadlineMs) => clock.reachedAtMs(deadlineMs) <= atMs);
        if (problem !== null) yield `${world.region}: the event of ${event.key} at ${event.version} ${problem}`;
        last.set(event.key, event);
      }
    }
  }

  #problemOf(event: WatchEvent, before: WatchEvent | undefined, isDue: (ms: number) => boolean): string | null {
    const { sometimes, evicted, worlds } = this.#system;
    const [was, is] = [shownIn(before), shownIn(event)];
    if (is !== null) {
      if (before?.expired === true) sometimes.saw('expired key shown again');
      return event.expired === true ? 'is an expiry with a value' : null;
    }
    const writes = this.#calls.keys
      .find(({ name }) => name === event.key)
      ?.calls.filter(({ action }) => action.kind !== 'read');
    // With further writes, an event can also be a delete, or a change to a deadline that has passed.
    const isWrittenOnce = writes === undefined || (writes.length === 1 && writes[0]?.action.kind !== 'delete');
    if (event.expired !== true) {
      const isAwaited = evicted.size === 0 && worlds.every(({ firstLife }) => firstLife === null);
      if (isWrittenOnce && before?.expired === true) return 'is a second event for one expiry';
      const isSteady = this.#calls.clocks.every((clock) => clock.isSteady);
      return isWrittenOnce && was !== null && isAwaited && isSteady ? 'is not marked as an expiry' : null;
    }
    sometimes.saw('expiry watched');
    if (!isWrittenOnce || was === null) return null;
    if (!isDue(was.deadlineMs)) return `comes before the deadline ${was.deadlineMs}`;
    return event.version > (before?.version ?? '') ? null : `does not follow the value's version ${before?.version}`;
  }
}
