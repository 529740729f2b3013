import { randomInt, type RegionId, type SeededRandom } from '@skerry/base';
import { Line, type Break, type Links } from '@skerry/testing/internal';
import type { SlowLinksPlan } from './plan.ts';
import type { System } from '../system.ts';
import type { World } from '../world.ts';

/** The connections of a region do not all return at the same moment. */
const reconnectMsMax = 1_500;

interface FarLinesOptions {
  readonly plan: SlowLinksPlan;
  readonly links: Links;
  readonly random: SeededRandom;
}

/** The lines of the far region, which all pause or break together. */
export class FarLines {
  /** Since when all lines have worked, which may be in the near future. Infinite during a disturbance. */
  workingSinceMs = 0;
  /** Called when the pattern has broken the lines. */
  onBreak: () => void = () => {};
  readonly #system: System;
  readonly #options: FarLinesOptions;
  readonly #far: RegionId;
  readonly #peers: readonly RegionId[];
  readonly #lines: Line[] = [];
  #isPatternOver = false;

  constructor(system: System, options: FarLinesOptions) {
    const { plan, links } = options;
    const [far, ...others] = system.worlds.map(({ region }: World) => region) as [RegionId, ...RegionId[]];
    this.#system = system;
    this.#options = options;
    this.#far = far;
    this.#peers = others.slice(0, plan.lineCount);
    const shape = { bytesPerMs: plan.bytesPerMs, delayMs: plan.roundTripMs / 2 };
    for (const peer of others) {
      const [outbound, inbound] = [new Line(system.queue, shape), new Line(system.queue, shape)];
      links.setLine(far, peer, outbound);
      links.setLine(peer, far, inbound);
      this.#lines.push(outbound, inbound);
    }
  }

  /** The bytes on all lines, in both directions. */
  get transmittedBytes(): number {
    return this.#lines.reduce((sum, line) => sum + line.transmittedBytes, 0);
  }

  /** The share of the time in which the pattern lets the lines work. */
  get workingShare(): number {
    const { pattern } = this.#options.plan;
    return pattern.kind === 'steady' ? 1 : pattern.upMs / (pattern.upMs + pattern.forMs);
  }

  /** Leaves the far region only its planned lines, and links all other regions. */
  wire(): void {
    const { links } = this.#options;
    for (const pair of links.pairs) {
      const isMissing = pair.includes(this.#far) && !pair.some((region) => this.#peers.includes(region));
      links.setBreak(...pair, isMissing ? 'noticed' : null);
    }
  }

  disconnect(kind: Break): void {
    this.#system.trace.line(`fault the lines break (${kind})`);
    this.workingSinceMs = Number.POSITIVE_INFINITY;
    for (const line of this.#lines) line.break();
    for (const peer of this.#peers) this.#setBreak(peer, kind);
  }

  connect(): void {
    const { queue, trace } = this.#system;
    trace.line('fault the lines are repaired');
    this.workingSinceMs = queue.nowMs + reconnectMsMax;
    for (const peer of this.#peers)
      queue.after(randomInt(this.#options.random, 0, reconnectMsMax), () => this.#setBreak(peer, null));
  }

  /** Disturbs the lines periodically, until {@link endPattern}. */
  startPattern(): void {
    const { pattern } = this.#options.plan;
    const { queue } = this.#system;
    if (pattern.kind === 'steady') return;
    queue.after(pattern.upMs, () => {
      if (this.#isPatternOver) return;
      if (pattern.kind === 'pausing') this.pause();
      else {
        this.disconnect(pattern.isSilent ? 'silent' : 'noticed');
        this.onBreak();
      }
      queue.after(pattern.forMs, () => {
        if (pattern.kind === 'pausing') this.resume();
        else this.connect();
        this.startPattern();
      });
    });
  }

  /** A disturbance that has begun runs to its end. */
  endPattern(): void {
    this.#isPatternOver = true;
  }

  pause(): void {
    this.#system.trace.line('fault the lines pause');
    this.#system.sometimes.saw('slow line paused');
    this.workingSinceMs = Number.POSITIVE_INFINITY;
    for (const line of this.#lines) line.pause();
  }

  resume(): void {
    this.#system.trace.line('fault the lines resume');
    this.workingSinceMs = this.#system.queue.nowMs;
    for (const line of this.#lines) line.resume();
  }

  #setBreak(peer: RegionId, kind: Break | null): void {
    this.#options.links.setBreak(this.#far, peer, kind);
    this.#options.links.setBreak(peer, this.#far, kind);
  }
}
