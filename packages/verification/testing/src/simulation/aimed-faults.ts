/*
 * Chooses the faults of one call of `withFaults`.
 *
 * An application's bugs need a fault within the few milliseconds between a local commit and its replication, which faults at
 * random times would rarely hit. So most faults begin when a region sends a new write of the application, or a step of a
 * global write.
 */
import { randomChance, randomFloat, randomInt, randomPick, type RegionId, type SeededRandom } from '@skerry/base';
import { decodeLinkFrame, decodeRegionEntry } from '@skerry/replica';
import { Outages, restartIfDown, type LinkEnds } from '../faults/outages.ts';
import { scheduleFaults } from '../faults/schedule.ts';
import type { Machine } from '../machines/machine.ts';
import type { Links } from '../network/links.ts';
import type { Region } from '../network/region.ts';
import type { EventQueue } from '../time/event-queue.ts';
import type { FaultKind } from './api.ts';

export interface AimedFaultsOptions {
  readonly queue: EventQueue;
  readonly regions: readonly Region[];
  readonly links: Links;
  readonly latencyMs: number;
  readonly kinds: readonly FaultKind[];
  readonly random: SeededRandom;
  /** Receives a sentence for each fault, when it begins. */
  readonly report: (fault: string) => void;
}

type OutageKind = Exclude<FaultKind, 'skew'>;

interface Outage {
  readonly kind: OutageKind;
  readonly region: Region;
  /** What the region has just done, such as `committed "mode"`, if the outage is aimed at that. */
  readonly step: string | null;
}

/** How often each kind is chosen after a commit. A cut is what separates the regions' views of a write. */
const aimedKinds: readonly OutageKind[] = ['cut', 'cut', 'cut', 'cut', 'cut', 'cut', 'restart', 'delay'];

/** An outage ends before any timeout, or around a failover, or after the longest TTL of a global lock and its takeover. */
const durationsMs = {
  short: { min: 10, max: 300 },
  medium: { min: 300, max: 6_000 },
  long: { min: 17_000, max: 25_000 },
};

/** The most by which the clocks of two regions differ. */
const skewMsMax = 60_000;

/** The keys of locks and of Skerry itself. A lock writes many, which would draw the faults away from the write that it guards. */
const ownKey = /^\0?skerry\//;

export class AimedFaults {
  readonly #options: AimedFaultsOptions;
  readonly #outages: Outages;
  readonly #skewsMs = new Map<Region, number>();
  readonly #crashed = new Map<Machine, Region>();
  /** The last sequence number that was seen in each log, because a region sends an entry to each of the others. */
  readonly #heads = new Map<string, number>();
  /** The numbers of faults are limited, so that an application which retries will finish, and a failure is easy to read. */
  readonly #left: { aimed: number; random: number };
  #writesToSkip: number;
  /** True if the clocks stay right until the first aimed outage. */
  #aimsSkew = false;
  readonly #observe: Links['observers'][number] = (frame, { from }) => this.#onFrame(frame, from);

  constructor(options: AimedFaultsOptions) {
    const { queue, links, kinds, random } = (this.#options = options);
    this.#outages = new Outages(queue);
    this.#left = { aimed: randomPick(random, [0, 1, 1, 1, 1, 2, 2, 3]), random: randomPick(random, [0, 0, 1, 2, 4]) };
    this.#writesToSkip = this.#drawWritesToSkip();
    const outageKinds = kinds.filter((kind) => kind !== 'skew');
    if (kinds.includes('skew') && randomChance(random, 0.9)) {
      this.#aimsSkew = this.#left.aimed > 0 && outageKinds.length > 0 && randomChance(random, 0.7);
      if (!this.#aimsSkew) this.#skewClocks();
    }
    const injectAnywhere = (kind: OutageKind): void => {
      this.#left.random--;
      this.#inject({ kind, region: randomPick(random, options.regions), step: null });
    };
    // Local calls take so little time that they would otherwise never meet a fault.
    if (outageKinds.length > 0 && this.#left.random > 0 && randomChance(random, 0.3))
      injectAnywhere(randomPick(random, outageKinds));
    scheduleFaults(queue, {
      kinds: outageKinds,
      everyMs: randomPick(random, [20, 200, 2_000, 20_000]),
      random,
      isStopped: () => this.#outages.isStopped || this.#left.random === 0,
      inject: injectAnywhere,
    });
    links.observers.push(this.#observe);
  }

  /** Heals all links, restarts the crashed nodes, and corrects the clocks. */
  end(): void {
    const { links } = this.#options;
    this.#outages.stop();
    links.observers.splice(links.observers.indexOf(this.#observe), 1);
    links.healAll();
    for (const [region, skewMs] of this.#skewsMs) moveClocks(region, -skewMs);
    for (const [machine, region] of this.#crashed) restartIfDown(region, machine);
  }

  #skewClocks(): void {
    const { regions, random } = this.#options;
    for (const region of regions)
      this.#skew(region, randomPick(random, [-1, 1, 2 * randomFloat(random) - 1]) * (skewMsMax / 2));
  }

  /**
   * Lets the write that an outage has isolated win over the writes that follow it elsewhere. Skew that began earlier would do
   * that only for the region with the fastest clock, because its timestamps pull those of the other regions ahead.
   */
  #skewAgainst(isolated: Region): void {
    this.#aimsSkew = false;
    const skewMs = -randomInt(this.#options.random, skewMsMax / 2, skewMsMax);
    for (const region of this.#options.regions) if (region !== isolated) this.#skew(region, skewMs);
  }

  #skew(region: Region, byMs: number): void {
    const skewMs = Math.round(byMs);
    this.#skewsMs.set(region, skewMs);
    moveClocks(region, skewMs);
    this.#options.report(
      `The clock of ${region.region} was set ${skewMs < 0 ? 'back' : 'ahead'} by ${timeText(Math.abs(skewMs))}.`,
    );
  }

  /** Mostly one of the next few writes is hit, but a long test needs later ones too. */
  #drawWritesToSkip(): number {
    const { random } = this.#options;
    return randomInt(random, 0, randomPick(random, [0, 0, 1, 1, 3, 7, 30]));
  }

  #onFrame(frame: Uint8Array, from: RegionId): void {
    if (this.#left.aimed === 0) return;
    const { regions, kinds, latencyMs, random } = this.#options;
    const step = this.#newStepIn(frame, from);
    const possible = aimedKinds.filter((kind) => kinds.includes(kind));
    if (step === null || possible.length === 0 || this.#writesToSkip-- > 0) return;
    this.#left.aimed--;
    this.#writesToSkip = this.#drawWritesToSkip();
    const outage = {
      kind: randomPick(random, possible),
      region: regions.find(({ region }) => region === from) as Region,
      step,
    };
    // A slightly later outage lets the write reach some regions, and loses their confirmations.
    if (randomChance(random, 0.2)) this.#outages.later(randomInt(random, 0, 2 * latencyMs), () => this.#inject(outage));
    else this.#inject(outage);
  }

  /** Describes a step of one of the application's writes, if this frame is the first to carry that step of its sender. */
  #newStepIn(frame: Uint8Array, from: RegionId): string | null {
    const message = decodeLinkFrame(frame);
    if (message.kind !== 'entries' || message.region !== from) return null;
    const log = `${frame[1]} ${frame[2]} ${message.origin}`;
    const head = this.#heads.get(log) ?? 0;
    const news = message.entries.slice(Math.max(0, head + 1 - message.first));
    this.#heads.set(log, Math.max(head, message.first + message.entries.length - 1));
    return news.map(stepOf).find((step) => step !== null) ?? null;
  }

  #inject(outage: Outage): void {
    const { random, report } = this.#options;
    const { kind, region, step } = outage;
    if (region.isGone) return;
    const { short, medium, long } = durationsMs;
    const { min, max } = randomPick(
      random,
      step === null ? [short, short, medium, medium, long] : [short, medium, long, long, long],
    );
    const forMs = randomInt(random, min, max);
    const what = kind === 'restart' ? this.#crash(region, forMs) : this.#disturbLinks(outage, forMs);
    const when = step === null ? '' : `, just after ${region.region} had ${step}`;
    if (what !== null) report(`${what} for up to ${timeText(forMs)}${when}.`);
    if (step !== null && this.#aimsSkew) this.#skewAgainst(region);
  }

  /** Returns what has happened, or null if the links were already disturbed. */
  #disturbLinks({ kind, region: { region }, step }: Outage, forMs: number): string | null {
    const { links, regions, random } = this.#options;
    const isOpen = (other: Region): boolean =>
      other.region !== region &&
      !other.isGone &&
      (kind === 'cut' ? links.works(region, other.region) : links.isPrompt(region, other.region));
    const open = regions.filter(isOpen).map((other) => other.region);
    if (open.length === 0) return null;
    // A third region relays around one broken link, so an aimed outage affects all links of their region.
    const others = step === null && randomChance(random, 0.3) ? [randomPick(random, open)] : open;
    const outgoing = others.map((other): LinkEnds => [region, other]);
    if (kind === 'delay') {
      this.#outages.stall(links, outgoing, forMs);
      return `The replication from ${region} to ${others.join(' and ')} was delayed`;
    }
    this.#outages.cut(links, [...outgoing, ...others.map((other): LinkEnds => [other, region])], forMs);
    return `The region ${region} was cut off from ${others.join(' and ')}`;
  }

  /** Returns what has happened, or null if the nodes were already down. */
  #crash(region: Region, forMs: number): string | null {
    const { random } = this.#options;
    const running = [...region.machines.values()].filter(({ isUp }) => isUp);
    if (running.length === 0) return null;
    const machines = randomChance(random, 0.5) ? running : [randomPick(random, running)];
    const reset = randomChance(random, 0.5);
    for (const machine of machines) {
      this.#crashed.set(machine, region);
      this.#outages.crash(region, machine, { reset, forMs });
    }
    const names = machines.map(({ name }) => name).join(' and ');
    return `The node${machines.length > 1 ? 's' : ''} ${names} ${reset ? 'crashed' : 'lost power'}, and stayed down`;
  }
}

/** Describes what a region has done by logging the entry. Returns null if that concerns no write of the application. */
function stepOf(entry: Uint8Array): string | null {
  const { effects, fields } = decodeRegionEntry(entry);
  const about = (action: string, writes: readonly { readonly key: string }[]): string | null => {
    const write = writes.find(({ key }) => !ownKey.test(key));
    return write === undefined ? null : `${action} ${JSON.stringify(write.key)}`;
  };
  const message = fields?.global;
  if (message === undefined) return about('committed', effects);
  switch (message.kind) {
    case 'requests':
      return about('requested a global write of', message.requests);
    case 'promise':
      return 'begun to coordinate global writes';
    case 'proposal':
      return about('proposed a global write of', message.calls);
    case 'commit':
      return about('decided a global write of', [message]);
    case 'horizon':
      return null;
  }
}

function moveClocks({ machines }: Region, byMs: number): void {
  for (const { clock } of machines.values()) clock.jump(byMs);
}

export function timeText(ms: number): string {
  return ms < 1_000 ? `${Math.round(ms)} ms` : `${Number((ms / 1_000).toFixed(1))} s`;
}
