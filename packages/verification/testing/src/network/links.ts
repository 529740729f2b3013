import { assertPresent, randomChance, randomPick, type RegionId, type SeededRandom } from '@skerry/base';
import { decodeLinkFrame, type LinkEffects } from '@skerry/replica';
import type { Line } from './line.ts';
import { LinkLogs } from './link-logs.ts';
import type { Machine } from '../machines/machine.ts';
import { draw, type Range } from '../time/range.ts';
import type { Environment } from '../environment.ts';
import type { Region } from './region.ts';

/** Both ends are notified of a `noticed` break. A `silent` break drops frames while the link appears to work. */
export type Break = 'noticed' | 'silent';

/** One direction between two regions. */
interface Direction {
  readonly from: RegionId;
  readonly to: RegionId;
  cut: boolean;
  /** The time at which the latest cut began. */
  cutAtMs: number;
  /** A lasting break, which is independent of `cut` and outlasts `healAll`. */
  broken: Break | null;
  /** If true, frames are held back but not lost. */
  stalled: boolean;
  readonly held: (() => void)[];
  /** The earliest and the most recent frames, kept for replays. */
  readonly first: Uint8Array[];
  readonly last: Uint8Array[];
  /** The arrival time of each sending machine's latest frame. */
  readonly lastArrivalMs: Map<string, number>;
  /** The time at which the link will have transmitted everything sent so far. */
  freeAtMs: number;
  /** If set, it replaces the shape's delay and bandwidth. */
  line: Line | null;
}

export interface LinkShape {
  readonly delayMs: Range;
  /** The bandwidth of each direction. If absent, it is unlimited. */
  readonly bytesPerMs?: number;
  /** The chance that one frame is lost, repeated or late while that fault is on. */
  readonly frameFaultChance: number;
  /** If true, nodes notice a cut and its end immediately, and not after a timeout and a new dial. */
  readonly isNoticedImmediately?: boolean;
  /** A sender leaves a node that has been paused for this long. If absent, it stays, which is worse than any real link. */
  readonly redialAfterMs?: number;
}

export interface LinksOptions {
  readonly shared: Environment;
  readonly shape: LinkShape;
  readonly random: SeededRandom;
  readonly regions: readonly Region[];
  /** Called after a cut has begun or ended. */
  readonly onCutChanged?: () => void;
}

const keptMax = 60;
/** The size of the send queue. Further frames are dropped, as on the production link. */
const unsentBytesMax = 16 * 1_024 * 1_024;

/**
 * Simulates the links between regions, as defined in `replica/src/ports/link.ts`. It delivers frames to some node of
 * the other region, in order unless a fault is active. A link with a log also carries batches. The port guarantees
 * nothing about delivery, so a fault may drop, duplicate, delay or replay a frame, but never corrupts it.
 */
export class Links {
  readonly faults = { loss: false, duplicates: false, reordering: false };
  readonly logs: LinkLogs;
  /** Called with each frame that leaves a region. */
  readonly observers: ((frame: Uint8Array, direction: { readonly from: RegionId; readonly to: RegionId }) => void)[] =
    [];
  /** The regions that get no frames with log entries or digests, and so cannot catch up through frames. */
  readonly starved: Set<RegionId> = new Set();
  readonly #options: LinksOptions;
  readonly #directions: Map<string, Direction> = new Map();
  /** The node at the other end, by `machine|region`. */
  readonly #targets: Map<string, Machine> = new Map();
  /** The regions that each process has been notified are up. */
  readonly #up: Set<string> = new Set();

  constructor(options: LinksOptions) {
    this.#options = options;
    for (const { region: from } of options.regions) {
      for (const { region: to } of options.regions) {
        if (from !== to)
          this.#directions.set(`${from}|${to}`, {
            from,
            to,
            cut: false,
            cutAtMs: 0,
            broken: null,
            stalled: false,
            held: [],
            first: [],
            last: [],
            lastArrivalMs: new Map(),
            freeAtMs: 0,
            line: null,
          });
      }
    }
    this.logs = new LinkLogs({ ...options, isCut: (from, to) => isBlocked(this.#direction(from, to)) });
  }

  get pairs(): readonly (readonly [RegionId, RegionId])[] {
    return [...this.#directions.values()].map(({ from, to }) => [from, to] as const);
  }

  /** True if no frame is in flight, provided that none is reordered or stalled. */
  get isIdle(): boolean {
    const { nowMs } = this.#options.shared.queue;
    return [...this.#directions.values()].every(({ lastArrivalMs }) =>
      [...lastArrivalMs.values()].every((atMs) => atMs < nowMs),
    );
  }

  carry(from: RegionId, machine: Machine, { frames, batches, subscriptions }: LinkEffects): void {
    for (const { region, frame } of frames) {
      const direction = this.#directions.get(`${from}|${region}`);
      if (direction !== undefined) this.#send(direction, machine, frame);
    }
    for (const batch of batches) this.logs.publish(machine, batch);
    for (const subscription of subscriptions) this.logs.subscribe({ region: from, machine }, subscription);
  }

  /** Connects a newly started process to all regions that it can reach. */
  started(region: RegionId, machine: Machine): void {
    for (const { region: other } of this.#options.regions) {
      if (other !== region) this.#targets.delete(`${machine.name}|${other}`);
      if (other !== region) this.#tell(machine, { region: other, up: true });
    }
  }

  /** Blocks all frames from `from` to `to`. Both sides notice after a delay. */
  cut(from: RegionId, to: RegionId): void {
    const direction = this.#direction(from, to);
    if (direction.cut) return;
    direction.cut = true;
    direction.cutAtMs = this.#options.shared.queue.nowMs;
    this.#tellBoth(direction, false);
    this.#options.onCutChanged?.();
  }

  /** True if the direction has been cut without interruption since `sinceMs`. */
  isCutSince(from: RegionId, to: RegionId, sinceMs: number): boolean {
    const { cut, cutAtMs } = this.#direction(from, to);
    return cut && cutAtMs <= sinceMs;
  }

  heal(from: RegionId, to: RegionId): void {
    const direction = this.#direction(from, to);
    if (!direction.cut) return;
    direction.cut = false;
    if (!this.#direction(to, from).cut) this.#tellBoth(direction, true);
    this.#options.onCutChanged?.();
  }

  /** Sets a lasting break in one direction, or repairs it if `broken` is null. */
  setBreak(from: RegionId, to: RegionId, broken: Break | null): void {
    const direction = this.#direction(from, to);
    const wasOpen = this.#seemsOpen(from, to);
    direction.broken = broken;
    if (this.#seemsOpen(from, to) !== wasOpen) this.#tellBoth(direction, !wasOpen);
  }

  setLine(from: RegionId, to: RegionId, line: Line): void {
    this.#direction(from, to).line = line;
  }

  /** True if frames pass in both directions. */
  works(one: RegionId, other: RegionId): boolean {
    return !isBlocked(this.#direction(one, other)) && !isBlocked(this.#direction(other, one));
  }

  /** True if frames pass in both directions, and none is held back. */
  isPrompt(one: RegionId, other: RegionId): boolean {
    return this.works(one, other) && !this.#direction(one, other).stalled && !this.#direction(other, one).stalled;
  }

  stall(from: RegionId, to: RegionId): void {
    this.#direction(from, to).stalled = true;
  }

  goOn(from: RegionId, to: RegionId): void {
    const direction = this.#direction(from, to);
    direction.stalled = false;
    for (const run of direction.held.splice(0)) run();
  }

  /** Delivers the recorded frames of one direction again, oldest first. */
  replay(from: RegionId, to: RegionId): void {
    const direction = this.#direction(from, to);
    const { queue, sometimes } = this.#options.shared;
    let afterMs = 0;
    for (const frame of [...direction.first, ...direction.last]) {
      queue.after((afterMs += 0.2), () => {
        this.#noteReplay(direction, frame);
        this.#deliver(direction, null, frame);
      });
    }
    if (afterMs > 0) sometimes.saw('link replayed');
  }

  /** Keeps the frames that a region has sent so far out of later replays. */
  forgetFrames(from: RegionId): void {
    for (const [sender, to] of this.pairs) {
      if (sender !== from) continue;
      const { first, last } = this.#direction(from, to);
      first.length = last.length = 0;
    }
  }

  healAll(): void {
    this.faults.loss = false;
    this.faults.duplicates = false;
    this.faults.reordering = false;
    for (const { from, to } of this.#directions.values()) {
      this.goOn(from, to);
      this.heal(from, to);
    }
    this.logs.heal();
  }

  #send(direction: Direction, machine: Machine, frame: Uint8Array): void {
    const { random, shape } = this.#options;
    if (isBlocked(direction) || (this.starved.has(direction.to) && hasData(frame))) return;
    // Copy the frame, as the production link does, because it may be a view of a buffer that the node reuses.
    const own = frame.slice();
    for (const observe of this.observers) observe(own, direction);
    if (direction.first.length < keptMax) direction.first.push(own);
    else {
      direction.last.push(own);
      if (direction.last.length > 2 * keptMax) direction.last.splice(0, keptMax);
    }
    const happens = (on: boolean): boolean => on && randomChance(random, shape.frameFaultChance);
    const { sometimes } = this.#options.shared;
    if (happens(this.faults.loss)) return sometimes.saw('frame of a link lost');
    this.#carry(direction, machine, own);
    if (!happens(this.faults.duplicates)) return;
    sometimes.saw('frame of a link repeated');
    this.#carry(direction, machine, own);
  }

  #carry(direction: Direction, machine: Machine, frame: Uint8Array): void {
    const {
      random,
      shape,
      shared: { queue, sometimes },
    } = this.#options;
    const { line } = direction;
    if (line !== null) {
      if (line.queuedBytes > unsentBytesMax) return sometimes.saw('link full');
      return line.send(frame.length, () => this.#deliver(direction, machine, frame));
    }
    const { bytesPerMs = Number.POSITIVE_INFINITY } = shape;
    direction.freeAtMs = Math.max(direction.freeAtMs, queue.nowMs);
    if ((direction.freeAtMs - queue.nowMs) * bytesPerMs > unsentBytesMax) return sometimes.saw('link full');
    direction.freeAtMs += frame.length / bytesPerMs;
    let atMs = direction.freeAtMs + draw(random, shape.delayMs);
    if (this.faults.reordering && randomChance(random, shape.frameFaultChance)) {
      sometimes.saw('frame of a link late');
      atMs += random.uint32() % 800;
    } else {
      atMs = Math.max(atMs, direction.lastArrivalMs.get(machine.name) ?? 0);
      direction.lastArrivalMs.set(machine.name, atMs);
    }
    queue.at(atMs, () => this.#deliver(direction, machine, frame));
  }

  #deliver(direction: Direction, sender: Machine | null, frame: Uint8Array): void {
    if (isBlocked(direction)) return;
    if (direction.stalled) {
      direction.held.push(() => this.#deliver(direction, sender, frame));
      return;
    }
    const { trace } = this.#options.shared;
    const receiver = this.#target(direction, sender);
    if (receiver === null) return;
    trace.bytes(() => `${direction.from} >> ${receiver.name} ${describe(frame)}`, frame);
    receiver.receive(receiver.life, () => receiver.loop.linkEvents.receive(direction.from, frame));
  }

  /**
   * Returns the receiver of a sender's frames. It usually stays the same node while that node is running, is not
   * stranded and is a member.
   */
  #target({ to }: Direction, sender: Machine | null): Machine | null {
    const { random } = this.#options;
    const name = `${sender?.name ?? ''}|${to}`;
    const known = sender === null ? undefined : this.#targets.get(name);
    const { machines, members } = this.#region(to);
    const { redialAfterMs = Infinity } = this.#options.shape;
    const takes = (machine: Machine): boolean =>
      machine.isUp && !machine.isStranded && members.has(machine.name) && machine.pausedMs < redialAfterMs;
    if (known !== undefined && takes(known) && !randomChance(random, 0.01)) return known;
    const able = [...machines.values()].filter(takes);
    if (able.length === 0) return null;
    const target = randomPick(random, able);
    this.#targets.set(name, target);
    return target;
  }

  #seemsOpen(one: RegionId, other: RegionId): boolean {
    const both = [this.#direction(one, other), this.#direction(other, one)];
    return both.every(({ cut, broken }) => !cut && broken !== 'noticed');
  }

  #tellBoth({ from, to }: Direction, up: boolean): void {
    for (const [region, other] of [
      [from, to],
      [to, from],
    ] as const) {
      for (const machine of this.#region(region).machines.values()) this.#tell(machine, { region: other, up });
    }
  }

  #tell(machine: Machine, { region, up }: { region: RegionId; up: boolean }): void {
    const {
      random,
      shape,
      shared: { queue },
    } = this.#options;
    const { life } = machine;
    const noticeMs = up ? 2 * draw(random, shape.delayMs) + (random.uint32() % 100) : 200 + (random.uint32() % 2_500);
    queue.after(shape.isNoticedImmediately === true ? 0 : noticeMs, () => {
      if (machine.life !== life || !machine.isUp) return;
      const isOpen = this.#seemsOpen(machine.region, region);
      const name = `${machine.label}|${region}`;
      if (isOpen !== up || this.#up.has(name) === up) return;
      if (up) this.#up.add(name);
      else this.#up.delete(name);
      machine.receive(life, () => {
        if (up) machine.loop.linkEvents.regionUp(region);
        else machine.loop.linkEvents.regionDown(region);
      });
    });
  }

  /** Updates the coverage counter if a replayed frame has entries that the receiver already has and must drop. */
  #noteReplay({ to }: Direction, frame: Uint8Array): void {
    const message = decodeLinkFrame(frame);
    if (message.kind !== 'entries') return;
    const last = message.first + message.entries.length - 1;
    const isKnown = [...this.#region(to).machines.values()].some(({ core }) =>
      core?.status
        .seen()
        .partitions.some(({ positions }) =>
          positions.some(({ origin, sequence }) => origin === message.origin && sequence >= last),
        ),
    );
    if (isKnown) this.#options.shared.sometimes.saw('replayed entries dropped');
  }

  #region(region: RegionId): Region {
    return assertPresent(
      this.#options.regions.find((one) => one.region === region),
      'a region',
      { region },
    );
  }

  #direction(from: RegionId, to: RegionId): Direction {
    return assertPresent(this.#directions.get(`${from}|${to}`), 'a direction', { from, to });
  }
}

function isBlocked({ cut, broken }: Direction): boolean {
  return cut || broken !== null;
}

function hasData(frame: Uint8Array): boolean {
  const message = decodeLinkFrame(frame);
  if (message.kind === 'parcels') return message.parcels.some((parcel) => hasData(parcel.frame));
  return ['entries', 'entryPart', 'digests', 'pagePart'].includes(message.kind);
}

function describe(frame: Uint8Array): string {
  const message = decodeLinkFrame(frame);
  const partition = (frame[1] as number) * 256 + (frame[2] as number);
  switch (message.kind) {
    case 'entries':
      return `p${partition} ${message.kind} ${message.origin} ${message.first}+${message.entries.length}`;
    case 'pull':
      return `p${partition} pull ${message.origin} from ${message.from}${message.again ? ' again' : ''}`;
    case 'heartbeat':
      return `p${partition} heartbeat ${message.positions.map(({ origin, applied }) => `${origin}:${applied}`).join(' ')}`;
    default:
      return `p${partition} ${message.kind}`;
  }
}
