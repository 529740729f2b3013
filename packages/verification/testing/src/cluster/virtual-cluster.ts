import { inspect } from 'node:util';
import {
  assertPresent,
  nodeId,
  regionId,
  SeededRandom,
  type RegionId,
  checkOptions,
  unknownOptionError,
} from '@skerry/base';
import { connectWith, type Client } from '@skerry/client';
import { currentRelease } from '@skerry/replica';
import { ClientListeners } from '../clients/client-listeners.ts';
import type { Environment } from '../environment.ts';
import type { Machine } from '../machines/machine.ts';
import { urlsOf } from '../machines/settings.ts';
import { Links } from '../network/links.ts';
import { Region } from '../network/region.ts';
import { Driver } from '../time/driver.ts';
import { EventQueue } from '../time/event-queue.ts';
import type { Range } from '../time/range.ts';
import type { Cluster, ClusterConnectOptions } from './api.ts';
import { ClientHost } from './client-host.ts';
import {
  hasQuorum,
  obstacleToConvergence,
  obstacleToFounding,
  obstacleToServing,
  obstacleToVoting,
} from './conditions.ts';
import { defaultRegions, nodeNamesOf, type VirtualClusterOptions } from './options.ts';

interface Credentials {
  readonly accessToken?: string | undefined;
}

const noTime = { min: 0, max: 0 };
const nodeLatencyMs = 1;
const startMsMax = 30_000;
/** A change of the voters can wait for the previous one, which takes about 17 seconds. */
const voteMsMax = 60_000;
const wallMsMax = Date.UTC(3_000);
const convergeMsDefault = 10_000;

/**
 * Real nodes on disks and networks that take no time, unless an option delays them, so a call completes without any time
 * passing. Timers fire only while a method of this class waits, unless the cluster follows real time.
 */
export class VirtualCluster implements Cluster {
  readonly regions: readonly Region[];
  readonly links: Links;
  protected readonly queue: EventQueue = new EventQueue();
  protected readonly driver: Driver = new Driver(this.queue);
  protected readonly listeners: ClientListeners;
  /** The wall clock that the cluster's clients have, if it is not `Date.now()`. */
  protected clientWallMs: (() => number) | undefined;
  readonly #options: VirtualClusterOptions;
  readonly #shared: Environment = { queue: this.queue, trace: { bytes: () => {} }, sometimes: { saw: () => {} } };
  readonly #random: SeededRandom;
  readonly #hosts: ClientHost[] = [];
  readonly #clients = new Map<Client, ClientHost>();
  /** The pairs of regions, by {@link pairName}, whose current cut lets clients pass. */
  readonly #replicationCuts = new Map<string, readonly [RegionId, RegionId]>();
  /** How many clients have connected in each region. */
  readonly #connectCounts = new Map<string, number>();
  #closed: Promise<void> | null = null;

  constructor(options: VirtualClusterOptions) {
    this.#options = options;
    this.#random = new SeededRandom(options.seed ?? 1);
    const counts = Object.entries(options.regions ?? defaultRegions);
    this.regions = counts.map(([name, count], index) => this.#newRegion(regionId(name), count, index));
    this.links = new Links({
      shared: this.#shared,
      shape: { delayMs: this.#farDelayMs, frameFaultChance: 0, isNoticedImmediately: true },
      random: this.#random.fork(),
      regions: this.regions,
      onCutChanged: () => this.#updateClientCuts(),
    });
    this.listeners = new ClientListeners(this.#shared, this.#machines);
  }

  /** The monotonic clock of the clients. */
  get nowMs(): number {
    return this.driver.nowMs;
  }

  /** The wall clock of the first node. */
  get wallMs(): number {
    return assertPresent(this.#machines[0], 'a node').clock.wallMs;
  }

  /** Starts all nodes, and runs their elections and first exchanges in virtual time. */
  async start({ isRealTime }: { readonly isRealTime: boolean }): Promise<this> {
    const { release = currentRelease, wallMs } = this.#options;
    // A faked date can be 0.
    const readWallMs = (): number => Math.max(wallMs ?? Date.now(), startMsMax);
    // The clocks begin in the past, so that no timestamp of the start lies in the future afterwards.
    this.moveClock(readWallMs() - startMsMax - this.wallMs);
    for (const region of this.regions) for (const machine of region.machines.values()) region.start(machine);
    await this.#require('the cluster did not start', () => obstacleToFounding(this.regions, release), startMsMax);
    // Whole milliseconds keep the arithmetic of tests exact.
    await this.advance(Math.ceil(this.nowMs) - this.nowMs);
    this.moveClock(readWallMs() - this.wallMs);
    if (isRealTime) this.driver.followRealTime();
    return this;
  }

  async connect(
    region?: string,
    { accessToken, ...options }: ClusterConnectOptions & Credentials = {},
  ): Promise<Client> {
    // The client checks the other options.
    for (const name of ['endpoints', 'tls'])
      if (options[name as keyof object] !== undefined)
        throw unknownOptionError('connect()', name, 'A test cluster has no network; name a region instead.');
    const home = region ?? assertPresent(this.regions[0], 'a region').region;
    if (this.#region(home).isGone)
      throw new Error(
        `the region "${home}" was destroyed; connect to another region, with { region: '${home}' } to keep it as the home`,
      );
    if (options.region !== undefined) this.#region(options.region);
    const host = this.host(home, { accessToken });
    const endpoints = this.#nextEndpoints(home);
    const client = await this.finish(connectWith(host, { ...options, endpoints }), Infinity);
    this.#clients.set(client, host);
    return client;
  }

  /** The host of a client in this region, for `connectWith`. */
  host(region: string, { accessToken }: Credentials = {}): ClientHost {
    const { region: home, machines } = this.#region(region);
    const { clock } = assertPresent([...machines.values()][0], 'a node');
    const host = new ClientHost({
      queue: this.queue,
      driver: this.driver,
      random: this.#random.fork(),
      listeners: this.listeners,
      accessToken,
      isCutFrom: (other) =>
        other !== home && !this.links.works(home, other) && !this.#replicationCuts.has(pairName(home, other)),
      delayMsTo: (other) => (other === home ? this.#nearDelayMs : this.#farDelayMs),
      wallMs: this.clientWallMs,
      stampMs: () => clock.wallMs,
    });
    this.#hosts.push(host);
    return host;
  }

  endpoints(region: string): string[] {
    return [...this.#region(region).machines.keys()].map((node) => urlsOf(node).clientUrl);
  }

  nodes(region: string): string[] {
    return [...this.#region(region).machines.keys()];
  }

  cut(region: string, other?: string): void {
    this.#setLinks('cut', this.#region(region).region, other);
  }

  cutReplication(region: string, other?: string): void {
    for (const [from, to] of this.#pairsOf('cutReplication', this.#region(region).region, other)) {
      // An earlier cut keeps blocking its clients.
      if (!this.links.works(from, to)) continue;
      this.#replicationCuts.set(pairName(from, to), [from, to]);
      this.links.cut(from, to);
      this.links.cut(to, from);
    }
  }

  heal(region?: string, other?: string): void {
    this.#setLinks('heal', region, other);
  }

  /** Cuts one client off from all regions, and returns the function that heals the cut. */
  disconnect(client: Client): () => void {
    const host = assertPresent(this.#clients.get(client), 'the client does not belong to this cluster');
    host.setDisconnected(true);
    return () => host.setDisconnected(false);
  }

  stop(nodeOrRegion: string): void {
    const { region, machines } = this.#target(nodeOrRegion);
    for (const machine of machines) region.crash(machine, true);
  }

  async restart(nodeOrRegion: string): Promise<void> {
    const { region, machines } = this.#target(nodeOrRegion);
    if (region.isGone)
      throw new Error(
        `the region "${region.region}" was destroyed; use rebuild() to start it empty, or stop() for a region that keeps its data`,
      );
    this.stop(nodeOrRegion);
    for (const machine of machines) region.start(machine);
    await this.#require(`${nodeOrRegion} did not restart`, () => obstacleToServing(region), startMsMax);
  }

  destroy(region: string): void {
    this.#region(region).isGone = true;
    this.stop(region);
    // Its clients outlive it, and must reach the other regions.
    this.heal(region);
  }

  async rebuild(name: string): Promise<void> {
    const region = this.#region(name);
    this.destroy(name);
    for (const machine of region.machines.values()) {
      machine.wipe();
      machine.bootstrap = [...region.members];
    }
    region.isGone = false;
    await this.restart(name);
    const obstacle = (): string | null => obstacleToVoting(region, this.regions, this.links);
    await this.#require(`${name} did not vote again`, obstacle, voteMsMax);
  }

  moveClock(byMs: number, region?: string): void {
    this.driver.throwIfStopped();
    if (!Number.isFinite(byMs))
      throw new TypeError(`moveClock takes a number of milliseconds first, not ${inspect(byMs)}`);
    const machines = region === undefined ? this.#machines : [...this.#region(region).machines.values()];
    if (machines.some(({ clock }) => !(clock.wallMs + byMs >= 0 && clock.wallMs + byMs < wallMsMax)))
      throw new RangeError(`cannot move a clock by ${byMs} ms, because it must stay between the years 1970 and 3000`);
    for (const { clock } of machines) clock.jump(byMs);
  }

  async converged(options: { readonly timeoutMs?: number } = {}): Promise<void> {
    if (typeof options !== 'object') throw new TypeError(`converged takes { timeoutMs }, not ${inspect(options)}`);
    checkOptions('converged()', options, ['timeoutMs']);
    const { timeoutMs = convergeMsDefault } = options;
    if (typeof timeoutMs !== 'number' || !(timeoutMs >= 0))
      throw new RangeError(`timeoutMs must be a number of at least 0, not ${inspect(timeoutMs)}`);
    await this.#require('the cluster did not converge', () => obstacleToConvergence(this.regions), timeoutMs);
  }

  /** Lets this much time pass. */
  async advance(ms: number): Promise<void> {
    await this.driver.until(() => false, ms);
  }

  /** Lets time pass until the promise settles. */
  async finish<T>(promise: PromiseLike<T>, msMax = 120_000): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    if (!(await this.driver.until(() => isSettled, msMax))) throw new Error(`the call is still open after ${msMax} ms`);
    return promise;
  }

  close(): Promise<void> {
    return (this.#closed ??= this.#close());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    await Promise.all([...this.#clients.keys()].map((client) => client.close({ force: true })));
    await this.advance(0);
    for (const machine of this.#machines) machine.crash();
    this.driver.stop(new Error('the cluster is closed'));
  }

  protected get clients(): Iterable<Client> {
    return this.#clients.keys();
  }

  /** A client starts on its first endpoint. If all shared one node, quorum-less calls would seem consistent. */
  #nextEndpoints(region: string): string[] {
    const all = this.endpoints(region);
    if (this.#options.hasDistinctNodes !== true) return all;
    const count = this.#connectCounts.get(region) ?? 0;
    this.#connectCounts.set(region, count + 1);
    return [...all.slice(count % all.length), ...all.slice(0, count % all.length)];
  }

  get #nodeDelayMs(): Range {
    const { latencyMs = 0, hasDistinctNodes = false } = this.#options;
    const ms = hasDistinctNodes ? Math.min(latencyMs, nodeLatencyMs) : 0;
    return { min: ms, max: ms };
  }

  get #nearDelayMs(): Range {
    return this.#options.hasJitter === true ? { min: 0.5, max: 1.5 } : noTime;
  }

  get #farDelayMs(): Range {
    const { latencyMs = 0, hasJitter = false } = this.#options;
    const { min, max } = this.#nearDelayMs;
    return hasJitter
      ? { min: min * Math.max(1, latencyMs), max: max * Math.max(1, latencyMs) }
      : { min: latencyMs, max: latencyMs };
  }

  get #machines(): Machine[] {
    return this.regions.flatMap(({ machines }) => [...machines.values()]);
  }

  #newRegion(region: RegionId, nodeCount: number, index: number): Region {
    const { name = 'test', partitions = 1, history = true, release = currentRelease } = this.#options;
    return new Region({
      shared: this.#shared,
      region,
      index,
      founders: nodeNamesOf(region, nodeCount).map(nodeId),
      hardware: { syncMs: noTime, turnMsMax: 0 },
      network: { delayMs: this.#nodeDelayMs, messageFaultChance: 0 },
      random: this.#random.fork(),
      settingsOf: () => ({
        ...this.#options,
        cluster: name,
        // The clocks of a region move together. A node would otherwise prefer its old samples of its peers' clocks for a second.
        timing: { maxClockSkewMs: wallMsMax, ...this.#options.timing },
        regions: this.regions.map((other) => other.region).filter((other) => other !== region),
        partitionCount: partitions,
        history,
        initialRelease: release,
        linkHasLog: false,
      }),
      onLink: (machine, effects) => this.links.carry(region, machine, effects),
      onStarted: (machine) => {
        this.listeners.started(machine);
        this.links.started(region, machine);
      },
      onCrashed: (machine, reset) => this.listeners.crashed(machine, reset),
    });
  }

  /** The links, in both directions, whose ends include the given regions. */
  #pairsOf(action: string, region?: string, other?: string): Links['pairs'] {
    this.driver.throwIfStopped();
    const ends = [region, other].flatMap((name) => (name === undefined ? [] : this.#region(name).region));
    if (ends.length === 2 && region === other)
      throw new Error(`${action} takes two different regions, not "${region}" twice`);
    return this.links.pairs.filter((pair) => ends.every((end) => pair.includes(end)));
  }

  #setLinks(action: 'cut' | 'heal', region?: string, other?: string): void {
    for (const pair of this.#pairsOf(action, region, other)) {
      this.#replicationCuts.delete(pairName(...pair));
      this.links[action](...pair);
    }
    this.#updateClientCuts();
  }

  #updateClientCuts(): void {
    // The end of a simulation's faults heals the links without calling `heal`.
    for (const [name, pair] of this.#replicationCuts) if (this.links.works(...pair)) this.#replicationCuts.delete(name);
    for (const host of this.#hosts) host.updateCuts();
  }

  #region(name: string): Region {
    this.driver.throwIfStopped();
    const found = this.regions.find(({ region }) => region === name);
    if (found !== undefined) return found;
    const names = this.regions.map(({ region }) => region).join(', ');
    throw new Error(`the cluster has no region ${JSON.stringify(name)}; its regions are ${names}`);
  }

  #target(name: string): { readonly region: Region; readonly machines: readonly Machine[] } {
    const machines = this.#machines.filter((machine) => machine.name === name || machine.region === name);
    if (machines[0] !== undefined) return { region: this.#region(machines[0].region), machines };
    const names = this.regions.map(({ region }) => `${region} (${this.nodes(region).join(', ')})`).join(', ');
    throw new Error(`the cluster has no node or region ${JSON.stringify(name)}; it has ${names}`);
  }

  async #require(failure: string, obstacle: () => string | null, msMax: number): Promise<void> {
    if (await this.driver.until(() => obstacle() === null, msMax)) return;
    const cuts = this.links.pairs.filter(([one, other]) => one < other && !this.links.works(one, other));
    const causes = [
      ...cuts.map(([one, other]) => `${one} is cut off from ${other} until you call heal()`),
      ...this.regions.filter((one) => !one.isGone && !hasQuorum(one)).map(({ region }) => `${region} has no quorum`),
    ];
    throw new Error(`${failure} within ${msMax} ms: ${[obstacle(), ...causes].join('; ')}`);
  }
}

function pairName(one: RegionId, other: RegionId): string {
  return one < other ? `${one}|${other}` : `${other}|${one}`;
}

/** Starts a cluster in virtual time. It holds no real timer, so a test need not close it. */
export function startVirtualCluster(options: VirtualClusterOptions = {}): Promise<VirtualCluster> {
  return new VirtualCluster(options).start({ isRealTime: false });
}
