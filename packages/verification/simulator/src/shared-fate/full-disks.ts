import type { WriteOperation } from '@skerry/replica';
import type { Machine } from '@skerry/testing/internal';
import { recordsOf } from '../faults/lost-disks.ts';
import { membersOf } from '../fleet/region-state.ts';
import type { Run, Workload } from '../framework/option.ts';
import { sleep, until } from '../framework/time.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { Incident, isApplied, isError, patienceMs, setOf } from './incident.ts';
import type { FullDisksPlan } from './plan.ts';
import { holdersOf, storedText } from './replicas.ts';

/* Sizes, as numbers of the runaway writer's values. */
const reserveValues = 256;
/** The space that a disk has at first, beyond what it needs to count as not full. */
const marginValues = 48;
const writtenValuesMax = 192;
/** A disk counts as full until it has this multiple of its reserve. */
const resumeFactor = 1.25;

const writePauseMs = 15;
const deleteConcurrency = 8;
const resumeMsMax = 40_000;
const filler = 'runaway ';
const lease = 'full-disks-lease';
const keys = { doomed: 'full-disks/doomed', probe: 'full-disks/probe' } as const;

/** The `--full-disks` option. A runaway writer fills small disks. Deleting its keys must be possible, and must be enough. */
export class FullDisks implements Workload {
  readonly #incident: Incident;
  readonly #plan: FullDisksPlan;
  readonly #writer: World;
  readonly #victim: World;
  #small: readonly Machine[] = [];
  readonly #written: string[] = [];
  /** False if one of the runaway writer's calls may still take effect. */
  #isWriterDone = true;
  #isDeleted = false;

  constructor(run: Run, plan: FullDisksPlan) {
    this.#incident = new Incident(run, 'full disk');
    this.#plan = plan;
    this.#writer = this.#incident.world(plan.writer);
    this.#victim = plan.scope === 'all' ? this.#writer : this.#incident.world(plan.victim);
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

  /** A region that has skipped the log must not get the deleted values later. */
  verify(): void {
    const { worlds, plan } = this.#incident.system;
    const mayLoseWrites = plan.faults.has('disksLost') || worlds.some((one) => one.isGone || one.firstLife !== null);
    if (!this.#isDeleted || mayLoseWrites) return;
    for (const world of worlds) {
      const left = this.#written.find((key) => holdersOf(world, key).some((one) => storedText(one, key) !== null));
      if (left !== undefined) this.#incident.fail(`${left} was deleted, but ${world.region} still has it`);
    }
  }

  async #endure(): Promise<void> {
    const [incident, victim] = [this.#incident, this.#victim];
    const { queue } = incident.system;
    if (this.#plan.roughMs === 0) incident.suspendFaults();
    if (!(await incident.prepare(victim, setOf(keys.doomed, 'doomed')))) return;
    if (!(await incident.prepare(victim, { kind: 'leaseGrant', lease, ttlMs: 60_000, key: keys.doomed }))) return;
    this.#shrinkDisks();
    const calm = sleep(incident.system, this.#plan.roughMs).then(() => incident.suspendFaults());
    await Promise.all([this.#runAway(), calm]);
    const fullSinceMs = queue.nowMs;
    this.#relieveStalls();
    const full = membersOf(victim).find(({ disk }) => disk.isFull);
    if (full !== undefined) await this.#checkFull(full);
    await this.#deleteAll();
    if (full !== undefined && this.#isDeleted) await this.#checkResumption(fullSinceMs);
    for (const { disk } of this.#small) disk.setCapacity(null);
    await incident.prepare(victim, { kind: 'leaseRevoke', lease, key: keys.doomed });
  }

  #shrinkDisks(): void {
    const [incident, { scope, valueBytes }] = [this.#incident, this.#plan];
    const region = [...this.#victim.machines.values()];
    this.#small = { node: [incident.anyMember(this.#victim)], region, all: incident.system.machines }[scope];
    incident.system.trace.line(`fault: the disks of ${this.#small.map(({ name }) => name).join(' ')} are small`);
    const freeBytes = (resumeFactor * reserveValues + marginValues) * valueBytes;
    for (const { disk, storage } of this.#small)
      disk.setCapacity({ bytes: storage.usedBytes + freeBytes, reserveBytes: reserveValues * valueBytes });
  }

  /** Writes until its own region refuses. A writer in another region never learns of the full disks. */
  async #runAway(): Promise<void> {
    const incident = this.#incident;
    const value = filler.repeat(this.#plan.valueBytes / filler.length);
    const isRefused = (): boolean =>
      membersOf(this.#writer).filter(({ disk }) => disk.isFull).length * 2 >= this.#writer.members.size;
    const writes = { openCount: 0 };
    for (let number = 0; number < writtenValuesMax && !isRefused(); number++) {
      const key = `runaway/${number}`;
      this.#written.push(key);
      writes.openCount++;
      void incident.write(this.#writer, key, setOf(key, value)).then(() => writes.openCount--);
      await sleep(incident.system, writePauseMs);
      if (!(await until(incident.system, () => writes.openCount < deleteConcurrency, patienceMs))) break;
    }
    this.#isWriterDone = await until(
      incident.system,
      () => this.#relieveStalls() || writes.openCount === 0,
      patienceMs,
    );
    this.#isWriterDone &&= await until(incident.system, () => writes.openCount === 0, patienceMs);
    await sleep(incident.system, 2 * incident.system.plan.link.delayMs.max);
  }

  /**
   * Enlarges the disks whose reserve is used up, and returns whether there were any. That may happen to a minority, which
   * stores whatever the others commit, but never to a majority.
   */
  #relieveStalls(): boolean {
    const [incident, victim] = [this.#incident, this.#victim];
    const { replication, users, load, slowLinks } = incident.system.plan;
    const stalled = incident.isSteady(victim) ? this.#small.filter(({ disk }) => disk.isStalled) : [];
    // A single value of these workloads can exceed the small reserve. With placement, each partition has its own majority.
    const mustKeepReserve = (users ?? load ?? slowLinks ?? replication) === undefined;
    if (mustKeepReserve && 2 * stalled.filter(({ name }) => victim.members.has(name)).length > victim.members.size)
      incident.fail(`${stalled.map(({ label }) => label).join(' and ')} have used up their reserve`);
    for (const { disk } of stalled) disk.setCapacity(null);
    return stalled.length > 0;
  }

  async #checkFull(machine: Machine): Promise<void> {
    const incident = this.#incident;
    const { sometimes, evicted } = incident.system;
    const common = { machine, applies: () => !this.#relieveStalls() && machine.disk.isFull };
    const isRefused = await incident.expect({
      ...common,
      what: 'a full node refuses new values',
      operation: setOf(keys.probe, 'refused'),
      isRight: (answer) => isError(answer, 'STORAGE_FULL'),
    });
    if (isRefused) sometimes.saw(this.#writer === this.#victim ? 'disk filled' : 'disk filled by another region');
    const expectApplied = (what: string, operation: WriteOperation): Promise<boolean> =>
      incident.expect({ ...common, what, operation, isRight: isApplied });
    if (await expectApplied('a full node accepts deletes', { kind: 'delete', key: keys.doomed, consistent: true }))
      sometimes.saw('key deleted on a full disk');
    const mayLoseLease =
      evicted.size > 0 || this.#victim.firstLife !== null || this.#victim.plan.faults.has('disksLost');
    if (
      !mayLoseLease &&
      (await expectApplied('a full node renews leases', { kind: 'leaseKeepAlive', lease, key: keys.doomed }))
    )
      sometimes.saw('lease renewed on a full disk');
  }

  /** The deletes are made in the writer's region, so they lie behind the values that a full region could not take. */
  async #deleteAll(): Promise<void> {
    const [incident, writer] = [this.#incident, this.#writer];
    const left = [...this.#written];
    const deleteSome = async (): Promise<boolean> => {
      for (let key = left.pop(); key !== undefined; key = left.pop()) {
        this.#relieveStalls();
        if (!(await incident.writeWithin(writer, { kind: 'delete', key, consistent: true }, patienceMs))) return false;
      }
      return true;
    };
    const areDeleted = (await Promise.all(Array.from({ length: deleteConcurrency }, deleteSome))).every(Boolean);
    this.#isDeleted = areDeleted && this.#isWriterDone;
    if (!areDeleted && !this.#relieveStalls() && incident.isSteady(writer))
      incident.fail(`${writer.region} does not delete the runaway writer's keys`);
  }

  async #checkResumption(fullSinceMs: number): Promise<void> {
    const incident = this.#incident;
    const { system } = incident;
    const stillFull = (): Machine[] => this.#small.filter(({ disk }) => disk.isFull);
    // The other workloads write too, and may have taken the rest of the space.
    const fullOfDeleted = (): Machine[] => stillFull().filter((one) => this.#runawayCopiesOn(one) > marginValues / 2);
    let hasStalled = false;
    const isSettled = (): boolean => {
      if (this.#relieveStalls()) hasStalled = true;
      // Enlarging a stalled disk frees no other disk, so a node that still stores deleted values gets the whole time.
      return (hasStalled ? fullOfDeleted() : stillFull()).length === 0 || !incident.isAllSteady;
    };
    await until(system, isSettled, resumeMsMax);
    if (!incident.isAllSteady) return;
    for (const machine of fullOfDeleted()) {
      const what = `${this.#runawayCopiesOn(machine)} deleted values, ${Math.round(system.queue.nowMs - fullSinceMs)} ms`;
      incident.fail(
        `${machine.label} still stores ${what} after its disk filled: ${JSON.stringify(machine.core?.status.spaceStatus())}`,
      );
    }
    const hasResumed = await incident.expect({
      machine: incident.anyMember(this.#victim),
      what: 'writes resume once there is space',
      operation: setOf(keys.probe, 'resumed'),
      isRight: isApplied,
      applies: () => stillFull().length === 0,
    });
    if (!hasResumed || this.#small.some(({ disk }) => disk.freeBytes === Infinity)) return;
    system.sometimes.saw(
      this.#writer === this.#victim ? 'writes resumed after deletes' : 'writes resumed after remote deletes',
    );
  }

  /** The number of values' worth of bytes in the records that contain one. */
  #runawayCopiesOn(machine: Machine): number {
    const records = recordsOf(machine).filter(({ value }) => Buffer.from(value).includes(filler.repeat(4)));
    return Math.round(records.reduce((sum, { value }) => sum + value.length, 0) / this.#plan.valueBytes);
  }
}
