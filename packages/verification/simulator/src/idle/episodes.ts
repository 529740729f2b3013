import { assertPresent, randomChance, randomInt, randomPick, randomShuffle, type SeededRandom } from '@skerry/base';
import { lateMsMax } from '@skerry/checkers';
import type { Client } from '@skerry/client';
import { partitionOf } from '@skerry/protocol';
import { lock } from '@skerry/recipes';
import { defaultTiming, type NodeTiming } from '@skerry/replica';
import type { Machine } from '@skerry/testing/internal';
import { Requests } from '../clients/requests.ts';
import { membersOf } from '../fleet/region-state.ts';
import type { Run } from '../framework/option.ts';
import { sleep, until } from '../framework/time.ts';
import { unsettled } from '../liveness.ts';
import type { Fleet } from '../load/fleet.ts';
import { leaderOf } from '../load/leader.ts';
import { copiesIn, holdersIn } from '../placement.ts';
import { partitionCountIn } from '../splits.ts';
import type { System } from '../system.ts';
import { RoamingProcess } from '../voters/roaming-process.ts';
import type { World } from '../world.ts';
import { longTtlMs, shortTtlMs, type Episode } from './plan.ts';
import { isQuiet } from './quiet.ts';
import type { Residents } from './residents.ts';

const key = 'idle/key';
/** Abandoned leases keep a partition awake before they expire. */
const quietMsMax = 30_000;
/** The limits after a leader has frozen: for a write, and for a new leader if no request arrives. */
const writeMsMax = 800;
const replaceMsMax = 2_000;
/** A follower that a write wakes needs only the longest election timeout, the election and the commit. */
const followerWriteMsMax = 500;
/** Longer than other regions wait for a heartbeat. */
const freezeMs = 3_500;
/** Bounds the time that a request, a heartbeat and their responses spend in the network and in event loops. */
const transitMs = 10;

/** Scripts that begin on a quiet region, and have at most one fault. */
export class Episodes {
  readonly #system: System;
  readonly #random: SeededRandom;
  readonly #residents: Residents;
  readonly #world: World;
  readonly #timing: NodeTiming;
  readonly #requests: Requests;
  /** The partition of {@link key}, whose leader freezes. */
  readonly #partition: number;
  readonly #clients: Client[] = [];

  constructor({ system, random }: Run, residents: Residents) {
    this.#system = system;
    this.#random = random;
    this.#residents = residents;
    this.#world = residents.world;
    this.#timing = { ...defaultTiming, ...system.plan.timing };
    this.#requests = new Requests(random.fork(), (message) => residents.fail('answer', message));
    this.#partition = partitionOf(key, partitionCountIn(this.#world));
  }

  async play(name: Episode): Promise<void> {
    // Fewer replicas have no majority without their leader.
    if (name.startsWith('freeze') && (copiesIn(this.#world) ?? this.#world.members.size) < 3) return;
    this.#system.trace.line(`idle: episode ${name}`);
    await this[name]();
    for (const db of this.#clients.splice(0)) await db.close({ force: true });
  }

  /** Without a fault, no node campaigns while the region is quiet or wakes, and a local read is as fresh as in a busy region. */
  async rest(): Promise<void> {
    await this.#awaitQuiet();
    const members = this.#system.worlds.flatMap((world) => membersOf(world).map(({ name }) => ({ world, name })));
    for (const { observer } of this.#system.worlds) observer.campaigners.clear();
    await this.#expectNoHarm(async () => {
      await sleep(this.#system, randomInt(this.#random, 1_000, 5_000));
      const reader = randomPick(this.#random, this.#replicas);
      const stalenessMs = await this.#readLocally(reader);
      if (stalenessMs > this.#heartbeatMs + this.#timing.tickMs + transitMs)
        this.#residents.fail('staleness', `without a fault, a local read on ${reader.name} is ${stalenessMs} ms stale`);
      await sleep(this.#system, 1_500);
    });
    for (const { world, name } of members)
      if (world.observer.campaigners.has(name)) this.#residents.fail('I29', `${name} has campaigned without a fault`);
    this.#system.sometimes.saw('fresh local read on a quiet partition');
  }

  /** A write completes in time through any node, including the frozen one. */
  async freezeAndWrite(): Promise<void> {
    const { queue, sometimes } = this.#system;
    const { db, via } = await this.#connect();
    await this.#awaitQuiet();
    await this.#freeze(async (frozen, splitVoteMs) => {
      await sleep(this.#system, randomPick(this.#random, [0, 0, randomInt(this.#random, 1, 900)]));
      const startMs = queue.nowMs;
      await db.set(key, 'v', { blocking: false, timeoutMs: freezeMs });
      const tookMs = Math.round(queue.nowMs - startMs);
      const isViaFollower = via !== frozen && this.#replicas.includes(via);
      if (tookMs > (isViaFollower ? followerWriteMsMax : writeMsMax) + splitVoteMs())
        this.#residents.fail('I15', `a write through ${via.name} took ${tookMs} ms after ${frozen.name} froze`);
      sometimes.saw(
        via === frozen ? 'write left a frozen quiet leader' : 'write woke the followers of a frozen leader',
      );
    });
  }

  /** A local read does not wait for an election, and reports the leader's silence. */
  async freezeAndRead(): Promise<void> {
    await this.#awaitQuiet();
    await this.#freeze(async (frozen) => {
      const silentMs = randomInt(this.#random, 0, 500);
      await sleep(this.#system, silentMs);
      const followers = this.#replicas.filter((one) => one !== frozen);
      const reader = randomPick(this.#random, followers);
      const stalenessMs = await this.#readLocally(reader);
      if (this.#leader !== frozen) return;
      this.#system.sometimes.saw('stale local read on a quiet partition');
      if (stalenessMs + transitMs < silentMs)
        this.#residents.fail('staleness', `${reader.name} reports ${stalenessMs} ms after a silence of ${silentMs} ms`);
    });
  }

  /** The leader stays frozen until every lease would have ended without a renewal. */
  async freezeInSilence(): Promise<void> {
    await this.#awaitQuiet();
    await this.#freeze(() => sleep(this.#system, longTtlMs));
    this.#system.sometimes.saw('long leases outlived a frozen quiet leader');
  }

  async freezeWithShortLeases(): Promise<void> {
    const fleet = this.#residents.startShortFleet();
    const isReady = (): boolean => fleet.hold !== null && fleet.members.every(({ isRegistered }) => isRegistered);
    await this.#residents.callers.until(isReady, 'clients get no short lease');
    await sleep(this.#system, randomInt(this.#random, 1_500, 2_500));
    await this.#expectLeasesKept(fleet, () => this.#freeze(async () => {}));
    await fleet.stop();
    this.#system.sometimes.saw('short leases outlived a frozen leader');
  }

  async freezeWithGlobalLock(): Promise<void> {
    const { db } = await this.#connect();
    const ttlMs = randomPick(this.#random, [shortTtlMs, longTtlMs]);
    const hold = await lock(db, 'idle', { scope: 'global', ttlMs });
    await (ttlMs === longTtlMs ? this.#awaitQuiet() : sleep(this.#system, randomInt(this.#random, 1_500, 2_500)));
    await this.#freeze(() => sleep(this.#system, ttlMs));
    if (!(await hold.release())) this.#residents.fail('I29', `a global lock of ${ttlMs} ms was lost in a freeze`);
    this.#system.sometimes.saw('global lock outlived a frozen leader');
  }

  /** No request wakes the partition, and the leader freezes before a deadline. A follower's watch must report the expiry in time. */
  async freezeAtDeadline(): Promise<void> {
    const { queue, sometimes } = this.#system;
    const { db } = await this.#connect();
    const expiresInMs = 5_000;
    await db.set(key, 'v', { expiresInMs });
    const deadlineMs = queue.nowMs + expiresInMs;
    await sleep(this.#system, expiresInMs - randomInt(this.#random, 50, randomPick(this.#random, [300, 3_000])));
    const followers = this.#replicas.filter((one) => one !== this.#leader);
    const { name } = randomPick(this.#random, followers);
    const watch = { isShown: true };
    const request = { operation: { kind: 'watch', key, prefix: false, cursor: '' }, timeoutMs: null } as const;
    const handle = this.#world.request(name, request, {
      onAnswer: (answer) => {
        if (answer.kind === 'watch' && (answer.reset !== undefined || answer.events.length > 0))
          watch.isShown = answer.events.at(-1)?.value != null;
      },
      onLost: () => {},
    });
    await this.#freeze(async (_, splitVoteMs) => {
      await sleep(this.#system, deadlineMs + lateMsMax - queue.nowMs);
      await sleep(this.#system, splitVoteMs());
      if (watch.isShown) this.#residents.fail('I34', `a watch on ${name} shows ${key} a second after its deadline`);
    });
    this.#world.cancel(handle);
    sometimes.saw('key expired under a frozen leader');
  }

  /** The lease checker compares the restarted nodes with the renewals that they have acknowledged. */
  async restartAll(): Promise<void> {
    await this.#awaitQuiet();
    const members = membersOf(this.#world);
    for (const machine of members) this.#world.crash(machine, randomChance(this.#random, 0.5));
    await sleep(this.#system, randomInt(this.#random, 1, 1_000));
    for (const machine of members) this.#world.start(machine);
    await this.#residents.expectRecovery('a restart of all nodes');
    await this.#residents.callers.until(() => unsettled(this.#system) === null, 'the regions have not converged');
    this.#system.sometimes.saw('leases checked after a restart of a quiet region');
  }

  get #leader(): Machine | null {
    return leaderOf(this.#world, this.#partition);
  }

  get #replicas(): Machine[] {
    return holdersIn(this.#world, this.#partition).map((name) => this.#world.machine(name));
  }

  get #heartbeatMs(): number {
    return this.#timing.heartbeatTicks * this.#timing.tickMs;
  }

  /** Ends at a random moment between the slow heartbeats. */
  async #awaitQuiet(): Promise<void> {
    if (!(await until(this.#system, () => isQuiet(this.#world), quietMsMax)))
      this.#residents.fail('quiet', `the region is still awake after ${quietMsMax} ms with only renewals and watches`);
    await sleep(this.#system, randomInt(this.#random, 0, 1_000));
  }

  async #connect(): Promise<{ readonly db: Client; readonly via: Machine }> {
    const { listeners: doors, plan } = this.#system;
    const options = { doors, home: this.#world, random: this.#random.fork(), delayMs: plan.link.delayMs, clockRate: 1 };
    const members = randomShuffle(this.#random, membersOf(this.#world));
    const endpoints = members.map(({ name }) => `ws://${name}/client`);
    const db = await new RoamingProcess(this.#system, options).connect({ endpoints });
    this.#clients.push(db);
    return { db, via: members[0] as Machine };
  }

  /** Returns the staleness that the node reports. */
  async #readLocally({ name: node }: Machine): Promise<number> {
    const { queue } = this.#system;
    const startMs = queue.nowMs;
    const reply = await this.#requests.read({ world: this.#world, node }, { kind: 'get', key, consistent: false });
    const tookMs = Math.round(queue.nowMs - startMs);
    if (tookMs > this.#heartbeatMs + transitMs)
      this.#residents.fail('I15', `a local read on ${node} took ${tookMs} ms`);
    return (reply?.answer.kind === 'key' ? reply.answer.stalenessMs : undefined) ?? Infinity;
  }

  /**
   * Freezes the leader until `meanwhile` has ended. Raft cannot bound the number of split votes, so `splitVoteMs` returns
   * one election timeout for each term that has had no winner.
   */
  async #freeze(meanwhile: (frozen: Machine, splitVoteMs: () => number) => Promise<void>): Promise<void> {
    await this.#residents.callers.until(() => this.#leader !== null, 'the partition has no leader');
    const frozen = assertPresent(this.#leader, 'a leader');
    const termOf = ({ core }: Machine): number => core?.replicasForTests[this.#partition]?.currentTerm ?? 0;
    const { electionTicksMax, tickMs } = this.#timing;
    const splitVoteMs = (): number =>
      Math.max(0, ...this.#replicas.map((one) => termOf(one) - termOf(frozen) - 1)) * electionTicksMax * tickMs;
    const expectSuccessor = async (): Promise<void> => {
      const isReplaced = (): boolean => this.#leader !== frozen;
      await until(this.#system, isReplaced, replaceMsMax);
      if (!(await until(this.#system, isReplaced, splitVoteMs())))
        this.#residents.fail('I15', `${frozen.name} has no successor ${replaceMsMax} ms after it froze`);
    };
    this.#system.trace.line(`fault: the leader ${frozen.name} freezes`);
    frozen.pause();
    await this.#expectNoHarm(() =>
      Promise.all([meanwhile(frozen, splitVoteMs), expectSuccessor(), sleep(this.#system, freezeMs)]),
    );
    frozen.resume();
    await this.#residents.callers.until(() => unsettled(this.#system) === null, `${frozen.name} has not caught up`);
  }

  async #expectLeasesKept({ heldLeases, hold }: Fleet, action: () => Promise<unknown>): Promise<void> {
    await action();
    for (const lease of heldLeases)
      if (!lease.held)
        this.#residents.fail('I29', `the lease of ${lease.key}, with a TTL of ${lease.ttlMs} ms, was lost`);
    if (hold?.held === false) this.#residents.fail('I29', `the lock with token ${hold.token} was lost`);
  }

  /** During `action`, the residents keep their leases and their lock, and no running node shows a region as down (I29). */
  async #expectNoHarm(action: () => Promise<unknown>): Promise<void> {
    const { queue, worlds } = this.#system;
    const state = { isOver: worlds.length === 1 };
    const checkRegions = (): void => {
      if (state.isOver) return;
      for (const { name, core, paused } of worlds.flatMap(membersOf)) {
        const down = paused ? undefined : core?.status.regions().find((region) => region.state === 'down');
        if (down !== undefined) return this.#residents.fail('I29', `${name} shows ${down.region} as down`);
      }
      queue.after(100, checkRegions);
    };
    checkRegions();
    await this.#expectLeasesKept(this.#residents.fleet, action);
    state.isOver = true;
  }
}
