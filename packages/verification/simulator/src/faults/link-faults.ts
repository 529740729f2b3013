import { randomInt, randomPick, type RegionId, type SeededRandom } from '@skerry/base';
import { Outages, scheduleFaults, type Links } from '@skerry/testing/internal';
import { ask } from '../clients/retrying-read.ts';
import type { LinkFaultKind } from '../plan-regions.ts';
import { calmLeftMs } from '../plan.ts';
import type { System } from '../system.ts';
import type { World } from '../world.ts';

/** Injects random faults between regions, until {@link heal} is called. */
export class LinkFaults {
  readonly #system: System;
  readonly #links: Links;
  readonly #crash: (world: World) => void;
  /** True while some node may still consider a region evicted. */
  #evicting = false;
  readonly #outages: Outages;

  constructor(
    system: System,
    links: Links,
    { random, crash }: { random: SeededRandom; crash: (world: World) => void },
  ) {
    this.#system = system;
    this.#links = links;
    this.#crash = crash;
    const kinds = [...system.plan.link.faults].filter((kind) => system.plan.link.hasLog || !kind.startsWith('log'));
    this.#outages = new Outages(system.queue);
    scheduleFaults(system.queue, {
      calmLeftMs: (nowMs) => calmLeftMs(system.plan, nowMs),
      kinds,
      everyMs: system.plan.link.faultEveryMs,
      random,
      isStopped: () => this.#outages.isStopped,
      inject: (kind, own) => this.#make(kind, own),
    });
  }

  /** Ends the safety phase. An eviction that is in progress continues. */
  heal(): void {
    this.#outages.stop();
    this.#links.healAll();
  }

  /** Makes a random region evict another. Returns false if that is not possible now. */
  evictAny(random: SeededRandom): boolean {
    return this.#evict(...randomPick(random, this.#links.pairs), random);
  }

  #make(kind: LinkFaultKind, random: SeededRandom): void {
    const { faults, logs } = this.#links;
    const [from, to] = randomPick(random, this.#links.pairs);
    const forMs = randomInt(random, 1, randomPick(random, [100, 1_000, 4_000]));
    this.#system.trace.line(`fault ${kind} ${from} ${to} ${forMs}`);
    switch (kind) {
      case 'linkLoss':
        faults.loss = true;
        return this.#outages.later(forMs, () => {
          faults.loss = false;
        });
      case 'linkDuplicates':
        faults.duplicates = true;
        return this.#outages.later(forMs, () => {
          faults.duplicates = false;
        });
      case 'linkReordering':
        faults.reordering = true;
        return this.#outages.later(forMs, () => {
          faults.reordering = false;
        });
      case 'linkReplay':
        return this.#links.replay(from, to);
      case 'linkStall':
        this.#saw('link stalled');
        return this.#outages.stall(this.#links, [[from, to]], forMs);
      case 'linkCut':
        return this.#cut(
          [
            [from, to],
            [to, from],
          ],
          forMs,
        );
      case 'linkOneWayCut':
        return this.#cut([[from, to]], forMs);
      case 'regionCutOff':
        this.#saw('region partitioned');
        return this.#cut(
          this.#links.pairs.filter((pair) => pair.includes(from)),
          forMs,
        );
      case 'regionCrash':
        this.#saw('region crashed');
        return this.#crash(this.#system.world(from));
      case 'regionEvict':
        return void this.#evict(from, to, random);
      case 'logStall':
        logs.stalls = true;
        return this.#outages.later(forMs, () => {
          logs.stalls = false;
        });
      case 'logReplay':
        this.#saw('log of the link replayed');
        return logs.replay();
      case 'logPurge':
        this.#saw('log of the link purged');
        return logs.purge();
      case 'logLies':
        logs.lies = true;
        return this.#outages.later(forMs, () => {
          logs.lies = false;
        });
    }
  }

  #cut(pairs: readonly (readonly [RegionId, RegionId])[], forMs: number): void {
    this.#saw('link cut');
    this.#outages.cut(this.#links, pairs, forMs);
  }

  /** Makes an operator in region `by` evict `region`. */
  #evict(by: RegionId, region: RegionId, random: SeededRandom): boolean {
    if ([by, region].some((one) => this.#system.world(one).isGone)) return false;
    const isOneOfSeveral = this.#evicting || !this.#isAtPeace();
    if (isOneOfSeveral && this.#system.plan.link.evictsAtOnce !== true) return false;
    const { sometimes, trace, evicted } = this.#system;
    const isAwaited = this.#evicting;
    this.#evicting = true;
    evicted.add(region);
    for (const one of this.#system.worlds) one.inParts.add(one.region);
    ask({
      world: this.#system.world(by),
      random,
      request: { operation: { kind: 'evictRegion', region }, timeoutMs: 3_000 },
      pickNode: ({ members }) => randomPick(random, [...members]),
      onAnswer: (answer) => {
        if (answer.kind !== 'done') return false;
        sometimes.saw('region evicted');
        if (isOneOfSeveral) sometimes.saw('several regions evicted at the same time');
        trace.line(`${by} has evicted ${region}`);
        if (!isAwaited) this.#awaitReturn();
        return true;
      },
    });
    return true;
  }

  /** Waits until the evicted region has rejoined. It does so by itself once it learns of its eviction. */
  #awaitReturn(): void {
    this.#system.queue.after(100, () => {
      if (!this.#isAtPeace()) return this.#awaitReturn();
      this.#evicting = false;
      this.#saw('evicted region rejoined');
    });
  }

  /** Returns true if all nodes are running and none considers any region evicted. */
  #isAtPeace(): boolean {
    return this.#system.machines.every(
      ({ core }) =>
        core !== null &&
        core.status.regions().every(({ state }) => state !== 'evicted') &&
        core.replicasForTests.every(({ state }) => state.regions.evictedRegions().length === 0),
    );
  }

  #saw(name: Parameters<System['sometimes']['saw']>[0]): void {
    this.#system.sometimes.saw(name);
  }
}
