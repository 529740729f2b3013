import { assertPresent, randomInt, randomPick, type NodeId, type SeededRandom } from '@skerry/base';
import type { Links } from '@skerry/testing/internal';
import { membersOf } from '../age/replicas.ts';
import { ask } from '../clients/retrying-read.ts';
import type { Run, Workload } from '../framework/option.ts';
import { sleep } from '../framework/time.ts';
import { unsettled } from '../liveness.ts';
import type { BreakEvent, SlowLinksPlan } from './plan.ts';
import type { System } from '../system.ts';
import { falseStatusIn, leftoverIn, unrestIn } from '../topologies/judge.ts';
import { LocalWrites } from '../topologies/local-writes.ts';
import type { RunViolation } from '../violation.ts';
import { Callers, ignoreRejected, lookEveryMs, type Caller } from '../voters/callers.ts';
import { noteEviction } from '../voters/evictions.ts';
import type { World } from '../world.ts';
import { FarLines } from './far-lines.ts';
import { Payload } from './payload.ts';

/** The most bytes on the lines, as a multiple of those that the data needs. */
const overheadMax = 1.5;
/** A restart or an eviction may start anti-entropy again, and loses the part of a large entry that has arrived. */
const overheadAfterEventMax = 2.5;
/** How long the regions may take to link, or to converge and clean up, on working lines. */
const settleMsMax = 60_000;
/** After a disturbance, the regions may take this long and three round trips to show each other as up. */
const recoveryMs = 2_000;
const pauseMsMax = 4_000;
/** How long one value occupies a line while the other workloads run. */
const congestionMs = 1_000;

/** Ends the run, because its later checks would only repeat the violation. */
class Violated extends Error {}

/**
 * The `--slow-links` option. The other workloads run over its lines, which are congested and pause once. When they have
 * ended, its own data must cross the lines within limits of time and bytes (I9, I27, I29).
 */
export class SlowLinksRun implements Workload {
  callCount = 0;
  readonly #system: System;
  readonly #plan: SlowLinksPlan;
  readonly #random: SeededRandom;
  readonly #links: Links;
  readonly #lines: FarLines;
  readonly #callers: Callers;
  readonly #localWrites: LocalWrites;
  readonly #payload: Payload;
  readonly #writer: World;
  /** The region at the other end of the writer's first line. */
  readonly #reader: World;
  readonly #callerOf: Map<World, Caller> = new Map();
  /** True from the time that the regions have first linked, until an event stops or evicts one. */
  #mustBeUp = false;
  #hadEvent = false;
  #isStopped = false;

  constructor({ system, random }: Run) {
    const plan = assertPresent(system.plan.slowLinks, 'the plan of --slow-links');
    const [far, near] = system.worlds as [World, World];
    this.#system = system;
    this.#plan = plan;
    this.#random = random;
    this.#links = assertPresent(system.links, 'slow links need several regions');
    this.#lines = new FarLines(system, { plan, links: this.#links, random: random.fork() });
    // These options decide themselves which regions have links, or meet.
    if ((system.plan.topologies ?? system.plan.returns) === undefined) this.#lines.wire();
    this.#callers = new Callers(system);
    this.#localWrites = new LocalWrites(system, 'far/');
    [this.#writer, this.#reader] = plan.isFromFar ? [far, near] : [near, far];
    this.#payload = new Payload(plan.transfer, this.#writer, random.fork());
  }

  get violations(): RunViolation[] {
    return [...this.#callers.violations, ...this.#localWrites.violations];
  }

  async play(): Promise<void> {
    const [system, random] = [this.#system, this.#random];
    const halfMs = Math.floor(system.plan.safetyMs / 2);
    if (halfMs === 0) return;
    this.#callers.spawn(this.#congest(randomInt(random, 0, halfMs)));
    await sleep(system, randomInt(random, 0, halfMs));
    this.#lines.pause();
    await sleep(system, randomInt(random, 0, Math.min(halfMs, pauseMsMax)));
    this.#lines.resume();
  }

  finish(): Promise<void> {
    return this.#callers.idle();
  }

  async check(): Promise<void> {
    try {
      await this.#link();
      await this.#transfer();
      await this.#settle();
    } catch (error) {
      if (!(error instanceof Violated)) throw error;
    }
    this.#localWrites.checkChanges();
    if (this.violations.length === 0) await this.#callers.close();
  }

  async #congest(afterMs: number): Promise<void> {
    await sleep(this.#system, afterMs);
    const { db } = await this.#callers.connect(this.#writer, this.#random.fork());
    const value = new Uint8Array(congestionMs * this.#plan.bytesPerMs);
    await db.set('far/congestion', value, { blocking: false }).catch(ignoreRejected);
  }

  async #link(): Promise<void> {
    this.#lines.wire();
    const system = this.#system;
    for (const world of system.worlds) {
      const connected = this.#callers.connect(world, this.#random.fork());
      this.#callers.spawn(connected.then((caller) => void this.#callerOf.set(world, caller)));
    }
    await this.#awaitCalls();
    await this.#inRegion(this.#writer, ({ db }) => this.#payload.writeEarlyKeys(db));
    const problemOf = (): string | null => unrestIn(system, system.worlds) ?? unsettled(system);
    await this.#expect('I27', problemOf, settleMsMax);
    this.#mustBeUp = true;
  }

  /** Writes the data, and waits until all regions have it. */
  async #transfer(): Promise<void> {
    const { queue, worlds, sometimes, trace } = this.#system;
    const { transfer, bytesPerMs, roundTripMs, lineCount, isFromFar, event } = this.#plan;
    const [lines, payload] = [this.#lines, this.#payload];
    for (const world of worlds) void this.#writeInBackground(world);
    if (transfer.kind === 'catchUp') lines.disconnect('noticed');
    const [startMs, startBytes] = [queue.nowMs, lines.transmittedBytes];
    await this.#inRegion(this.#writer, ({ db }) => payload.write(db));
    // Meanwhile the followers apply the writes, and the leader trims its log.
    await sleep(this.#system, transfer.kind === 'catchUp' ? 2_000 : 300);
    payload.recordHeads();
    if (transfer.kind === 'catchUp') lines.connect();
    lines.onBreak = () => {
      if (payload.laggardIn(worlds) === null) return;
      sometimes.saw(
        transfer.kind === 'catchUp' ? 'line broken during anti-entropy' : 'line broken during large values',
      );
      if (event !== null && !this.#hadEvent) this.#cause(event);
    };
    lines.startPattern();
    // Anti-entropy waits a round trip for each page, so it uses only part of the bandwidth.
    const workingMs = 30_000 + 60 * roundTripMs + (3 * payload.neededBytes) / bytesPerMs;
    const lagging = (): string | null => {
      const name = payload.laggardIn(worlds);
      return name === null ? null : `${name} lacks some of the data`;
    };
    await this.#expect('I29', lagging, workingMs / lines.workingShare);
    // A relay passes on its copy of a log, but each region runs its own anti-entropy.
    const copies = !isFromFar ? 1 : transfer.kind === 'catchUp' ? worlds.length - 1 : lineCount;
    const ratio = (lines.transmittedBytes - startBytes) / (payload.neededBytes * copies);
    const text = `the transfer took ${ratio.toFixed(2)} times the bytes that it needs`;
    trace.line(`${text}, and ${Math.round(queue.nowMs - startMs)} ms`);
    if (ratio > (this.#hadEvent ? overheadAfterEventMax : overheadMax)) this.#fail('I29', text);
    sometimes.saw(transfer.kind === 'catchUp' ? 'caught up over a slow line' : 'large values crossed a slow line');
  }

  /** The regions converge and clean up while the disturbances continue, and report that truthfully once they have ended. */
  async #settle(): Promise<void> {
    const { worlds: live } = this.#system;
    const lines = this.#lines;
    this.#isStopped = true;
    await this.#awaitCalls();
    const problemOf = (): string | null => unrestIn(this.#system, live) ?? leftoverIn(live);
    await this.#expect('I27', problemOf, settleMsMax / lines.workingShare);
    lines.endPattern();
    const situation = { links: this.#links, live, dead: null };
    await this.#expect('I27', () => problemOf() ?? falseStatusIn(this.#system, situation), settleMsMax);
    await this.#inRegion(this.#reader, ({ db }) => this.#localWrites.checkValues(db));
  }

  async #writeInBackground(world: World): Promise<void> {
    const { db, process } = assertPresent(this.#callerOf.get(world), 'a client');
    const random = this.#random.fork();
    for (;;) {
      await process.sleep(randomInt(random, 1, this.#plan.thinkMsMax));
      if (this.#isStopped) return;
      this.callCount++;
      this.#callers.spawn(this.#localWrites.step(db, world, random).catch(ignoreRejected));
    }
  }

  #cause(event: BreakEvent): void {
    const { trace, queue, sometimes } = this.#system;
    const world = event === 'restartReader' ? this.#reader : this.#writer;
    trace.line(`fault ${event}`);
    this.#hadEvent = true;
    this.#mustBeUp = false;
    if (event === 'evictReader') {
      this.#localWrites.observeRegions();
      noteEviction(this.#system, this.#reader);
      sometimes.saw('region evicted during a transfer');
      const request = { operation: { kind: 'evictRegion', region: this.#reader.region }, timeoutMs: 3_000 } as const;
      const pickNode = ({ members }: World): NodeId => randomPick(this.#random, [...members]);
      return ask({ world, random: this.#random, request, pickNode, onAnswer: ({ kind }) => kind === 'done' });
    }
    sometimes.saw('region restarted during a transfer');
    for (const machine of world.machines.values()) {
      world.crash(machine, true);
      queue.after(500, () => world.start(machine));
    }
  }

  /** Waits until there is no problem, for at most `msMax`. */
  async #expect(invariant: string, problemOf: () => string | null, msMax: number): Promise<void> {
    const { queue } = this.#system;
    const startMs = queue.nowMs;
    for (let problem = problemOf(); problem !== null; problem = problemOf()) {
      if (queue.nowMs >= startMs + msMax) this.#fail(invariant, `after waiting ${Math.round(msMax)} ms, ${problem}`);
      await sleep(this.#system, lookEveryMs);
      const violation = this.#payload.violationIn(this.#system.worlds);
      if (violation !== null) this.#fail(violation.invariant, violation.message);
      this.#checkRegionsAreUp();
    }
  }

  #checkRegionsAreUp(): void {
    const { queue, worlds } = this.#system;
    const workingMs = queue.nowMs - this.#lines.workingSinceMs;
    if (!this.#mustBeUp || workingMs < recoveryMs + 3 * this.#plan.roundTripMs) return;
    for (const { name, core } of membersOf(worlds)) {
      const down = core?.status.regions().find(({ state }) => state === 'down');
      if (down === undefined) continue;
      this.#fail(
        'I29',
        `${name} shows ${down.region} as down, although the lines have worked for ${Math.round(workingMs)} ms`,
      );
    }
  }

  async #inRegion(world: World, task: (caller: Caller) => Promise<void>): Promise<void> {
    this.#callers.spawn(task(assertPresent(this.#callerOf.get(world), 'a client')));
    await this.#awaitCalls();
  }

  #awaitCalls(): Promise<void> {
    return this.#expect('liveness', () => (this.#callers.openCount > 0 ? 'calls are open' : null), settleMsMax);
  }

  #fail(invariant: string, message: string): never {
    this.#callers.violations.push({ invariant, message: `at ${Math.round(this.#system.queue.nowMs)} ms, ${message}` });
    throw new Violated();
  }
}
