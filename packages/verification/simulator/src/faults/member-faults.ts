import { randomChance, randomPick, replicaId, type NodeId, type SeededRandom } from '@skerry/base';
import { storedOutdatedBy, type ControlOperation, type MemberSpec, type NodeCore } from '@skerry/replica';
import type { Machine } from '@skerry/testing/internal';
import { ask } from '../clients/retrying-read.ts';
import { recordsOf } from './lost-disks.ts';
import { copiesLeftWithout, holdersIn } from '../placement.ts';
import type { World } from '../world.ts';
import { partitionCountIn, stillSplitting } from '../splits.ts';

type ChangeMembers = Extract<ControlOperation, { kind: 'changeMembers' }>;

/** Calls `run` after a delay, unless the faults have ended by then. */
type Later = (afterMs: number, run: () => void) => void;

const retireAfterMs = 5_000;
const noticeMsMax = 3_000;

/**
 * Simulates an operator who adds, removes and replaces members, one change at a time. It never loses committed data: a
 * second disk fails only after the first has been replaced.
 */
export class MemberFaults {
  readonly #world: World;
  readonly #random: SeededRandom;
  #underWay = false;
  /** While this is true, the operator is busy with an incident, and begins no random change. */
  isReserved = false;

  constructor(world: World, random: SeededRandom) {
    this.#world = world;
    this.#random = random;
  }

  get isUnderWay(): boolean {
    return this.#underWay || this.isReserved;
  }

  /** Wipes the disk of `machine`, restarts it empty, and admits it as a new incarnation. */
  replace(machine: Machine): void {
    const { members } = this.#world;
    if (this.isUnderWay || members.size < 3 || !members.has(machine.name) || !this.isWhole()) return;
    if (copiesLeftWithout(this.#world, machine.name) < 2) return;
    this.rebuild(machine);
  }

  /** Copies the disk of `machine`. After `ageMs` or more, the node returns with that copy, and is then rebuilt. */
  setBack(machine: Machine, ageMs: number, later: Later): void {
    const { splits, replication } = this.#world.plan;
    // Before the rebuild, a split could make the node one of a new partition's two replicas.
    if (splits !== undefined && (replication || 3) < 3) return;
    this.#whenQuiet(machine, later, () => {
      const { incarnation } = machine;
      const copy = recordsOf(machine);
      const returnWithCopy = (): void => {
        if (machine.incarnation !== incarnation) return;
        this.#underWay = true;
        this.#world.crash(machine, randomChance(this.#random, 0.5));
        this.#world.setBack(machine, copy);
        this.#world.start(machine);
        this.#rebuildWhenOutdated(machine, noticeMsMax);
      };
      later(ageMs, () => this.#whenQuiet(machine, later, returnWithCopy));
    });
  }

  /** The node may vote before a leader shows what it has forgotten, so the other disks must have all that it has acknowledged. */
  #whenQuiet(machine: Machine, later: Later, run: () => void): void {
    const { members, machines } = this.#world;
    if (members.size < 3 || !members.has(machine.name)) return;
    const isQuiet = (one: Machine | undefined): boolean =>
      one?.disk.isIdle === true &&
      one.core?.status
        .node()
        .partitions.every(({ commit, lastIndex, pending }) => commit === lastIndex && pending === 0) === true;
    const isReady = !this.isUnderWay && [...members].every((name) => isQuiet(machines.get(name))) && this.isWhole();
    if (!isReady) later(20, () => this.#whenQuiet(machine, later, run));
    else if (copiesLeftWithout(this.#world, machine.name) >= 2) run();
  }

  /** A new leader cannot tell the node from a slow follower, so the operator waits only for `leftMs`. */
  #rebuildWhenOutdated(machine: Machine, leftMs: number): void {
    const isOutdated = storedOutdatedBy(machine.storage) !== null;
    if (isOutdated) this.#world.sometimes.saw('older disk detected');
    if (isOutdated || leftMs <= 0) return this.rebuild(machine);
    this.#world.queue.after(200, () => this.#rebuildWhenOutdated(machine, leftMs - 200));
  }

  /** Like {@link replace}, but without its conditions. */
  rebuild(machine: Machine, onAdmitted: () => void = () => {}): void {
    this.#underWay = true;
    this.#world.crash(machine, randomChance(this.#random, 0.5));
    this.#world.wipe(machine);
    this.#world.start(machine);
    this.#change({ kind: 'changeMembers', add: [specOf(machine)], remove: [] }, () => {
      this.#underWay = false;
      this.#world.sometimes.saw('member replaced');
      onAdmitted();
    });
  }

  /**
   * Loses every disk except that of `survivor`. The operator restarts the region from the survivor's data, and adds the
   * other nodes again.
   */
  loseOthers(survivor: Machine): void {
    const { members } = this.#world;
    if (this.isUnderWay || members.size < 2 || !members.has(survivor.name) || !this.isWhole()) return;
    // Require an idle disk, because a follower can apply committed entries before they are on its own disk.
    if (survivor.disk.isIdle) this.recoverFrom(survivor);
  }

  /** Wipes the other members, starts `survivor` with `--sole-survivor`, and adds them again. */
  recoverFrom(survivor: Machine): void {
    const { members, machines, sometimes } = this.#world;
    this.#underWay = true;
    const others = [...members].flatMap((name) => (name === survivor.name ? [] : (machines.get(name) ?? [])));
    for (const machine of [survivor, ...others]) this.#world.crash(machine, randomChance(this.#random, 0.5));
    for (const machine of others) this.#world.wipe(machine);
    survivor.isSoleSurvivor = true;
    this.#world.start(survivor);
    for (const { name } of others) members.delete(name);
    this.#change({ kind: 'changeMembers', add: [], remove: others.map(({ name }) => name) }, () => {
      sometimes.saw('sole survivor');
      survivor.isSoleSurvivor = false;
      this.#takeIn(others);
    });
  }

  /** Adds the machines as members, one at a time. */
  #takeIn([machine, ...others]: readonly Machine[]): void {
    if (machine === undefined) {
      this.#underWay = false;
      return;
    }
    if (!machine.isUp) this.#world.start(machine);
    this.#change({ kind: 'changeMembers', add: [specOf(machine)], remove: [] }, () => {
      this.#world.members.add(machine.name);
      this.#takeIn(others);
    });
  }

  /** Adds the node if it is not a member, and removes it otherwise. */
  change(machine: Machine): void {
    const { members, sometimes } = this.#world;
    if (this.isUnderWay || !this.isWhole()) return;
    if (!members.has(machine.name)) {
      this.#underWay = true;
      if (!machine.isUp) this.#world.start(machine);
      this.#change({ kind: 'changeMembers', add: [specOf(machine)], remove: [] }, () => {
        this.#underWay = false;
        members.add(machine.name);
        sometimes.saw('member added');
      });
    } else if (members.size > 1) {
      this.#underWay = true;
      members.delete(machine.name);
      this.#change({ kind: 'changeMembers', add: [], remove: [machine.name] }, () => {
        sometimes.saw('member removed');
        this.#retire(machine, 0);
      });
    }
  }

  /** Returns true if every member has all committed entries, so that one disk can safely be lost. */
  isWhole(): boolean {
    const { machines, members, plan } = this.#world;
    const states = [...members].map((name) => machines.get(name)?.core?.status.node());
    for (const name of members) {
      if ([...members].some((other) => machines.get(name)?.incarnations.lists(other) !== true)) return false;
    }
    // During a membership change, the old configuration needs a quorum too, and it may be too small to lose a node.
    for (const name of members) {
      const core = machines.get(name)?.core ?? null;
      if (core === null || isChanging(core)) return false;
    }
    if (stillSplitting(this.#world, plan.partitionCount) !== null) return false;
    for (let partition = 0; partition < partitionCountIn(this.#world); partition++) {
      const holders = holdersIn(this.#world, partition);
      const here = states.flatMap((state) =>
        state !== undefined && !holders.includes(state.node) ? [] : [state?.partitions[partition]],
      );
      const leader = here.find((state) => state?.role === 'leader');
      if (leader === undefined || here.some((state) => state === undefined || state.applied < leader.commit))
        return false;
      // A paused leader may have been deposed without knowing it, and then lacks what its successor has committed.
      if (here.some((state) => state?.term !== leader.term) || leader.voters.length !== holders.length) return false;
    }
    return true;
  }

  /**
   * Stops and wipes a removed node once all members have reported for a while that it has left every group, and that
   * this is on their disks. A member that restarts before then still needs the old members to make progress.
   */
  #retire(machine: Machine, goneForMs: number): void {
    const { machines, members, queue, trace } = this.#world;
    const knownBy = [...members].filter((name) => {
      const one = machines.get(name);
      return one?.incarnations.lists(machine.name) !== false || (one.core !== null && isChanging(one.core));
    });
    const isGone = knownBy.length === 0;
    trace.line(
      `${machine.name} is to be switched off, ${isGone ? 'has left' : `still known by ${knownBy.join(', ')}`}`,
    );
    if (!isGone || goneForMs < retireAfterMs) {
      queue.after(100, () => this.#retire(machine, isGone ? goneForMs + 100 : 0));
      return;
    }
    this.#world.crash(machine, true);
    this.#world.wipe(machine);
    this.#underWay = false;
    this.#world.start(machine);
  }

  #change(operation: ChangeMembers, onDone: () => void): void {
    ask({
      world: this.#world,
      random: this.#random,
      // This operator also changes members while others are down, which the invariants must survive.
      request: { operation: { ...operation, force: true }, timeoutMs: 3_000 },
      pickNode: (): NodeId => randomPick(this.#random, [...this.#world.members]),
      onAnswer: (answer) => {
        const isDone =
          answer.kind === 'done' ||
          (answer.kind === 'error' && (answer.code === 'MEMBER_EXISTS' || answer.code === 'MEMBER_UNKNOWN'));
        if (!isDone) return false;
        onDone();
        return true;
      },
    });
  }
}

/**
 * Returns true if a Raft group is in a joint configuration, or would be after a restart because the end of it is not on
 * disk yet.
 */
function isChanging(core: NodeCore): boolean {
  return core.status.metrics()['joint_configurations'] !== 0;
}

function specOf(machine: Machine): MemberSpec {
  const { name, replicaNumber } = machine;
  return {
    node: name,
    peerUrl: `ws://${name}/peer`,
    clientUrl: `ws://${name}/client`,
    adminUrl: `http://${name}/admin`,
    learner: false,
    replica: replicaId(replicaNumber),
  };
}
