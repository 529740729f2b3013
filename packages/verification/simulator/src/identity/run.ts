import { assertPresent, randomChance, randomInt, randomShuffle, type SeededRandom } from '@skerry/base';
import { Faults } from '../faults/node-faults.ts';
import type { Run } from '../framework/option.ts';
import { drive } from '../framework/time.ts';
import { backupOf, loseDisks, type Disks } from '../faults/lost-disks.ts';
import type { IdentityEvent, IdentityPlan } from '../plan-regions.ts';
import type { System } from '../system.ts';
import { Finalizer } from '../upgrade.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { IdentityJudge } from './judge.ts';
import { Sites, Stalled } from './sites.ts';

/** The members in a random order. An event concerns the last one, may involve the second, and leaves the first to the node faults. */
type Cast = readonly [bystander: World, neighbor: World, subject: World];

/** Longer than it takes for a region to count as down. */
const outageMs = 4_500;
/** A node that keeps crashing never listens long enough to see that a life is down, so an event's faults must end. */
const faultsMsMax = 20_000;

/** Runs the `--identity` scenario (I28): an operator makes ordinary mistakes with copied settings, old disks and reused addresses. */
export class IdentityRun {
  readonly #system: System;
  readonly #plan: IdentityPlan;
  readonly #random: SeededRandom;
  readonly #sites: Sites;
  readonly #judge: IdentityJudge;
  /** For each name, the site that is not a member. */
  #spares: readonly World[];
  readonly #second: readonly World[];

  constructor({ system, random }: Run) {
    this.#system = system;
    this.#plan = assertPresent(system.plan.identity, 'the plan of --identity');
    this.#random = random;
    this.#sites = new Sites(system, random.fork());
    this.#judge = new IdentityJudge(this.#sites, system.worlds);
    this.#judge.members = system.worlds.slice(0, 3);
    this.#spares = system.worlds.slice(3, 6);
    this.#second = system.worlds.slice(6);
  }

  get violations(): RunViolation[] {
    return this.#judge.violations;
  }

  get callCount(): number {
    return this.#sites.writeCount;
  }

  async play(): Promise<void> {
    try {
      await this.#found(this.#judge.members, 'first');
      for (const event of this.#plan.events) {
        const cast = randomShuffle(this.#random, [...this.#judge.members]) as [World, World, World];
        this.#system.trace.line(`event ${event} ${cast.map(({ region }) => region).join(' ')}`);
        await this.#runWithFaults(event, cast);
        await this.#checkReplication();
      }
    } catch (error) {
      if (!(error instanceof Stalled)) throw error;
      this.violations.push({ invariant: 'liveness', message: error.message });
    }
    for (const site of this.#system.worlds) site.isGone = !this.#judge.members.includes(site);
    this.violations.push(...(await drive(this.#system, new Finalizer(this.#system).finish())));
  }

  /** The regions start in any order, and each writes before it has met the others. */
  async #found(regions: readonly World[], cluster: 'first' | 'second'): Promise<void> {
    const sites = this.#sites;
    for (const site of randomShuffle(this.#random, [...regions])) {
      sites.start(site, { network: `${cluster} ${site.region}` });
      await sites.write(site, this.#judge.keyOf(cluster));
      sites.start(site, { network: cluster });
    }
    await sites.settle(regions);
  }

  async #checkReplication(): Promise<void> {
    const { members } = this.#judge;
    await this.#sites.settle(members);
    const keys = members.map(() => this.#judge.keyOf('first'));
    for (const [at, site] of members.entries()) await this.#sites.write(site, assertPresent(keys[at], 'a key'));
    await this.#sites.settle(members);
    for (const key of keys) this.#judge.requireEverywhere(key, 'although the regions have settled');
  }

  async #runWithFaults(event: IdentityEvent, cast: Cast): Promise<void> {
    let faults: Faults | null = new Faults(cast[0], this.#random.fork());
    const heal = (): void => {
      faults?.heal();
      faults = null;
    };
    this.#system.queue.after(randomInt(this.#random, outageMs, faultsMsMax), heal);
    await this.#run(event, cast);
    heal();
  }

  #run(event: IdentityEvent, cast: Cast): Promise<void> {
    switch (event) {
      case 'secondCluster':
        return this.#secondCluster(cast);
      case 'removedReturns':
        return this.#removedReturns(cast);
      case 'nameReused':
        return this.#nameReused(cast);
      case 'duplicate':
        return this.#duplicate(cast);
      case 'rebuild':
      case 'restore':
        return this.#replace(cast[2], event === 'restore' ? backupOf(cast[2]) : null);
    }
  }

  /** A region of a second cluster starts at the addresses of its namesake. Sometimes another region is rebuilt meanwhile. */
  async #secondCluster([bystander, neighbor, subject]: Cast): Promise<void> {
    const sites = this.#sites;
    if (!sites.links.places.has(assertPresent(this.#second[0], 'a second cluster')))
      await this.#found(this.#second, 'second');
    for (const site of this.#second) sites.stop(site);
    const stranger = this.#namesakeOf(subject, this.#second);
    // With a broker, both can respond under the name at once.
    if (!this.#system.plan.link.hasLog || randomChance(this.#random, 0.5)) sites.stop(subject);
    sites.start(stranger, { network: 'first', urls: sites.addressesOf(subject) });
    await sites.write(stranger, this.#judge.keyOf('second'));
    await this.#expectRefusal(neighbor, `${subject.region} stranger`);
    this.#system.sometimes.saw('separate cluster refused');
    const isRebuilt = randomChance(this.#random, 0.5);
    if (isRebuilt) {
      this.#startAgain(neighbor, null);
      await sites.sleep(3 * outageMs);
    }
    sites.stop(stranger);
    // An empty region cannot tell which of the two is its cluster, but it must not join both.
    if (isRebuilt && this.#judge.hasKeysOf('second', neighbor)) {
      this.#system.sometimes.saw('empty region joined the second cluster');
      this.#startAgain(neighbor, null);
    }
    for (const site of [bystander, subject]) sites.start(site);
  }

  /** A removed region starts again, while its neighbor is rebuilt or restored and has not heard of the removal. It is then added again. */
  async #removedReturns([bystander, neighbor, subject]: Cast): Promise<void> {
    const sites = this.#sites;
    const backup = randomChance(this.#random, 0.5) ? backupOf(neighbor) : null;
    const key = await this.#remove(subject, [bystander, neighbor]);
    sites.start(subject, { network: 'first' });
    await this.#expectStop(subject);
    sites.links.cuts = [[bystander, neighbor]];
    this.#startAgain(neighbor, backup);
    await sites.sleep(outageMs);
    sites.links.cuts = [];
    await sites.settle([bystander, neighbor]);
    this.#judge.refusedKeys.delete(key);
    await this.#add(subject, neighbor);
    await sites.settle(this.#judge.members);
    this.#judge.requireEverywhere(key, 'although its region was added again with its disks');
    this.#system.sometimes.saw('removed region added again with its disks');
  }

  /** A new region gets a removed one's name. The old one then starts again, and the new one pauses. */
  async #nameReused([bystander, neighbor, subject]: Cast): Promise<void> {
    const sites = this.#sites;
    await this.#remove(subject, [bystander, neighbor]);
    sites.stop(subject);
    const successor = this.#startSpareOf(subject);
    this.#spares = this.#spares.map((spare) => (spare === successor ? subject : spare));
    await this.#add(successor, neighbor);
    await sites.settle(this.#judge.members);
    const machines = [...successor.machines.values()];
    for (const machine of machines) machine.pause();
    await sites.sleep(randomInt(this.#random, 0, outageMs));
    sites.start(subject, { network: 'first' });
    const key = this.#judge.keyOf('first');
    let isPaused = true;
    sites.writeToAll(neighbor, key, () => {
      if (isPaused) this.#judge.requireEverywhere(key, 'which all regions have confirmed');
    });
    await sites.sleep(outageMs);
    isPaused = false;
    for (const machine of machines) machine.resume();
    await this.#expectStop(subject);
    sites.stop(subject);
    this.#system.sometimes.saw('earlier life of a reused name refused');
  }

  /** A second, empty region of one name starts while the first is up. The bystander's faults can make that look down, so it is cut off. */
  async #duplicate([bystander, neighbor, subject]: Cast): Promise<void> {
    const sites = this.#sites;
    const twin = this.#startSpareOf(subject);
    sites.links.cuts = [[bystander, twin]];
    await sites.write(twin, this.#judge.refusedKey());
    await this.#expectRefusal(neighbor, `${subject.region} duplicate`);
    await this.#expectRefusal(twin, `${neighbor.region} replaced`);
    sites.stop(twin);
    sites.links.cuts = [];
    this.#system.sometimes.saw('duplicate region refused');
  }

  async #replace(subject: World, backup: Disks | null): Promise<void> {
    await this.#sites.write(subject, this.#judge.keyOf('first'));
    this.#startAgain(subject, backup);
    this.#system.sometimes.saw('life replaced without a command');
  }

  /** Removes the region, which then takes a write while it reaches nobody. Returns that key. */
  async #remove(subject: World, others: readonly World[]): Promise<string> {
    await this.#sites.remove(subject, others);
    this.#judge.members = others;
    this.#sites.start(subject, { network: 'alone' });
    const key = this.#judge.refusedKey();
    await this.#sites.write(subject, key);
    return key;
  }

  async #add(site: World, by: World): Promise<void> {
    const urls = this.#sites.links.places.get(site)?.urls ?? [];
    this.#judge.members = [...this.#judge.members, site];
    await this.#sites.order(by, { kind: 'addRegion', region: site.region, urls });
  }

  /** Starts the other site of the region's name with empty disks, at an address of its own. */
  #startSpareOf(subject: World): World {
    const spare = this.#namesakeOf(subject, this.#spares);
    loseDisks(spare, null);
    this.#sites.start(spare, { network: 'first', urls: [`ws://site-${spare.index + 1}`] });
    return spare;
  }

  #startAgain(site: World, backup: Disks | null): void {
    loseDisks(site, backup);
    this.#sites.start(site);
  }

  #expectRefusal(site: World, refusal: string): Promise<void> {
    return this.#sites.expect(() =>
      this.#sites.refusalsIn(site).includes(refusal) ? null : `${site.region} does not report "${refusal}"`,
    );
  }

  #expectStop(site: World): Promise<void> {
    return this.#sites.expect(() =>
      this.#sites.isStopped(site) ? null : `the removed ${site.region} has not stopped`,
    );
  }

  #namesakeOf({ region }: World, among: readonly World[]): World {
    return assertPresent(
      among.find((site) => site.region === region),
      'a site of that name',
    );
  }
}
