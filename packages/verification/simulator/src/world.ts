import { assertPresent, type NodeId, type RegionId, type SeededRandom } from '@skerry/base';
import { isStreamed } from '@skerry/protocol';
import type {
  Answer,
  ClientRequest,
  ConflictEntry,
  Effects,
  LinkEffects,
  RequestHandle,
  Seen,
  StorageRecord,
} from '@skerry/replica';
import type { DiskFailure } from './disk.ts';
import type { EventQueue } from './event-queue.ts';
import { firstReplicaOf, Machine, nodeName, type MachineEvents } from './machine.ts';
import { Network } from './network.ts';
import { Observer } from './observer.ts';
import type { Plan } from './plan.ts';
import { draw } from './range.ts';
import { OwnWrites } from './returns/own-writes.ts';
import { Writers } from './history/writers.ts';
import type { Sometimes } from './sometimes.ts';
import type { Shared } from './shared.ts';
import type { Trace } from './trace.ts';

/** A request that a node has received and not yet completed. */
interface OpenRequest {
  readonly machine: Machine;
  readonly life: number;
  readonly caller: Caller;
  over: boolean;
}

/** The callbacks of a caller that is waiting for a response. */
export interface Caller {
  /**
   * Called more than once only for a watch. `label` identifies the process and the data directory that responded.
   * `seen` is what the node had applied by then, or null if there is only one region.
   */
  onAnswer(answer: Answer, label: string, seen: Seen | null): void;
  /** Called when the connection to the node is lost. */
  onLost(): void;
}

/** The listeners that serve real clients, in runs that have them. */
export interface ClientPort {
  started(machine: Machine): void;
  /** `reset` is true if the machine's kernel is still running and closes the connections. */
  crashed(machine: Machine, reset: boolean): void;
  /** Returns true if the response was for a real client. */
  answered(machine: Machine, answer: Effects['answers'][number]): boolean;
  /** Called when the members, leaders or regions have changed. */
  learned(machine: Machine, effects: Effects): void;
}

export interface FirstLife {
  /** The position of the first client event after the restore. */
  readonly position: number;
  /** The number of changes that the observer had recorded before the restore. */
  readonly committedCount: number;
  readonly ledger: readonly ConflictEntry[];
}

export interface WorldOptions {
  /** The plan, with this region's node and client counts. */
  readonly plan: Plan;
  readonly shared: Shared;
  readonly region: RegionId;
  /** The region's 0-based index. */
  readonly index: number;
  /** The other regions in this region's settings. */
  readonly regions: readonly RegionId[];
  readonly random: SeededRandom;
  readonly onLink: (machine: Machine, effects: LinkEffects) => void;
  readonly onStarted: (machine: Machine) => void;
}

/** One simulated region: its machines, the network between them, and the clients' connections to them. */
export class World {
  readonly plan: Plan;
  readonly region: RegionId;
  readonly index: number;
  readonly queue: EventQueue;
  readonly trace: Trace;
  readonly machines: Map<NodeId, Machine> = new Map();
  readonly network: Network;
  readonly observer: Observer;
  readonly sometimes: Sometimes;
  readonly inParts: Shared['inParts'];
  readonly evicted: Shared['evicted'];
  readonly random: SeededRandom;
  /** The region's members, as they will be once the current membership change has completed. */
  readonly members: Set<NodeId>;
  /** Whether responses can be lost on their way to the client. */
  losesAnswers = false;
  /** Called to crash a process in the middle of an event-loop turn. */
  onCrashInTurn: (machine: Machine) => void = () => {};
  /** Called when a disk has failed and its process must exit. */
  onDiskFailure: (machine: Machine, failure: DiskFailure) => void = () => {};
  onWiped: (machine: Machine) => void = () => {};
  /** Called before a node's frames and entries leave for other regions. */
  onLinkEffects: (machine: Machine) => void = () => {};
  clientPort: ClientPort | null = null;
  /** The writes that originated in this region. Null unless the plan has `returns`. */
  readonly ownWrites: OwnWrites | null;
  /** The authors of this region's writes. Null if the region records no history. */
  readonly writers: Writers | null;
  /** The region's state just before it was restored from a backup, or null if it was never restored. */
  firstLife: FirstLife | null = null;
  /** The number of restores after which the nodes started without `--restored`. */
  untoldRestores = 0;
  /** True if an operator has permanently stopped the region. */
  isGone = false;
  /** While this is true, clients start no writes in this region. */
  isClosed = false;
  readonly #options: WorldOptions;
  readonly #clientNet: SeededRandom;
  readonly #open: Map<RequestHandle, OpenRequest> = new Map();
  #nextHandle = 1;

  constructor(options: WorldOptions) {
    this.#options = options;
    const { plan, shared, region, index, regions, random } = options;
    this.plan = plan;
    this.region = region;
    this.index = index;
    this.random = random;
    this.queue = shared.queue;
    this.trace = shared.trace;
    this.sometimes = shared.sometimes;
    this.inParts = shared.inParts;
    this.evicted = shared.evicted;
    this.observer = new Observer(plan, shared);
    this.ownWrites = plan.returns === undefined ? null : new OwnWrites();
    this.writers = plan.history === undefined ? null : new Writers(region);
    this.#clientNet = random.fork();
    const members = Array.from({ length: plan.nodeCount }, (_, i) => nodeName(index, i + 1));
    this.members = new Set(members);
    for (let number = 1; number <= plan.nodeCount + plan.spareCount; number++) {
      const name = nodeName(index, number);
      const bootstrap = number <= plan.nodeCount ? members : null;
      this.machines.set(
        name,
        new Machine({
          name,
          number: firstReplicaOf(index) + number,
          region,
          regions,
          bootstrap,
          plan,
          queue: this.queue,
          random: random.fork(),
          events: this.#events(),
        }),
      );
    }
    this.network = new Network({
      queue: this.queue,
      random: random.fork(),
      plan,
      trace: this.trace,
      sometimes: this.sometimes,
      machines: this.machines,
    });
  }

  machine(name: NodeId): Machine {
    return assertPresent(this.machines.get(name), 'no such node', { name });
  }

  start(machine: Machine): void {
    this.trace.line(`start ${machine.label}`);
    if (machine.isSoleSurvivor) this.observer.standsAlone();
    this.observer.starts(machine);
    machine.start();
    this.clientPort?.started(machine);
    this.network.started(machine.name);
    this.#options.onStarted(machine);
  }

  /**
   * Crashes a machine. With `reset`, only the process dies, and its kernel closes its connections. Otherwise the power
   * fails.
   */
  crash(machine: Machine, reset: boolean): void {
    if (!machine.isUp) return;
    this.trace.line(`crash ${machine.label}${reset ? '' : ' (power)'}`);
    // The node may have sent applied writes to other regions before they were in any batch, so collect them now.
    this.ownWrites?.collect(machine);
    // Clients may have read the unsaved state too. If the region is restored before the node restarts, that state is
    // never applied again.
    if (this.plan.returns !== undefined) this.observer.written(machine, machine.takeUnsaved());
    machine.crash();
    this.clientPort?.crashed(machine, reset);
    this.network.crashed(machine.name, reset);
    for (const [handle, open] of this.#open) {
      if (open.machine !== machine) continue;
      this.#open.delete(handle);
      open.over = true;
      if (reset) this.queue.after(this.#clientDelayMs(), () => open.caller.onLost());
    }
  }

  /** Deletes the data directory of a stopped node. The node will restart as a new incarnation. */
  wipe(machine: Machine): void {
    this.trace.line(`wipe ${machine.label}`);
    machine.wipe();
    this.observer.wiped(machine);
    this.onWiped(machine);
  }

  /** Replaces the disk of a stopped node with an older copy. No client calls the node until it is wiped. */
  setBack(machine: Machine, records: readonly StorageRecord[]): void {
    this.trace.line(`set back ${machine.label}`);
    machine.putBack(records);
    machine.hasOlderDisk = true;
    this.observer.setBack(machine, records);
  }

  /**
   * Crashes all nodes, and replaces their disks with a backup. Calls that are open in this region never get a response.
   */
  putBack(disks: ReadonlyMap<Machine, readonly StorageRecord[]>, life: Omit<FirstLife, 'committedCount'>): void {
    for (const [machine, records] of disks) {
      this.crash(machine, true);
      machine.putBack(records);
    }
    this.firstLife = { ...life, committedCount: this.observer.committed.length };
    this.observer.putBack(disks);
  }

  /** Sends a request. The caller later receives the response, a notice that the connection was lost, or nothing. */
  request(name: NodeId, request: ClientRequest, caller: Caller): RequestHandle {
    const handle = this.#nextHandle++;
    const machine = this.machine(name);
    const { life } = machine;
    this.queue.after(this.#clientDelayMs(), () => {
      if (!machine.isUp || machine.life !== life) {
        this.queue.after(this.#clientDelayMs(), () => caller.onLost());
        return;
      }
      this.#open.set(handle, { machine, life, caller, over: false });
      this.trace.line(`${machine.name} < #${handle} ${describeRequest(request)}`);
      machine.input(life, () => {
        const keepsAuthor = (): boolean => machine.replica?.partitionsForTests[0]?.regionState.wantsHistory === true;
        machine.replica?.request(handle, this.writers?.sign(request, keepsAuthor()) ?? request, machine.now);
      });
    });
    return handle;
  }

  /** Whether the data directory of the process `label` (`node#incarnation.life`) has been wiped. */
  isWipedSince(label: string): boolean {
    const [name, rest = ''] = label.split('#');
    return this.machine(name as NodeId).incarnation !== Number.parseInt(rest, 10);
  }

  /** Tells the node that the client of a watch is ready for the next page. */
  ready(handle: RequestHandle): void {
    const open = this.#open.get(handle);
    open?.machine.input(open.life, () => open.machine.replica?.watchReady(handle, open.machine.now));
  }

  cancel(handle: RequestHandle): void {
    const open = this.#open.get(handle);
    if (open === undefined) return;
    this.#open.delete(handle);
    open.over = true;
    open.machine.input(open.life, () => open.machine.replica?.cancel(handle));
  }

  #answered(machine: Machine, { handle, answer }: Effects['answers'][number]): void {
    const open = this.#open.get(handle);
    this.trace.line(`${machine.name} > #${handle} ${describeAnswer(answer)}`);
    if (open === undefined || open.over) return;
    if (!isStreamed(answer)) this.#open.delete(handle);
    if (this.losesAnswers && this.#clientNet.uint32() % 8 === 0) {
      open.over = true;
      this.#open.delete(handle);
      this.sometimes.saw('answer lost');
      if (this.#clientNet.uint32() % 2 === 0) this.queue.after(this.#clientDelayMs(), () => open.caller.onLost());
      return;
    }
    const { label } = machine;
    const seen = this.plan.others.length > 0 ? (machine.replica?.seen() ?? null) : null;
    // Streamed responses use a fixed delay, so that they arrive in order, as on a real connection.
    this.queue.after(isStreamed(answer) || answer.kind === 'compacted' ? 1 : this.#clientDelayMs(), () =>
      open.caller.onAnswer(answer, label, seen),
    );
  }

  #clientDelayMs(): number {
    return 0.05 + draw(this.#clientNet, { min: 0, max: 1.5 });
  }

  #events(): MachineEvents {
    return {
      onMessages: (machine, to, messages) => {
        for (const message of messages) this.observer.sent(machine, message);
        this.network.send(machine, to, messages);
      },
      onAnswer: (machine, answer) => {
        if (this.clientPort?.answered(machine, answer) !== true) this.#answered(machine, answer);
      },
      onLearned: (machine, effects) => this.clientPort?.learned(machine, effects),
      onBatch: (machine, writes) => {
        this.observer.written(machine, writes);
        this.ownWrites?.collect(machine);
        this.writers?.observe(machine);
      },
      onBatchDurable: (machine, writes) => this.observer.durable(machine, writes),
      onCrashInTurn: (machine) => this.onCrashInTurn(machine),
      onDiskFailure: (machine, failure) => this.onDiskFailure(machine, failure),
      onLink: (machine, effects) => {
        this.onLinkEffects(machine);
        this.#options.onLink(machine, effects);
      },
    };
  }
}

function describeRequest({ operation, id, timeoutMs, after }: ClientRequest): string {
  const key = 'key' in operation ? ` ${operation.key}` : '';
  const value =
    'value' in operation
      ? `=${text(operation.value)}`
      : 'newValue' in operation
        ? ` ${text(operation.oldValue)}>${text(operation.newValue)}`
        : '';
  const consistent = 'consistent' in operation && !operation.consistent ? ' local' : '';
  const name = 'receipt' in operation ? ` ${operation.receipt}` : 'ticket' in operation ? ` ${operation.ticket}` : '';
  const write = id === undefined ? '' : ` ${id.client.slice(-4)}:${id.sequence}${id.retry ? ' retry' : ''}`;
  const marks = (after === undefined ? [] : 'partitions' in after ? after.partitions : [after]).flatMap(
    ({ positions, dots }) => [
      ...positions.map(({ origin, sequence }) => `${origin}:${sequence}`),
      ...dots.map(({ replica, sequence }) => `${replica}:${sequence}`),
    ],
  );
  const causality = after === undefined ? '' : ` after ${marks.join(' ')}`;
  return `${operation.kind}${key}${value}${consistent}${name}${write}${causality}${timeoutMs === null ? '' : ` ${timeoutMs} ms`}`;
}

function describeAnswer(answer: Answer): string {
  return JSON.stringify(answer, (_, value: unknown) => (value instanceof Uint8Array ? text(value) : value));
}

function text(value: Uint8Array | null): string {
  return value === null ? 'null' : String.fromCharCode(...value.subarray(0, 40));
}
