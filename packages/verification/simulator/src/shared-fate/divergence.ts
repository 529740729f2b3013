import { randomInt, randomShuffle } from '@skerry/base';
import { plantBug, type PlantedBug } from '@skerry/testing/internal';
import { textOf } from '../clients/caller.ts';
import type { FaultControl, Run, Workload } from '../framework/option.ts';
import { sleep, until } from '../framework/time.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { checkConflictingLog } from './conflicting-log.ts';
import { Incident, isApplied, patienceMs, setOf } from './incident.ts';
import type { DivergencePlan } from './plan.ts';
import { holdersOf, keyIn, storedText, type Holder } from './replicas.ts';
import { divergingPrefix, rightValue, wrongValue } from './wrong-bytes.ts';

const reportMsMax = 60_000;
const rebuildMsMax = 60_000;
/** A rebuilt node can get its snapshot from another replica that has the wrong bytes, so a repair may take several rounds. */
const rebuildCountMax = 8;

/** The `--divergence` option. One replica stores wrong bytes, the hashes must show it, and an operator rebuilds it (I36). */
export class Divergence implements Workload {
  readonly #incident: Incident;
  readonly #faults: FaultControl;
  readonly #plan: DivergencePlan;
  readonly #key: string;
  readonly #partition: number;
  readonly #world: World;

  constructor(run: Run, plan: DivergencePlan) {
    this.#incident = new Incident(run, 'I36');
    this.#faults = run.faults;
    this.#plan = plan;
    this.#partition = randomInt(run.random, 0, 23);
    this.#key = keyIn(run.system.plan, this.#partition, `${divergingPrefix}limit`);
    this.#world = this.#incident.world(0);
  }

  get violations(): RunViolation[] {
    return this.#incident.violations;
  }

  get callCount(): number {
    return this.#incident.callCount;
  }

  play(): Promise<void> {
    return this.#incident.play(() => this.#endure());
  }

  async check(): Promise<void> {
    const { forkWriteCount } = this.#plan;
    if (forkWriteCount !== null && this.violations.length === 0)
      await checkConflictingLog(this.#incident, { world: this.#world, forkWriteCount });
  }

  get #holders(): Holder[] {
    return holdersOf(this.#world, this.#key);
  }

  get #stopped(): Holder[] {
    return this.#holders.filter(({ replica }) => replica.outOfService?.kind === 'diverged');
  }

  #holding(value: string, world: World = this.#world): Holder[] {
    return holdersOf(world, this.#key).filter((holder) => storedText(holder, this.#key) === value);
  }

  async #endure(): Promise<void> {
    const incident = this.#incident;
    const { system } = incident;
    const writer = incident.world(this.#plan.writer);
    if (this.#plan.roughMs === 0) incident.suspendFaults();
    if (!(await incident.prepare(this.#world, setOf(this.#key, 'harmless')))) return;
    // A rebuild needs two other copies.
    if (this.#holders.length < 3 || this.#world.members.size < 3) return;
    const { bug, victim } = this.#plant();
    const write = incident.prepare(writer, setOf(this.#key, rightValue));
    await sleep(system, this.#plan.roughMs);
    incident.suspendFaults();
    await write;
    const hasArrived = (): boolean =>
      this.#holding(rightValue).length + this.#holding(wrongValue).length === this.#holders.length;
    await until(system, hasArrived, patienceMs);
    if (this.#holding(wrongValue).length > 0) await this.#checkDetection();

    bug.correct();
    incident.restart(victim.machine);
    const [stopped] = this.#stopped;
    if (stopped !== undefined) await this.#checkContainment(stopped);
    await this.#repair();
    // The wrong bytes may have reached a majority or another region before they were found. Only a new write helps then.
    await incident.prepare(writer, setOf(this.#key, 'repaired'));
  }

  #plant(): { readonly bug: PlantedBug; readonly victim: Holder } {
    const { system, random } = this.#incident;
    const holders = randomShuffle(random, this.#holders);
    const isLeader = this.#plan.scope === 'leader';
    const victim = holders.find(({ replica }) => replica.isLeader === isLeader) ?? (holders[0] as Holder);
    const { partitionCount } = system.plan;
    system.trace.line(`fault: ${victim.machine.name} stores wrong bytes for ${this.#key}`);
    const onStrike = (): void => {
      // The partitions of a split start from a copy of the same state.
      system.shared.alarms.hasWrongBytes = (id) => id % partitionCount === this.#partition % partitionCount;
    };
    const trigger = { on: [victim.machine.name], key: this.#key, value: rightValue, onStrike };
    return {
      victim,
      bug: plantBug({ regions: system.worlds }, { ...trigger, kind: 'wrongBytes', stored: wrongValue }),
    };
  }

  /** A single outlier must stop. If a snapshot has copied the wrong bytes in time, the replicas must at least report it. */
  async #checkDetection(): Promise<void> {
    const incident = this.#incident;
    const { system } = incident;
    const isOutlier = (): boolean => this.#holding(wrongValue).length === 1;
    const isReported = (): boolean =>
      this.#holders.some(({ machine }) => machine.core?.status.mismatches().some(({ kind }) => kind === 'replicas'));
    const areEqual = (): boolean => this.#holding(wrongValue).length === 0 || this.#holding(rightValue).length === 0;
    const isFound = (): boolean => isReported() && (this.#stopped.length > 0 || !isOutlier());
    const msMax = reportMsMax - this.#plan.roughMs;
    if (!(await until(system, () => isFound() || areEqual(), msMax)) && incident.isSteady(this.#world))
      incident.fail(`a minute after the write, ${isReported() ? 'no replica has stopped' : 'no mismatch is reported'}`);
    if (isReported()) system.sometimes.saw('divergence reported');
    // A second replica that wrongly suspects itself would stop in the same exchange of hashes.
    await sleep(system, 1_000);
    this.#checkStopped();
  }

  #checkStopped(): void {
    const stopped = this.#stopped;
    const names = stopped.map(({ machine }) => machine.label).join(' and ');
    const isWrongOutvoted = 2 * this.#holding(wrongValue).length <= this.#holders.length;
    if (stopped.length > 1) this.#incident.fail(`${names} have both stopped`);
    else if (stopped.some((one) => storedText(one, this.#key) === rightValue) && isWrongOutvoted)
      this.#incident.fail(`${names} has stopped, although its bytes are right`);
    else if (stopped.length === 1) this.#incident.system.sometimes.saw('diverged replica stopped');
  }

  /** The stopped replica has just restarted. It must serve no read and refuse to lead, and the partition must work. */
  async #checkContainment({ machine, replica }: Holder): Promise<void> {
    const [incident, key] = [this.#incident, this.#key];
    const { worlds, sometimes } = incident.system;
    const wrongCopies = (): number => worlds.flatMap((world) => this.#holding(wrongValue, world)).length;
    if (wrongCopies() !== 1 || storedText({ machine, replica }, key) !== wrongValue) return;
    const transfer = { kind: 'transferLeadership', partition: replica.id, to: machine.name } as const;
    for (const consistent of [false, true])
      await incident.expect({
        machine,
        what: 'a node with a diverged replica forwards reads',
        operation: { kind: 'get', key, consistent },
        isRight: (answer) => {
          const value = answer?.kind === 'key' ? textOf(answer.value) : null;
          if (value === wrongValue) incident.fail(`${machine.label} serves the wrong bytes after it has stopped`);
          return value === rightValue || value === wrongValue;
        },
      });
    await incident.call(incident.anyMember(this.#world), transfer);
    const operation = setOf(keyIn(incident.system.plan, this.#partition, 'beside-divergence'), 'written');
    await incident.expect({ machine, what: 'one diverged replica costs nothing', operation, isRight: isApplied });
    if (this.#holding(wrongValue).some((one) => one.replica.isLeader))
      incident.fail(`${machine.label} leads after it has stopped`);
    else if (wrongCopies() > 1) incident.fail(`the wrong bytes have spread after ${machine.label} stopped`);
    else sometimes.saw('diverged replica contained');
  }

  /** Follows the runbook: rebuilds the stopped replica, or else one whose value is in the minority. */
  async #repair(): Promise<void> {
    const [incident, world] = [this.#incident, this.#world];
    const { system } = incident;
    for (let count = 0; count < rebuildCountMax; count++) {
      const [right, wrong] = [this.#holding(rightValue), this.#holding(wrongValue)];
      const [next] = [...this.#stopped, ...(wrong.length <= right.length ? wrong : right)];
      if (next === undefined) return;
      let isAdmitted = false;
      incident.asOperator(next.machine, () => this.#faults.rebuild(next.machine, () => (isAdmitted = true)));
      const voters = this.#holders.length + 1;
      const isBack = (): boolean => isAdmitted && this.#faults.isWhole(world) && this.#holders.length >= voters;
      if (await until(system, isBack, rebuildMsMax)) system.sometimes.saw('diverged replica rebuilt');
      else return incident.isSteady(world) ? incident.fail(`${next.machine.label} has not rejoined`) : undefined;
    }
  }
}
