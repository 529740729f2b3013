import { randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { UserFaultKind, UsersPlan } from '../plan-users.ts';
import type { System } from '../system.ts';
import type { Roads } from './client-listeners.ts';
import type { UserProcess } from './user-process.ts';

interface Place {
  readonly process: UserProcess;
  readonly roads: readonly Roads[];
}

/** Injects faults on the clients' side: pauses, a busy event loop and network partitions. */
export class UserFaults {
  readonly #system: System;
  readonly #plan: UsersPlan;
  readonly #random: SeededRandom;
  readonly #kinds: readonly UserFaultKind[];
  readonly #places: Place[] = [];
  #stopped = false;

  constructor(system: System, plan: UsersPlan, random: SeededRandom) {
    this.#system = system;
    this.#plan = plan;
    this.#random = random;
    this.#kinds = [...plan.faults];
    if (this.#kinds.length > 0) this.#next();
  }

  add(place: Place): void {
    this.#places.push(place);
  }

  heal(): void {
    this.#stopped = true;
    for (const { roads } of this.#places) for (const { to, from } of roads) for (const road of [to, from]) road.heal();
  }

  #next(): void {
    this.#system.queue.after(randomInt(this.#random, 1, 2 * this.#plan.faultEveryMs), () => {
      if (this.#stopped) return;
      this.#next();
      if (this.#places.length > 0)
        this.#make(randomPick(this.#random, this.#kinds), randomPick(this.#random, this.#places));
    });
  }

  #make(kind: UserFaultKind, { process, roads }: Place): void {
    const { trace, queue, sometimes } = this.#system;
    const forMs = randomInt(this.#random, 20, randomPick(this.#random, [100, 1_000, 4_000]));
    trace.line(`fault ${kind} ${this.#places.findIndex((place) => place.process === process)} ${forMs}`);
    switch (kind) {
      case 'stall':
        sometimes.saw('client paused');
        process.stall(forMs);
        return;
      case 'busy':
        sometimes.saw('client busy');
        return this.#keepBusy(process, queue.nowMs + 5 * forMs);
      case 'lineCut': {
        sometimes.saw('client disconnected');
        const { to, from } = randomPick(this.#random, roads);
        to.cut();
        from.cut();
        // The cut often lasts long enough for the client to fail over from the silent region.
        queue.after(3 * forMs, () => {
          to.heal();
          from.heal();
        });
      }
    }
  }

  /** Simulates other work that occupies the thread most of the time, in slices of tens of milliseconds. */
  #keepBusy(process: UserProcess, untilMs: number): void {
    const { queue } = this.#system;
    if (queue.nowMs >= untilMs || this.#stopped) return;
    const forMs = randomInt(this.#random, 5, 80);
    process.stall(forMs);
    queue.after(forMs + randomInt(this.#random, 1, 20), () => this.#keepBusy(process, untilMs));
  }
}
