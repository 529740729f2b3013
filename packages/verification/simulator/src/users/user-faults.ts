import { randomInt, randomPick, type SeededRandom } from '@skerry/base';
import { scheduleFaults, type Roads, type UserProcess } from '@skerry/testing/internal';
import { calmLeftMs } from '../plan.ts';
import type { UserFaultKind, UsersPlan } from './plan.ts';
import type { System } from '../system.ts';

interface Place {
  readonly process: UserProcess;
  readonly roads: readonly Roads[];
}

/** Injects faults on the clients' side: pauses, a busy event loop and network partitions. */
export class UserFaults {
  readonly #system: System;
  readonly #places: Place[] = [];
  #stopped = false;

  constructor(system: System, plan: UsersPlan, random: SeededRandom) {
    this.#system = system;
    scheduleFaults(system.queue, {
      calmLeftMs: (nowMs) => calmLeftMs(system.plan, nowMs),
      kinds: [...plan.faults],
      everyMs: plan.faultEveryMs,
      random,
      isStopped: () => this.#stopped,
      inject: (kind, own) => this.#make(kind, own),
    });
  }

  add(place: Place): void {
    this.#places.push(place);
  }

  heal(): void {
    this.#stopped = true;
    for (const { roads } of this.#places) for (const { to, from } of roads) for (const road of [to, from]) road.heal();
  }

  #make(kind: UserFaultKind, random: SeededRandom): void {
    if (this.#places.length === 0) return;
    const { process, roads } = randomPick(random, this.#places);
    const { trace, queue, sometimes } = this.#system;
    const forMs = randomInt(random, 20, randomPick(random, [100, 1_000, 4_000]));
    trace.line(`fault ${kind} ${this.#places.findIndex((place) => place.process === process)} ${forMs}`);
    switch (kind) {
      case 'stall':
        sometimes.saw('client paused');
        process.stall(forMs);
        return;
      case 'busy':
        sometimes.saw('client busy');
        return this.#keepBusy(process, queue.nowMs + 5 * forMs, random);
      case 'lineCut': {
        sometimes.saw('client disconnected');
        const { to, from } = randomPick(random, roads);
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
  #keepBusy(process: UserProcess, untilMs: number, random: SeededRandom): void {
    const { queue } = this.#system;
    if (queue.nowMs >= untilMs || this.#stopped) return;
    const forMs = randomInt(random, 5, 80);
    process.stall(forMs);
    queue.after(forMs + randomInt(random, 1, 20), () => this.#keepBusy(process, untilMs, random));
  }
}
