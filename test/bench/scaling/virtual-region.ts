import { nodeId, regionId, replicaId, SeededRandom, type NodeId } from '@skerry/base';
import {
  decodePeerFrame,
  defaultLimits,
  defaultTiming,
  encodePeerFrame,
  handshakeFeatures,
  MemoryStorage,
  NodeCore,
  type Effects,
  type NodeAnswer,
  type Now,
  type Operation,
} from '@skerry/replica';
import { EventQueue } from '@skerry/simulator';
import { frameCostMs, requestCostMs, turnCostMs } from './costs.ts';

const networkMs = 0.2;
const syncMs = 1;
const startWallMs = 1_700_000_000_000;

export interface VirtualRegionOptions {
  readonly nodes: number;
  readonly partitions: number;
  readonly replication: number;
}

/** An input to a process, and the CPU time that it costs. */
interface Arrival {
  readonly ms: number;
  readonly handle: (now: Now) => void;
}

/** A production node on a simulated single-core machine, which stays busy for the CPU cost of each piece of work. */
class Machine {
  readonly core: NodeCore;
  readonly #region: VirtualRegion;
  readonly #name: NodeId;
  readonly #storage: MemoryStorage = new MemoryStorage();
  readonly #calls: Map<number, (answer: NodeAnswer) => void> = new Map();
  #arrived: Arrival[] = [];
  #isBusy = false;
  /** Batches that wait for the disk; all of them go with its next sync. */
  #unsynced: number[] = [];
  #isSyncing = false;
  #handles = 0;
  busyMs = 0;

  constructor(region: VirtualRegion, name: NodeId, number: number) {
    const { partitions, replication } = region.options;
    this.#region = region;
    this.#name = name;
    this.core = new NodeCore(
      {
        node: name,
        region: regionId('r'),
        regions: [],
        linkHasLog: false,
        isPurgeable: () => false,
        replica: replicaId(number),
        partitionCount: partitions,
        bootstrap: region.names,
        isSoleVoter: false,
        replication,
        urls: { peerUrl: `ws://${name}/peer`, clientUrl: `ws://${name}/client`, adminUrl: `http://${name}/admin` },
        random: new SeededRandom(number),
        timing: defaultTiming,
        limits: defaultLimits,
      },
      this.#storage,
      this.#now(),
    );
  }

  call(operation: Operation, client: { readonly id: string; readonly sequence: number }, done: () => void): void {
    this.arrive(requestCostMs(), (now) => {
      const handle = ++this.#handles;
      this.#calls.set(handle, done);
      const id = {
        client: client.id as never,
        sequence: client.sequence,
        answeredBelow: client.sequence,
        retry: false,
      };
      this.core.request(handle, { operation, id, timeoutMs: null }, now);
    });
  }

  arrive(ms: number, handle: (now: Now) => void): void {
    this.#arrived.push({ ms, handle });
    if (!this.#isBusy) this.#turn();
  }

  /** All that has come by now, as an event loop takes it. */
  #turn(): void {
    const { queue } = this.#region;
    const now = this.#now();
    const arrived = this.#arrived;
    this.#arrived = [];
    for (const { handle } of arrived) handle(now);
    const effects = this.core.flush(now, () => true);
    const frames = Array.from(effects?.messages ?? [], ([to, messages]) => ({
      to,
      ms: frameCostMs(messages),
      bytes: encodePeerFrame(messages),
    }));
    const ms = [...arrived, ...frames].reduce((sum, one) => sum + one.ms, turnCostMs(effects));
    this.busyMs += ms;
    this.#isBusy = true;
    queue.after(ms, () => {
      this.#isBusy = false;
      for (const { to, ...frame } of frames) this.#send(to, frame);
      if (effects !== null) this.#carryOut(effects);
      if (this.#arrived.length > 0 || this.core.isBehind) this.#turn();
    });
  }

  #send(to: NodeId, { ms, bytes }: { readonly ms: number; readonly bytes: Uint8Array }): void {
    const other = this.#region.machine(to);
    this.#region.queue.after(networkMs, () => {
      other.arrive(ms, (now) => {
        for (const message of decodePeerFrame(bytes)) other.core.receive(this.#name, message, now);
      });
    });
  }

  #carryOut({ batch, answers }: Effects): void {
    const { queue } = this.#region;
    if (batch !== null) {
      this.#storage.enqueue(batch.writes);
      this.#unsynced.push(batch.id);
      this.#sync();
    }
    for (const { handle, answer } of answers) {
      const done = this.#calls.get(handle);
      this.#calls.delete(handle);
      if (answer.kind === 'error') throw new Error(`${answer.code}: ${answer.detail}`);
      queue.after(networkMs, () => done?.(answer));
    }
  }

  #sync(): void {
    if (this.#isSyncing || this.#unsynced.length === 0) return;
    const ids = this.#unsynced.splice(0);
    this.#isSyncing = true;
    this.#region.queue.after(syncMs, () => {
      this.#isSyncing = false;
      this.arrive(0, (now) => {
        for (const id of ids) {
          this.#storage.flushOne();
          this.core.onDurable(id, now);
        }
      });
      this.#sync();
    });
  }

  #now(): Now {
    const { nowMs } = this.#region.queue;
    return { wallMs: startWallMs + Math.floor(nowMs), monoMs: nowMs };
  }
}

/** A region of real replicas under virtual time. */
export class VirtualRegion {
  readonly options: VirtualRegionOptions;
  readonly queue: EventQueue = new EventQueue();
  readonly names: readonly NodeId[];
  readonly #machines: Map<NodeId, Machine> = new Map();

  constructor(options: VirtualRegionOptions) {
    this.options = options;
    this.names = Array.from({ length: options.nodes }, (_, i) => nodeId(`n${i + 1}`));
    for (const [i, name] of this.names.entries()) this.#machines.set(name, new Machine(this, name, i + 1));
    for (const [name, machine] of this.#machines) {
      for (const other of this.names)
        if (other !== name) machine.arrive(0, (now) => machine.core.peerUp(other, now, new Set(handshakeFeatures)));
      this.#tick(machine);
    }
  }

  machine(name: NodeId): Machine {
    const machine = this.#machines.get(name);
    if (machine === undefined) throw new Error(`no node ${name}`);
    return machine;
  }

  /** How many partitions each node leads. */
  led(): number[] {
    return this.names.map(
      (name) =>
        this.machine(name)
          .core.status.node()
          .partitions.filter(({ leader, quorum }) => leader === name && quorum).length,
    );
  }

  /** Who leads each partition, as the first node would tell its clients. */
  leaders(): (NodeId | null)[] {
    const [first] = this.names;
    return first === undefined
      ? []
      : this.machine(first)
          .core.status.node()
          .partitions.map(({ leader }) => leader);
  }

  run(ms: number): void {
    const endMs = this.queue.nowMs + ms;
    while (this.queue.step(endMs));
  }

  #tick(machine: Machine): void {
    this.queue.after(defaultTiming.tickMs, () => {
      machine.arrive(0, (now) => machine.core.tick(now, 1));
      this.#tick(machine);
    });
  }
}
