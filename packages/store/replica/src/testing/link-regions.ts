import { nodeId, randomChance, randomShuffle, regionId, SeededRandom, type NodeId, type RegionId } from '@skerry/base';
import type { LinkEvents } from '../ports/link.ts';
import type { NodeCore } from '../node-core.ts';
import type { Now } from '../node/core-api.ts';
import type { Answer, Operation } from '@skerry/api';
import type { LinkEndpoint, LinkHarness } from './link-harness.ts';
import { nextTurn } from './link-endpoints.ts';
import { positionsOf, stateOf } from './regions-world.ts';
import { World, type Call } from './world.ts';

/** The faults to inject into a link's deliveries before they reach the node. */
export interface Distortion {
  duplicate: boolean;
  /** If true, every tenth delivery is followed by a replay of the earliest ones, up to `replayMax`. */
  replay: boolean;
  /** The fraction of deliveries that are lost. */
  drop: number;
  reorder: boolean;
}

/** How many deliveries are kept for replays, and how many are buffered before they are shuffled. */
const replayMax = 400;
const reorderCount = 8;

interface Node {
  readonly world: World;
  readonly name: NodeId;
  readonly endpoint: LinkEndpoint;
}

/**
 * Runs the nodes of several regions over real links. Time within a region is virtual, but it advances with the real
 * time that the links use.
 */
export class LinkedRegions {
  readonly distortion: Distortion = { duplicate: false, replay: false, drop: 0, reorder: false };
  /** The number of faults injected into deliveries so far. */
  distorted = 0;
  readonly regions: readonly RegionId[];
  /** The regions for which the link has acknowledged a published batch. */
  readonly logged: Set<RegionId> = new Set();
  readonly #nodes: Node[] = [];
  readonly #worlds: World[] = [];
  readonly #random = new SeededRandom(7);
  readonly #past: (() => void)[] = [];
  #held: (() => void)[] = [];
  #deliveries = 0;
  #calls = 0;
  #steppedMs: number = performance.now();
  #ended = false;

  private constructor(sizes: readonly number[]) {
    this.regions = sizes.map((_, i) => regionId(`region-${i + 1}`));
  }

  /** `sizes` is the number of nodes in each region. Resolves when every region has a leader and all links are up. */
  static async start(
    harness: LinkHarness,
    { sizes, hasLog }: { sizes: readonly number[]; hasLog: boolean },
  ): Promise<LinkedRegions> {
    const linked = new LinkedRegions(sizes);
    const up = new Set<string>();
    for (const [i, region] of linked.regions.entries()) {
      const endpoints = new Map<string, LinkEndpoint>();
      const others = linked.regions.filter((other) => other !== region).map((other) => ({ region: other, urls: [] }));
      const world = new World({
        nodeCount: sizes[i] ?? 1,
        region,
        regions: others,
        linkHasLog: hasLog,
        replicaBase: (i + 1) * 1_000,
        seed: i + 1,
        // Short intervals, because links go up and down quickly in these tests.
        timing: { linkHeartbeatMs: 50, linkRetryMs: 200 },
        onLink: (node, { frames, batches, subscriptions }) => {
          const link = endpoints.get(node)?.link;
          for (const frame of frames) link?.send(frame.region, frame.frame);
          for (const batch of batches) link?.log?.publish(batch);
          for (const { partition, origin, from } of subscriptions) link?.log?.subscribe(partition, origin, from);
        },
      });
      linked.#worlds.push(world);
      for (const name of world.names) {
        const events = linked.#eventsOf({ world, name, region }, (other, isUp) => {
          if (isUp) up.add(`${region}/${name} ${other}`);
          else up.delete(`${region}/${name} ${other}`);
        });
        const endpoint = await harness.start({ region, node: name, events });
        endpoints.set(name, endpoint);
        linked.#nodes.push({ world, name, endpoint });
      }
    }
    linked.#introduce();
    const links = linked.#nodes.length * (sizes.length - 1);
    await linked.until(
      'leaders and links',
      () => up.size === links && linked.#worlds.every((world) => world.leader() !== null),
    );
    return linked;
  }

  /** The endpoint of the region's first node. */
  endpoint(region: RegionId): LinkEndpoint {
    const node = this.#nodes.find(({ endpoint }) => endpoint.region === region);
    if (node === undefined) throw new Error(`no region ${region}`);
    return node.endpoint;
  }

  cut(a: RegionId, b: RegionId): void {
    this.#eachBetween(a, b, (endpoint, other) => endpoint.link.cut(other));
  }

  heal(a: RegionId, b: RegionId): void {
    this.#eachBetween(a, b, (endpoint, other) => endpoint.link.heal(other));
  }

  /** Sends a call to the region with this index, choosing its nodes round-robin. */
  call(region: number, operation: Operation): Call {
    const world = this.#world(region);
    return world.call(world.names[this.#calls++ % world.names.length] ?? nodeId('n1'), operation, {
      client: `c${region}`,
    });
  }

  async ask(region: number, operation: Operation): Promise<Answer> {
    const call = this.call(region, operation);
    await this.until('an answer', () => call.answer !== undefined);
    return call.answer as Answer;
  }

  /** True if all nodes of all regions have applied the same entries and have the same values. */
  isConverged(): boolean {
    const distinct = (of: typeof positionsOf): number =>
      new Set(this.#nodes.map(({ world, name }) => of(world, name))).size;
    return distinct(positionsOf) === 1 && distinct(stateOf) === 1;
  }

  /** Runs the regions until `fact` returns true. */
  async until(what: string, fact: () => boolean, timeoutMs = 20_000): Promise<void> {
    const deadlineMs = performance.now() + timeoutMs;
    while (!fact()) {
      if (performance.now() > deadlineMs) throw new Error(`waited ${timeoutMs} ms in vain: ${what}`);
      await this.#step();
    }
  }

  /** Stops delivering link events to the nodes. */
  end(): void {
    this.#ended = true;
  }

  #world(region: number): World {
    const world = this.#worlds[region];
    if (world === undefined) throw new Error(`no region ${region}`);
    return world;
  }

  /**
   * Advances virtual time by the real time that has passed, but at most 20 ms, because a long jump would look like a
   * failed leader.
   */
  async #step(): Promise<void> {
    const nowMs = performance.now();
    const steps = Math.min(20, Math.floor(nowMs - this.#steppedMs));
    if (steps > 0) this.#steppedMs = nowMs;
    for (let i = 0; i < steps; i++) for (const world of this.#worlds) world.step();
    if (!this.distortion.reorder || this.#held.length >= reorderCount) this.#release();
    await nextTurn();
  }

  #introduce(): void {
    for (const { endpoint } of this.#nodes) {
      const others = this.regions.filter((region) => region !== endpoint.region);
      const urls = (region: RegionId): string[] =>
        this.#nodes.filter((node) => node.endpoint.region === region).map((node) => node.endpoint.url);
      endpoint.link.setRegions(others.map((region) => ({ region, urls: urls(region) })));
    }
  }

  #eachBetween(a: RegionId, b: RegionId, order: (endpoint: LinkEndpoint, other: RegionId) => void): void {
    for (const { endpoint } of this.#nodes) {
      if (endpoint.region === a) order(endpoint, b);
      if (endpoint.region === b) order(endpoint, a);
    }
  }

  #eventsOf(
    { world, name, region: own }: { readonly world: World; readonly name: NodeId; readonly region: RegionId },
    onChange: (region: RegionId, isUp: boolean) => void,
  ): LinkEvents {
    const tell = (event: (core: NodeCore, now: Now) => void): void => {
      if (!this.#ended) world.linkEvent(name, event);
    };
    return {
      receive: (from, frame) => {
        const copy = Uint8Array.from(frame);
        this.#distort(() => tell((core, now) => core.receiveFrame(from, copy, now)));
      },
      entries: (batch) => {
        const copy = { ...batch, bytes: Uint8Array.from(batch.bytes) };
        this.#distort(() => tell((core, now) => core.receiveEntries(copy, now)));
      },
      published: (partition, origin, last) => {
        this.logged.add(own);
        tell((core, now) => core.published(partition, origin, last, now));
      },
      introduce: () => Uint8Array.of(0),
      admit: () => ({ pairing: 'any' }),
      regionUp: (region) => {
        onChange(region, true);
        tell((core, now) => core.regionUp(region, now));
      },
      regionDown: (region) => {
        onChange(region, false);
        tell((core, now) => core.regionDown(region, now));
      },
    };
  }

  #distort(deliver: () => void): void {
    const { duplicate, replay, drop, reorder } = this.distortion;
    this.#deliveries++;
    if (this.#past.length < replayMax) this.#past.push(deliver);
    if (drop > 0 && randomChance(this.#random, drop)) {
      this.distorted++;
      return;
    }
    if (reorder) {
      this.distorted++;
      this.#held.push(deliver);
      return;
    }
    deliver();
    if (duplicate) {
      this.distorted++;
      deliver();
    }
    if (replay && this.#deliveries % 10 === 0) {
      this.distorted += this.#past.length;
      for (const again of this.#past) again();
    }
  }

  #release(): void {
    const held = randomShuffle(this.#random, this.#held);
    this.#held = [];
    for (const deliver of held) deliver();
  }
}
