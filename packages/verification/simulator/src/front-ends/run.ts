import { assertPresent, randomChance, randomInt, randomPick, regionId, type SeededRandom } from '@skerry/base';
import type { LockRegionRule } from '@skerry/replica';
import type { Run, Workload } from '../framework/option.ts';
import { until } from '../framework/time.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import { Operator } from '../voters/operator.ts';
import { counterKeys, Exclusion, prefixes } from './exclusion.ts';
import { RegionClients } from './region-clients.ts';

/** How long the healed regions may take to put every rule into effect. */
const recoveryMsMax = 40_000;
/** The calls end at this time even if another option prolongs the run, because the last check reads every revision. */
const loadMsMax = 12_000;
const lookEveryMs = 200;

/**
 * The `--front-ends` workload. Clients make calls and operators change lock-region rules under faults. Afterwards,
 * every rule must take effect.
 */
export class FrontEndsRun implements Workload {
  readonly #system: System;
  readonly #thinkMsMax: number;
  /** Null if `--voters` runs the operator. */
  readonly #operator: Operator | null;
  readonly #random: SeededRandom;
  readonly #exclusion: Exclusion;
  readonly #regions: readonly RegionClients[];
  readonly #violations: RunViolation[] = [];
  #isStopped = false;
  #openCount = 0;

  constructor({ system, random }: Run) {
    const plan = assertPresent(system.plan.frontEnds, 'the plan of --front-ends');
    const links = assertPresent(system.links, 'lock regions need several regions');
    const exclusion = new Exclusion(system);
    this.#system = system;
    this.#thinkMsMax = plan.thinkMsMax;
    this.#operator =
      system.plan.voters === undefined ? new Operator(system, { plan, links, random: random.fork() }) : null;
    this.#random = random;
    this.#exclusion = exclusion;
    this.#regions = system.worlds.map(
      (world) => new RegionClients(system, world, { random: random.fork(), exclusion }),
    );
  }

  get callCount(): number {
    return this.#regions.reduce((sum, { callCount }) => sum + callCount, 0);
  }

  get violations(): RunViolation[] {
    return [...this.#exclusion.violations, ...this.#violations];
  }

  play(): void {
    const random = this.#random;
    const usesAny = randomChance(random, 0.3);
    for (const clients of this.#regions) {
      this.#repeat(clients, this.#thinkMsMax, () => clients.step());
      // The regions set their first rules concurrently. Later changes leave time for most of them to take effect.
      this.#spawn(
        clients.sleep(500).then(() => this.#changeRule(clients, randomPick(random, ['', '', 'etcd/a/']), usesAny)),
      );
      this.#repeat(clients, 4_000 * this.#regions.length, () =>
        this.#changeRule(clients, randomPick(random, prefixes), usesAny),
      );
      this.#repeat(clients, 1_500, () => this.#handOver(clients, usesAny));
      this.#spawn(clients.follow(() => this.#isStopped));
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  async finish(): Promise<void> {
    const system = this.#system;
    await this.#until(() => this.#openCount + (this.#operator?.openCount ?? 0) === 0);
    this.#spawn(this.#checkRecovery());
    await this.#until(() => this.#openCount === 0);
    this.#violations.push(...this.#regions.flatMap((clients) => clients.judge()));
    if (system.worlds.some(({ writers }) => writers?.hasExchanged)) system.sometimes.saw('state exchanged');
  }

  /** Reassigns a prefix whose lock region is this region, or adds a rule for a longer prefix under it. */
  async #handOver(clients: RegionClients, usesAny: boolean): Promise<void> {
    const answer = await clients.ask({ operation: { kind: 'lockRegions' }, timeoutMs: 400 });
    const rules = answer?.kind === 'lockRegions' ? answer.rules : [];
    const own = rules.filter(
      ({ acceptedIn, pending }) => pending === null && acceptedIn.includes(clients.world.region),
    );
    if (own.length === 0 || this.#isStopped) return;
    const { prefix } = randomPick(this.#random, own);
    const longer = randomPick(
      this.#random,
      prefixes.filter((one) => one.startsWith(prefix)),
    );
    await this.#changeRule(clients, randomChance(this.#random, 0.75) ? prefix : longer, usesAny);
  }

  async #changeRule(clients: RegionClients, prefix: string, usesAny: boolean): Promise<void> {
    const random = this.#random;
    const draw = randomInt(random, 0, 14);
    const named = usesAny && draw < 3 ? regionId('any') : randomPick(random, this.#system.worlds).region;
    const region = draw === 14 ? null : named;
    this.#exclusion.assigning(prefix, region);
    const answer = await clients.ask({ operation: { kind: 'setLockRegion', prefix, region }, timeoutMs: 400 });
    if (answer?.kind === 'error' && answer.code === 'PREFIX_LEASED')
      this.#system.sometimes.saw('rule change refused for a lease');
  }

  async #checkRecovery(): Promise<void> {
    const { queue } = this.#system;
    const endMs = queue.nowMs + recoveryMsMax;
    let problem = await this.#problem();
    while (problem !== null && queue.nowMs < endMs) {
      await this.#regions[0]?.sleep(lookEveryMs);
      problem = await this.#problem();
    }
    if (problem === null) await Promise.all(this.#regions.map((clients) => clients.readRetained()));
    else this.#violations.push({ ...problem, message: `after ${recoveryMsMax} ms without faults, ${problem.message}` });
  }

  /**
   * Describes why the regions have not converged, or returns null. All regions must list the same rules, with none
   * pending, and exactly the named regions must accept guarded writes.
   */
  async #problem(): Promise<RunViolation | null> {
    let agreed: readonly LockRegionRule[] | null = null;
    for (const clients of this.#regions) {
      const { region, members, machines } = clients.world;
      // A node with an older disk is emptied, and has no revisions until the operator has added it again.
      const empty = [...members].find(
        (node) => machines.get(node)?.core?.replicasForTests[0]?.regionState.history.isEnabled === false,
      );
      if (empty !== undefined) return { invariant: 'liveness', message: `${empty} has no history` };
      const answer = await clients.ask({ operation: { kind: 'lockRegions' }, timeoutMs: 400 });
      if (answer?.kind !== 'lockRegions') return { invariant: 'liveness', message: `${region} lists no rules` };
      agreed ??= answer.rules;
      const [listed, first] = [answer.rules, agreed].map((rules) => JSON.stringify(rules));
      if (listed !== first || agreed.some(({ pending }) => pending !== null))
        return { invariant: 'liveness', message: `${region} has the rules ${listed}, and r1 has ${first}` };
      for (const key of counterKeys) {
        const named = agreed.findLast(({ prefix }) => key.startsWith(prefix))?.region ?? 'none';
        const accepts = await clients.accepts(key);
        if (accepts === null) return { invariant: 'liveness', message: `a guarded write in ${region} fails` };
        const verb = accepts ? 'accepts' : 'rejects';
        if (accepts !== (named === region || named === 'any'))
          return { invariant: 'lock region', message: `${region} ${verb} ${key}, whose lock region is ${named}` };
      }
    }
    return null;
  }

  #repeat(clients: RegionClients, pauseMsMax: number, step: () => Promise<void>): void {
    const loop = async (): Promise<void> => {
      for (;;) {
        await clients.sleep(randomInt(this.#random, 1, pauseMsMax));
        if (this.#isStopped || this.#system.queue.nowMs > loadMsMax) return;
        await step();
      }
    };
    this.#spawn(loop());
  }

  #spawn(task: Promise<void>): void {
    this.#openCount++;
    void task
      .catch((error: Error) => this.#violations.push({ invariant: 'crash', message: error.stack ?? error.message }))
      .finally(() => this.#openCount--);
    this.#system.owePromises();
  }

  async #until(isDone: () => boolean): Promise<void> {
    if (!(await until(this.#system, isDone, 2 * recoveryMsMax)))
      this.#violations.push({ invariant: 'liveness', message: 'long after the last fault, calls are still open' });
  }
}
