import { clientId, randomPick, utf8Encode, type SeededRandom } from '@skerry/base';
import type { Answer, ClientRequest, ControlOperation, RefusedRegion, NodeCore } from '@skerry/replica';
import { startWallMs } from '@skerry/testing/internal';
import { ask } from '../clients/retrying-read.ts';
import { difference } from '../liveness.ts';
import type { System } from '../system.ts';
import type { World } from '../world.ts';
import { SiteLinks, type Place } from './site-links.ts';

const waitMsMax = 40_000;
const lookEveryMs = 100;

const isValid = (answer: Answer): boolean => 'valid' in answer && answer.valid;

/** The sites did not reach a state that the operator waited for. */
export class Stalled extends Error {}

/** An operator's means to run, move and question regions whose names prove nothing. Each `World` of the system is one site. */
export class Sites {
  readonly links: SiteLinks;
  /** Called whenever time has passed. */
  onLook: () => void = () => {};
  writeCount = 0;
  readonly #system: System;
  readonly #random: SeededRandom;

  constructor(system: System, random: SeededRandom) {
    this.#system = system;
    this.#random = random;
    this.links = new SiteLinks(system, random.fork());
  }

  /** Starts the site's nodes. By default, it stays in its place, which at first is the address in the settings of the others. */
  start(site: World, place: Partial<Place> = {}): void {
    const before = this.links.places.get(site) ?? { network: 'main', urls: [`ws://${site.region}`] };
    this.links.places.set(site, { ...before, ...place });
    for (const machine of site.machines.values()) if (!machine.isUp) site.start(machine);
  }

  stop(site: World): void {
    for (const machine of site.machines.values()) site.crash(machine, true);
  }

  /** The addresses under which the others know the site. */
  addressesOf(site: World): string[] {
    return [
      ...(this.links.places.get(site)?.urls ?? []),
      ...[...site.machines.keys()].map((name) => `ws://${name}/peer`),
    ];
  }

  coresOf(sites: readonly World[]): NodeCore[] {
    return sites.flatMap(({ machines }) => [...machines.values()].flatMap(({ core }) => core ?? []));
  }

  /** True if any running node of the site has the key. */
  has(site: World, key: string): boolean {
    return this.coresOf([site]).some(({ replicasForTests }) =>
      replicasForTests.some(({ state }) => state.read(key) !== null),
    );
  }

  /** The refusals that the site's nodes report in their status, such as `r2 stranger`. */
  refusalsIn({ machines }: World): string[] {
    const refused = [...machines.values()].flatMap(({ isUp, lives }): readonly RefusedRegion[] =>
      isUp ? (lives?.refused ?? []) : [],
    );
    return [...new Set(refused.map(({ region, reason }) => `${region} ${reason}`))].sort();
  }

  isStopped(site: World): boolean {
    return this.coresOf([site]).every(({ status }) => status.isRegionRemoved);
  }

  async write(site: World, key: string): Promise<void> {
    await this.#until(site, this.#setOf(key), isValid);
  }

  /** Starts a write that waits for all regions, and calls `onConfirmed` if they confirm it. */
  writeToAll(site: World, key: string, onConfirmed: () => void): void {
    const request = { ...this.#setOf(key), regions: 'all' } as const;
    const onAnswer = (answer: Answer): boolean => {
      if (isValid(answer)) onConfirmed();
      return isValid(answer);
    };
    ask({ world: site, random: this.#random, request, pickNode: this.#pickNode, onAnswer });
  }

  async order(site: World, operation: ControlOperation): Promise<void> {
    await this.#until(site, { operation, timeoutMs: 3_000 }, (answer) => answer.kind === 'done');
    site.trace.line(`event ${JSON.stringify(operation)} is done in ${site.region}`);
  }

  /** Stops, evicts and removes a region, and waits until the others have heard of that. */
  async remove(site: World, others: readonly World[]): Promise<void> {
    const { region } = site;
    this.stop(site);
    const by = randomPick(this.#random, others);
    await this.order(by, { kind: 'evictRegion', region });
    await this.order(by, { kind: 'removeRegion', region });
    await this.settle(others);
  }

  /** Waits until exactly these sites are up in each other's status, vote in their current lives, and have the same state. */
  async settle(sites: readonly World[], { withVoters = true }: { readonly withVoters?: boolean } = {}): Promise<void> {
    await this.expect(() => {
      for (const core of this.coresOf(sites)) {
        const statuses = core.status.regions();
        const wrong = statuses.find(({ state, synchronized }) => state !== 'up' && synchronized !== true);
        const { node } = core.status.node();
        if (wrong !== undefined) return `${node} reports ${JSON.stringify(wrong)}`;
        if (statuses.length !== sites.length) return `${node} lists ${statuses.length} regions`;
        if (core.status.isRegionRemoved) return `${node} takes its region for removed`;
        const voters = core.status.votingRegions();
        if (withVoters && (!voters.mayVote || voters.pending !== null)) return `${node} has ${JSON.stringify(voters)}`;
      }
      return difference(sites, this.#system.plan.partitionCount);
    });
  }

  /** Runs the system until there is no problem. */
  async expect(problemOf: () => string | null): Promise<void> {
    const endMs = this.#system.queue.nowMs + waitMsMax;
    for (let problem = problemOf(); problem !== null; problem = problemOf()) {
      if (this.#system.queue.nowMs > endMs) throw new Stalled(`after ${waitMsMax} ms, ${problem}`);
      await this.sleep(lookEveryMs);
    }
  }

  async sleep(ms: number): Promise<void> {
    const { queue } = this.#system;
    for (const endMs = queue.nowMs + ms; queue.nowMs < endMs; this.onLook())
      await this.#system.run(Math.min(endMs, queue.nowMs + lookEveryMs));
  }

  async #until(site: World, request: ClientRequest, isDone: (answer: Answer) => boolean): Promise<void> {
    const call = `${JSON.stringify(request.operation)} in ${site.region}`;
    let problem: string | null = `${call} has no response`;
    const onAnswer = (answer: Answer): boolean => {
      problem = isDone(answer) ? null : `${call} gets ${JSON.stringify(answer)}`;
      return problem === null;
    };
    ask({ world: site, random: this.#random, request, pickNode: this.#pickNode, onAnswer });
    await this.expect(() => problem);
  }

  readonly #pickNode: Parameters<typeof ask>[0]['pickNode'] = ({ members }) => randomPick(this.#random, [...members]);

  #setOf(key: string): ClientRequest {
    const client = clientId(
      startWallMs.toString(16).padStart(12, '0') + (++this.writeCount).toString(16).padStart(20, '0'),
    );
    return {
      operation: { kind: 'set', key, value: utf8Encode('v'), consistent: true },
      timeoutMs: null,
      id: { client, sequence: 1, answeredBelow: 0, retry: true },
    };
  }
}
