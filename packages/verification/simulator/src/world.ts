import { nodeId, type NodeId, type RegionId, type SeededRandom } from '@skerry/base';
import { isStreamed } from '@skerry/protocol';
import type { Answer, ClientRequest, ConflictEntry, RequestHandle, Seen, StorageRecord } from '@skerry/replica';
import {
  draw,
  Region,
  type DiskFailure,
  type EventQueue,
  type Machine,
  type MachineEvents,
  type RegionEvents,
} from '@skerry/testing/internal';
import { Observer } from './observer.ts';
import type { Plan } from './plan.ts';
import { OwnWrites } from './returns/own-writes.ts';
import { Writers } from './history/writers.ts';
import type { Sometimes } from './sometimes.ts';
import type { Shared } from './shared.ts';
import type { Trace } from './trace.ts';
import { machineSettingsOf } from './machine-settings.ts';

/** A request that a node has received and not yet completed. */
interface OpenRequest {
  readonly machine: Machine;
  readonly life: number;
  readonly request: ClientRequest;
  readonly caller: Caller;
  /** The node's handle, once its process has taken the request. */
  nodeHandle: RequestHandle | undefined;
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

export interface FirstLife {
  /** The position of the first client event after the restore. */
  readonly position: number;
  /** The number of changes that the observer had recorded before the restore. */
  readonly committedCount: number;
  readonly ledger: readonly ConflictEntry[];
}

export interface WorldOptions extends RegionEvents {
  /** The plan, with this region's node and client counts. */
  readonly plan: Plan;
  readonly shared: Shared;
  readonly region: RegionId;
  /** The region's 0-based index. */
  readonly index: number;
  /** The other regions in this region's settings. */
  readonly regions: readonly RegionId[];
  readonly random: SeededRandom;
}

/** One region of a run, with its observers and the requests of simulated clients. */
export class World extends Region {
  readonly plan: Plan;
  readonly queue: EventQueue;
  readonly trace: Trace;
  readonly observer: Observer;
  readonly sometimes: Sometimes;
  readonly inParts: Shared['inParts'];
  readonly evicted: Shared['evicted'];
  readonly random: SeededRandom;
  /** Whether responses can be lost on their way to the client. */
  losesAnswers = false;
  /** Called to crash a process in the middle of an event-loop turn. */
  onCrashInTurn: (machine: Machine) => void = () => {};
  /** Called when a disk has failed and its process must exit. */
  onDiskFailure: (machine: Machine, failure: DiskFailure) => void = () => {};
  onWiped: (machine: Machine) => void = () => {};
  /** Called before a node's frames and entries leave for other regions. */
  onLinkEffects: (machine: Machine) => void = () => {};
  /** Called before a node's response to {@link request} leaves. */
  onAnswer: (machine: Machine) => void = () => {};
  /** The writes that originated in this region. Null unless the plan has `returns`. */
  readonly ownWrites: OwnWrites | null;
  /** The authors of this region's writes. Null if the region records no history. */
  readonly writers: Writers | null;
  /** The region's state just before it was restored from a backup, or null if it was never restored. */
  firstLife: FirstLife | null = null;
  /** The number of restores after which the nodes started without `--restored`. */
  untoldRestores = 0;
  readonly #alarms: Shared['alarms'];
  readonly #clientNet: SeededRandom;
  readonly #open: Map<RequestHandle, OpenRequest> = new Map();
  #nextHandle = 1;

  constructor(options: WorldOptions) {
    const { plan, shared, region, index, regions, random } = options;
    const { nodeCount, spareCount, syncMs, turnMsMax } = plan;
    const names = Array.from({ length: nodeCount + spareCount }, (_, at) => nodeName(index, at + 1));
    super({
      ...options,
      founders: names.slice(0, nodeCount),
      spares: names.slice(nodeCount),
      hardware: { syncMs, turnMsMax, cpuCosts: plan.load?.costs, mayFailReads: plan.faults.has('readError') },
      network: plan,
      settingsOf: (machine) => machineSettingsOf(plan, machine, regions),
    });
    this.plan = plan;
    this.random = random;
    this.queue = shared.queue;
    this.trace = shared.trace;
    this.sometimes = shared.sometimes;
    this.inParts = shared.inParts;
    this.evicted = shared.evicted;
    this.#alarms = shared.alarms;
    this.observer = new Observer(plan, shared);
    this.ownWrites = plan.returns === undefined ? null : new OwnWrites();
    this.writers = plan.history === undefined ? null : new Writers(region);
    this.#clientNet = random.fork();
  }

  override start(machine: Machine): void {
    this.trace.line(`start ${machine.label}`);
    if (machine.isSoleSurvivor) this.observer.standsAlone();
    this.observer.starts(machine);
    super.start(machine);
  }

  override crash(machine: Machine, reset: boolean): void {
    if (!machine.isUp) return;
    this.trace.line(`crash ${machine.label}${reset ? '' : ' (power)'}`);
    this.#alarms.look(machine, this);
    // The node may have sent applied writes to other regions before they were in any batch, so collect them now.
    this.ownWrites?.collect(machine);
    // Clients may have read the unsaved state too. If the region is restored before the node restarts, that state is
    // never applied again.
    if (this.plan.returns !== undefined) this.observer.written(machine, machine.takeUnsaved());
    super.crash(machine, reset);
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

  /** Replaces the disk of a stopped node with an older copy. Clients keep calling the node. */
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
    const liveLogs = [...disks.keys()].flatMap(
      ({ core }) => core?.replicasForTests.map(({ state }) => state.header.origin) ?? [],
    );
    for (const [machine, records] of disks) {
      this.crash(machine, true);
      machine.putBack(records);
    }
    this.firstLife = { ...life, committedCount: this.observer.committed.length };
    this.observer.putBack(disks, liveLogs);
  }

  /** Sends a request with the node's own privileges. The caller later receives the response, a notice that the connection was lost, or nothing. */
  request(name: NodeId, request: ClientRequest, caller: Caller): RequestHandle {
    const handle = this.#nextHandle++;
    const machine = this.machine(name);
    const { life } = machine;
    this.queue.after(this.#clientDelayMs(), () => {
      if (!machine.isUp || machine.life !== life) {
        this.queue.after(this.#clientDelayMs(), () => caller.onLost());
        return;
      }
      const open: OpenRequest = { machine, life, request, caller, nodeHandle: undefined, over: false };
      this.#open.set(handle, open);
      this.trace.line(`${machine.name} < #${handle} ${describeRequest(request)}`);
      machine.receive(life, () => {
        const keepsAuthor = (): boolean => machine.core?.replicasForTests[0]?.regionState.wantsHistory === true;
        const onAnswer = (_: number, answer: Answer): void => {
          if (machine.life === life && machine.survivesStep()) this.#answered(machine, handle, answer);
        };
        const signed = this.writers?.sign(request, keepsAuthor()) ?? request;
        open.nodeHandle = machine.node?.requests.open({ onAnswer }, signed, null);
      });
    });
    return handle;
  }

  /** Passes the latest changes to the observer. It otherwise sees them when a node saves them, which a busy node delays for 2 s. */
  observeUnsaved(): void {
    for (const machine of this.machines.values())
      for (const { state, appliedDurable } of machine.core?.replicasForTests ?? []) {
        const unsaved = { ...state.keys.range('f'), from: state.keys.feed(appliedDurable + 1) };
        this.observer.written(machine, [...state.store.scan(unsaved)]);
      }
  }

  /** Whether the pending writes of the process `label` (`node#incarnation.life`) may be lost, because its data directory has been wiped. */
  mayHaveLost(label: string): boolean {
    const [name, rest = ''] = label.split('#');
    return this.machine(name as NodeId).incarnation !== Number.parseInt(rest, 10);
  }

  /** Tells the node that the client of a watch is ready for the next page. */
  ready(handle: RequestHandle): void {
    const open = this.#open.get(handle);
    if (open !== undefined) tellNode(open, 'watchReady');
  }

  cancel(handle: RequestHandle): void {
    const open = this.#open.get(handle);
    if (open === undefined) return;
    this.#open.delete(handle);
    open.over = true;
    tellNode(open, 'cancel');
  }

  #answered(machine: Machine, handle: RequestHandle, answer: Answer): void {
    const open = this.#open.get(handle);
    this.trace.line(`${machine.name} > #${handle} ${describeAnswer(answer)}`);
    if (open === undefined || open.over) return;
    this.onAnswer(machine);
    if (!isStreamed(answer)) this.#open.delete(handle);
    if (this.losesAnswers && this.#clientNet.uint32() % 8 === 0) {
      open.over = true;
      this.#open.delete(handle);
      this.sometimes.saw('answer lost');
      if (this.#clientNet.uint32() % 2 === 0) this.queue.after(this.#clientDelayMs(), () => open.caller.onLost());
      return;
    }
    const label = machine.hasOlderDisk ? `${machine.label} (older disk)` : machine.label;
    const seen = this.plan.others.length > 0 ? (machine.core?.status.seen() ?? null) : null;
    // Streamed responses use a fixed delay, so that they arrive in order, as on a real connection.
    this.queue.after(isStreamed(answer) || answer.kind === 'compacted' ? 1 : this.#clientDelayMs(), () =>
      open.caller.onAnswer(answer, label, seen),
    );
  }

  #clientDelayMs(): number {
    return 0.05 + draw(this.#clientNet, { min: 0, max: 1.5 });
  }

  protected override machineEvents(): MachineEvents {
    const events = super.machineEvents();
    return {
      onMessages: (machine, to, messages) => {
        this.#alarms.look(machine, this);
        for (const message of messages) this.observer.sent(machine, message);
        events.onMessages(machine, to, messages);
      },
      onBatch: (machine, writes) => {
        this.#alarms.look(machine, this);
        this.observer.written(machine, writes);
        this.ownWrites?.collect(machine);
        this.writers?.observe(machine);
      },
      onBatchDurable: (machine, writes) => this.observer.durable(machine, writes),
      onCrashInTurn: (machine) => this.onCrashInTurn(machine),
      onDiskFailure: (machine, failure) => this.onDiskFailure(machine, failure),
      onLink: (machine, effects) => {
        this.#alarms.look(machine, this);
        this.onLinkEffects(machine);
        events.onLink(machine, effects);
      },
    };
  }
}

/** Returns the name of node `number` in the region with the 0-based `index`. */
export function nodeName(index: number, number: number): NodeId {
  return nodeId(index === 0 ? `n${number}` : `r${index + 1}-n${number}`);
}

function tellNode(open: OpenRequest, action: 'watchReady' | 'cancel'): void {
  open.machine.receive(open.life, () => {
    if (open.nodeHandle !== undefined) open.machine.node?.requests[action](open.nodeHandle);
  });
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
