import { regionId, SeededRandom, type NodeId, type RegionId } from '@skerry/base';
import type { LogBatch } from '../ports/link.ts';
import type { LinkEffects, NodeLimits, NodeTiming } from '../node/core-api.ts';
import type { Answer, ControlOperation, Operation } from '@skerry/api';
import { decodeLinkFrame, partitionOfFrame, type LinkMessage } from '../regions/frames/link-message.ts';
import { previousRelease } from '../state/upgrades/cluster-version.ts';
import { handshakeFeatures } from '../messages/announcement.ts';
import { encodeParcels } from '../messages/parcel.ts';
import { World, type Call } from './world.ts';

export interface RegionsOptions {
  /** The number of nodes in each region. */
  readonly nodes?: readonly number[];
  readonly partitionCount?: number;
  /** See `CoreOptions`. */
  readonly replication?: number;
  readonly seed?: number;
  readonly timing?: Partial<NodeTiming>;
  readonly limits?: Partial<NodeLimits>;
  /** If true, the link has a log, as with NATS. Otherwise it carries only frames. */
  readonly linkHasLog?: boolean;
  /** The number of frames lost per 1,000. */
  readonly lossPerMille?: number;
  readonly duplicatesPerMille?: number;
  readonly delayMsMax?: number;
  /** A fixed delay for every frame, added to the random delay of up to `delayMsMax`. */
  readonly frameDelayMs?: number;
  /** The regions that start as part of a cluster that is not finalized. It is read whenever a node starts. */
  readonly upgraded?: readonly string[];
  /** The regions whose setting `voting` is false. It is read whenever a node starts. */
  readonly nonVoters?: readonly string[];
  /**
   * Returns the features in a node's handshake, and is called for each connection. The default is those of this
   * release.
   */
  readonly featuresOf?: (region: RegionId, node: NodeId) => readonly string[];
  /** See `CoreOptions`. */
  readonly history?: boolean;
  /**
   * How many regions, counted from r1, know each other at the start. The rest know no other region. The default is all.
   */
  readonly joined?: number;
}

/** A link that delivers frames in order, at a limited rate, and queues the rest. */
export interface SlowLine {
  readonly kbitPerSecond: number;
  readonly roundTripMs: number;
}

interface InFlight {
  readonly from: RegionId;
  readonly to: RegionId;
  readonly frame: Uint8Array;
  readonly atMs: number;
}

/**
 * Simulates several regions (r1, r2, …) in one process and in virtual time, over a link into which a test can inject
 * faults.
 */
export class RegionsWorld {
  readonly regions: readonly RegionId[];
  readonly #worlds: Map<RegionId, World> = new Map();
  readonly #options: RegionsOptions;
  readonly #random: SeededRandom;
  readonly #cuts: Set<string> = new Set();
  /** By direction: the slow lines, and when each will have transmitted all that was sent. */
  readonly #lines: Map<string, SlowLine & { freeAtMs: number }> = new Map();
  #inFlight: InFlight[] = [];
  /** The link's logs: batches by partition and origin. */
  readonly logs: Map<string, LogBatch[]> = new Map();
  readonly #subscriptions: Map<
    string,
    { readonly region: RegionId; readonly node: NodeId; readonly log: string; at: number }
  > = new Map();
  /** What each region has sent, lost frames included. */
  readonly sent: Map<RegionId, { frames: number; bytes: number }> = new Map();
  /** A message filter. A frame is dropped if it returns false, also if it comes through other regions. */
  passes: (from: RegionId, to: RegionId, message: LinkMessage, partition: number) => boolean = () => true;
  /** If false, parcels are lost until {@link heal}, so that regions learn only what their neighbors have applied. */
  relaysWork = true;
  /** If true, the link's logs deliver nothing and report no error (nats-server #8630). */
  logsStall = false;
  #nowMs = 0;

  constructor(options: RegionsOptions = {}) {
    this.#options = options;
    const sizes = options.nodes ?? [3, 3];
    this.regions = sizes.map((_, index) => regionId(`r${index + 1}`));
    this.#random = new SeededRandom(options.seed ?? 1);
    sizes.forEach((nodeCount, index) => {
      const region = this.regions[index] as RegionId;
      const joined = index < (options.joined ?? sizes.length);
      const others = joined
        ? this.regions.filter((other, at) => other !== region && at < (options.joined ?? sizes.length))
        : [];
      this.#worlds.set(
        region,
        new World({
          nodeCount,
          region,
          regions: others.map((other) => ({ region: other, urls: [`ws://${other}`] })),
          replicaBase: (index + 1) * 1_000,
          seed: (options.seed ?? 1) * 31 + index,
          partitionCount: options.partitionCount ?? 1,
          ...(options.replication === undefined ? {} : { replication: options.replication }),
          linkHasLog: options.linkHasLog ?? false,
          history: options.history ?? false,
          timing: options.timing ?? {},
          limits: options.limits ?? {},
          get voting() {
            return options.nonVoters?.includes(region) !== true;
          },
          get initialRelease() {
            return options.upgraded?.includes(region) ? previousRelease : undefined;
          },
          featuresOf: (node) => options.featuresOf?.(region, node) ?? handshakeFeatures,
          onLink: (node, effects) => this.#carry(region, node, effects),
        }),
      );
    });
  }

  get nowMs(): number {
    return this.#nowMs;
  }

  world(region: string): World {
    const world = this.#worlds.get(region as RegionId);
    if (world === undefined) throw new Error(`no region ${region}`);
    return world;
  }

  awaitLeaders(): void {
    const count = this.#options.partitionCount ?? 1;
    this.until(
      () =>
        [...this.#worlds.values()].every((world) =>
          Array.from({ length: count }, (_, p) => world.leader(p)).every((leader) => leader !== null),
        ),
      20_000,
      'leaders',
    );
  }

  /** Sends a call to a region, at node `n1` unless `options.node` is set. */
  call(
    region: string,
    operation: Operation | ControlOperation,
    options: Parameters<World['call']>[2] & { node?: string } = {},
  ): Call {
    return this.world(region).call(options.node ?? 'n1', operation, options);
  }

  settle(call: Call, limitMs = 20_000): Answer {
    this.until(() => call.answer !== undefined, limitMs, 'an answer');
    return call.answer as Answer;
  }

  ask(
    region: string,
    operation: Operation | ControlOperation,
    options: Parameters<World['call']>[2] & { node?: string } = {},
  ): Answer {
    return this.settle(this.call(region, operation, options));
  }

  cut(a: string, b: string): void {
    this.#cuts.add(`${a}|${b}`).add(`${b}|${a}`);
    this.#inFlight = this.#inFlight.filter(({ from, to }) => !this.isCut(from, to));
    for (const [direction, line] of this.#lines) if (this.#cuts.has(direction)) line.freeAtMs = 0;
    for (const [one, other] of [
      [a, b],
      [b, a],
    ] as const)
      this.#tell(one, (core, now) => core.regionDown(regionId(other), now));
  }

  setLine(a: string, b: string, line: SlowLine): void {
    for (const direction of [`${a}|${b}`, `${b}|${a}`]) this.#lines.set(direction, { ...line, freeAtMs: 0 });
  }

  /** The slow lines deliver nothing for `ms`, and lose nothing. */
  stallLines(ms: number): void {
    for (const line of this.#lines.values()) line.freeAtMs = Math.max(line.freeAtMs, this.#nowMs) + ms;
    this.#inFlight = this.#inFlight.map((one) =>
      this.#lines.has(`${one.from}|${one.to}`) ? { ...one, atMs: one.atMs + ms } : one,
    );
  }

  /** Drops all frames in one direction of a link until {@link heal}, and tells neither region. */
  blackhole(from: string, to: string): void {
    this.#cuts.add(`${from}|${to}`);
  }

  heal(): void {
    const cuts = [...this.#cuts];
    this.relaysWork = true;
    this.#cuts.clear();
    for (const cut of cuts) {
      const [one, other] = cut.split('|') as [string, string];
      this.#tell(one, (core, now) => core.regionUp(regionId(other), now));
    }
  }

  isCut(a: string, b: string): boolean {
    return this.#cuts.has(`${a}|${b}`);
  }

  stopRegion(region: string): void {
    for (const name of this.world(region).names) if (this.world(region).isUp(name)) this.world(region).crash(name);
  }

  startRegion(region: string): void {
    for (const name of this.world(region).names) if (!this.world(region).isUp(name)) this.world(region).start(name);
  }

  until(condition: () => boolean, limitMs = 20_000, what = 'condition'): void {
    const end = this.#nowMs + limitMs;
    while (!condition()) {
      if (this.#nowMs >= end) throw new Error(`${what} does not hold after ${limitMs} ms of virtual time`);
      this.step();
    }
  }

  run(ms: number): void {
    const end = this.#nowMs + ms;
    while (this.#nowMs < end) this.step();
  }

  /** Advances the clocks of all regions without running any turns. */
  skip(ms: number): void {
    for (const world of this.#worlds.values()) world.skip(ms);
  }

  step(): void {
    this.#nowMs++;
    const due = this.#inFlight.filter(({ atMs }) => atMs <= this.#nowMs);
    if (due.length > 0) this.#inFlight = this.#inFlight.filter(({ atMs }) => atMs > this.#nowMs);
    for (const { from, to, frame } of due) {
      const world = this.world(to);
      const names = world.names.filter((name) => world.isUp(name));
      if (names.length === 0) continue;
      const name = names[this.#random.uint32() % names.length] as NodeId;
      world.linkEvent(name, (core, now) => core.receiveFrame(from, frame, now));
    }
    if (!this.logsStall) this.#deliverLogs();
    for (const world of this.#worlds.values()) world.step();
  }

  /** The keys and values of each running node, as `list` returns them. */
  states(): Map<string, string> {
    const states = new Map<string, string>();
    for (const [region, world] of this.#worlds) {
      for (const name of world.names) if (world.isUp(name)) states.set(`${region}/${name}`, stateOf(world, name));
    }
    return states;
  }

  /** True if all running nodes have applied the same entries of all logs and have the same values. */
  isConverged(): boolean {
    return this.#agreeOn(positionsOf) && this.#agreeOn(stateOf);
  }

  /** Stops at the first difference, because tests poll {@link isConverged} in every step. */
  #agreeOn(describe: (world: World, name: NodeId) => string): boolean {
    let first: string | null = null;
    for (const world of this.#worlds.values())
      for (const name of world.names) {
        if (!world.isUp(name)) continue;
        const description = describe(world, name);
        first ??= description;
        if (description !== first) return false;
      }
    return first !== null;
  }

  #tell(region: string, event: Parameters<World['linkEvent']>[1]): void {
    for (const name of this.world(region).names) this.world(region).linkEvent(name, event);
  }

  #carry(from: RegionId, node: NodeId, { frames, batches, subscriptions }: LinkEffects): void {
    const { lossPerMille = 0, duplicatesPerMille = 0, delayMsMax = 5, frameDelayMs = 0 } = this.#options;
    const happens = (perMille: number): boolean => this.#random.uint32() % 1_000 < perMille;
    const sent = this.sent.get(from) ?? { frames: 0, bytes: 0 };
    this.sent.set(from, sent);
    for (const { region: to, frame: whole } of frames) {
      sent.frames++;
      sent.bytes += whole.length;
      if (this.isCut(from, to) || !this.#worlds.has(to) || happens(lossPerMille)) continue;
      const frame = this.#filtered(from, to, whole);
      if (frame === null) continue;
      const line = this.#lines.get(`${from}|${to}`);
      if (line !== undefined) {
        line.freeAtMs = Math.max(line.freeAtMs, this.#nowMs) + (8 * frame.length) / line.kbitPerSecond;
        this.#inFlight.push({ from, to, frame: frame.slice(), atMs: line.freeAtMs + line.roundTripMs / 2 });
        continue;
      }
      const copies = happens(duplicatesPerMille) ? 2 : 1;
      for (let i = 0; i < copies; i++)
        this.#inFlight.push({
          from,
          to,
          frame: frame.slice(),
          atMs: this.#nowMs + 1 + frameDelayMs + (this.#random.uint32() % delayMsMax),
        });
    }
    for (const batch of batches) {
      const log = this.logs.get(nameOf(batch)) ?? [];
      this.logs.set(nameOf(batch), [...log, batch]);
      this.world(from).linkEvent(node, (core, now) => core.published(batch.partition, batch.origin, batch.last, now));
    }
    for (const { partition, origin, from: position } of subscriptions) {
      const log = nameOf({ partition, origin: origin.origin });
      const key = `${from}/${node}/${log}`;
      if (position === null) this.#subscriptions.delete(key);
      else this.#subscriptions.set(key, { region: from, node, log, at: 0 });
    }
  }

  /** Applies {@link passes} to a frame, and to the parcels that it brings to their destination. */
  #filtered(from: RegionId, to: RegionId, frame: Uint8Array): Uint8Array | null {
    const message = decodeLinkFrame(frame);
    if (!this.passes(from, to, message, partitionOfFrame(frame) ?? -1)) return null;
    if (message.kind !== 'parcels') return frame;
    if (!this.relaysWork) return null;
    return encodeParcels(
      message.parcels.filter((one) => one.path.length > 0 || this.#filtered(one.from, to, one.frame) !== null),
    );
  }

  /** The number of the link's logs that the region reads. */
  subscriptionCount(region: string): number {
    return [...this.#subscriptions.values()].filter((subscription) => subscription.region === region).length;
  }

  #deliverLogs(): void {
    for (const subscription of this.#subscriptions.values()) {
      const batch = this.logs.get(subscription.log)?.[subscription.at];
      if (batch === undefined || this.isCut(subscription.region, batch.region)) continue;
      subscription.at++;
      this.world(subscription.region).linkEvent(subscription.node, (core, now) => core.receiveEntries(batch, now));
    }
  }
}

function nameOf({ partition, origin }: { readonly partition: number; readonly origin: number }): string {
  return `${partition}/${origin}`;
}

export function positionsOf(world: World, name: NodeId): string {
  const { partitions } = world.core(name).status.seen();
  return partitions
    .map(({ positions }) =>
      positions
        .filter(({ sequence }) => sequence > 0)
        .map(({ origin, sequence }) => `${origin}:${sequence}`)
        .sort()
        .join(),
    )
    .join(' ');
}

export function stateOf(world: World, name: NodeId): string {
  const lines: string[] = [];
  let after = '';
  for (;;) {
    const call = world.call(
      name,
      { kind: 'list', prefix: '', after, limit: 1_000, consistent: false, keysOnly: false },
      // Without time to wait, a quiet partition responds at once too.
      { client: 'lister', timeoutMs: 0 },
    );
    world.linkEvent(name, (core, now) => world.deliver(name, core.flush(now)));
    const answer = call.answer;
    if (answer?.kind !== 'list') throw new Error('a list is answered at once');
    for (const { key, value, view, version } of answer.entries)
      lines.push(JSON.stringify([key, value && base64(value), version, view], comparable));
    if (answer.next === null) return lines.join('\n');
    after = answer.next;
  }
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64');
}

function comparable(_: string, value: unknown): unknown {
  if (value instanceof Uint8Array) return base64(value);
  // Ignore the causal context, because equal values can differ in how far it was compacted.
  return typeof value === 'object' && value !== null && 'context' in value ? { ...value, context: null } : value;
}

/** A filter for {@link RegionsWorld.passes}: `region` gets only the first page of values of anti-entropy, whole or in parts. */
export function firstPageOnly(region: string): RegionsWorld['passes'] {
  let first: unknown;
  return (_from, to, message) => {
    if (to !== region || (message.kind !== 'values' && message.kind !== 'pagePart')) return true;
    const page = message.kind === 'values' ? message : message.transfer;
    return page === (first ??= page);
  };
}
