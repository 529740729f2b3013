import type { OutOfServiceReplica } from '@skerry/replica';
import type { EventQueue, Machine, Region, Strike } from '@skerry/testing/internal';
import type { RunViolation } from '../violation.ts';

/** Ends a run whose replica is out of service without a cause, because its workloads would wait forever. */
export class FalseAlarm extends Error {}

/** Fails every run in which a replica halts, leaves service or reports a mismatch without a planted cause (I35, I36). */
export class Alarms {
  readonly violations: RunViolation[] = [];
  /** Selects the partitions in which some replica has stored wrong bytes. */
  hasWrongBytes: (partition: number) => boolean = () => false;
  /** True once the run has made the committed logs of a region conflict. Its replicas then differ in every respect. */
  isForked = false;
  readonly #queue: EventQueue;
  /** The exceptions that were planted, by node, partition and index. */
  readonly #strikes: Map<string, Strike> = new Map();
  /** The number of mismatches that each process had reported at the last look. */
  readonly #mismatchCounts: WeakMap<object, number> = new WeakMap();

  constructor(queue: EventQueue) {
    this.#queue = queue;
  }

  recordStrike(strike: Strike): void {
    this.#strikes.set(`${strike.machine.name}/${strike.partition}/${strike.index}`, strike);
  }

  /** The planted exception that explains a halt, or null if there is none. */
  strikeOf({ name }: Machine, { partition, index }: OutOfServiceReplica): Strike | null {
    return this.#strikes.get(`${name}/${partition}/${index}`) ?? null;
  }

  /** Call it whenever a node has effects, and before it stops. It reads no storage, and does not wake the node. */
  look(machine: Machine, { members }: Region): void {
    const { core } = machine;
    if (core === null || this.violations.length > 0) return;
    for (const { id, outOfService } of core.replicasForTests)
      if (outOfService !== null) this.#judge(machine, { ...outOfService, partition: id });
    // A node that was left behind by a restore or a sole survivor may rightly have another history.
    const isAtOdds =
      core.status.historyConflict !== null || core.status.differingPeers.some((peer) => members.has(peer));
    if (isAtOdds && members.has(machine.name) && !this.isForked)
      this.#fail('I36', `${machine.label} reports conflicting histories without a cause`);
    if (core.status.mismatchCount === 0 || core.status.mismatchCount === this.#mismatchCounts.get(core)) return;
    this.#mismatchCounts.set(core, core.status.mismatchCount);
    const mismatches = core.status.mismatches();
    // A mismatch can end in the turn in which it appears, and its partition is then unknown.
    const partitions = mismatches.length > 0 ? mismatches : core.status.node().partitions;
    const isExplained = ({ partition }: { readonly partition: number }): boolean => this.#mayDiffer(partition);
    if (mismatches.length > 0 ? !partitions.every(isExplained) : !partitions.some(isExplained))
      this.#fail('I36', `${machine.label} reports a mismatch without a cause: ${JSON.stringify(mismatches)}`);
  }

  /** Compares the hashes that the replicas would exchange next, because a short run ends before they do. */
  finish(regions: readonly Region[]): void {
    for (const region of regions) {
      const { machines, members } = region;
      const known = new Map<string, { readonly hash: number; readonly label: string }>();
      for (const machine of machines.values()) {
        this.look(machine, region);
        for (const { id, slice, state, hasState } of machine.core?.replicasForTests ?? []) {
          if (!hasState || !members.has(machine.name) || this.#mayDiffer(id)) continue;
          for (const { hash, ...where } of state.checkpoints.latest()) {
            const place = JSON.stringify({ partition: id, modulus: slice.modulus, ...where });
            const other = known.get(place) ?? { hash, label: machine.label };
            known.set(place, other);
            if (other.hash !== hash) this.#fail('I36', `${machine.label} and ${other.label} hash ${place} differently`);
          }
        }
      }
    }
  }

  #judge(machine: Machine, replica: OutOfServiceReplica): void {
    const { kind, partition } = replica;
    if (kind === 'conflicting') return;
    if (kind === 'halted' && this.strikeOf(machine, replica) !== null) return;
    if (kind === 'diverged' && this.#mayDiffer(partition)) return;
    const invariant = kind === 'halted' ? 'I35' : 'I36';
    this.#fail(invariant, `${machine.label} is out of service without a planted cause: ${JSON.stringify(replica)}`);
  }

  #mayDiffer(partition: number): boolean {
    return this.isForked || this.hasWrongBytes(partition);
  }

  #fail(invariant: string, message: string): void {
    if (this.violations.length > 0) return;
    this.violations.push({ invariant, message });
    this.#queue.after(0, () => {
      throw new FalseAlarm(message);
    });
  }
}
