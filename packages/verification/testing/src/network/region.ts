import { assertPresent, type NodeId, type RegionId, type SeededRandom } from '@skerry/base';
import type { LinkEffects } from '@skerry/replica';
import type { Environment } from '../environment.ts';
import { Machine, type MachineEvents, type MachineOptions } from '../machines/machine.ts';
import { Network, type NetworkShape } from './network.ts';

/** What a region reports to the links between regions, and to the clients' network. */
export interface RegionEvents {
  readonly onLink: (machine: Machine, effects: LinkEffects) => void;
  readonly onStarted: (machine: Machine) => void;
  /** `reset` is true if the machine's kernel is still running and closes the connections. */
  readonly onCrashed: (machine: Machine, reset: boolean) => void;
}

export interface RegionOptions extends RegionEvents, Pick<MachineOptions, 'hardware' | 'settingsOf'> {
  readonly shared: Environment;
  readonly region: RegionId;
  /** The region's 0-based index in its cluster. */
  readonly index: number;
  readonly founders: readonly NodeId[];
  /** The machines that are not members at first. */
  readonly spares?: readonly NodeId[];
  readonly network: NetworkShape;
  readonly random: SeededRandom;
}

const replicasPerRegion = 10_000;

export function firstReplicaOf(index: number): number {
  return index * replicasPerRegion;
}

/** The index of the region that a replica number belongs to. */
export function homeOf(replica: number): number {
  return Math.floor(replica / replicasPerRegion);
}

/** The machines of one region, and the network between them. */
export class Region {
  readonly region: RegionId;
  readonly index: number;
  readonly machines: Map<NodeId, Machine> = new Map();
  readonly network: Network;
  /** The region's members, as they will be once the current membership change has completed. */
  readonly members: Set<NodeId>;
  /** True if the region is stopped for good. */
  isGone = false;
  readonly #options: RegionOptions;

  constructor(options: RegionOptions) {
    const { shared, region, index, founders, spares = [], hardware, settingsOf, random } = (this.#options = options);
    this.region = region;
    this.index = index;
    this.members = new Set(founders);
    const common = { region, hardware, settingsOf, queue: shared.queue, events: this.machineEvents() };
    for (const [at, name] of [...founders, ...spares].entries()) {
      const number = firstReplicaOf(index) + at + 1;
      const bootstrap = at < founders.length ? founders : null;
      this.machines.set(name, new Machine({ ...common, name, number, bootstrap, random: random.fork() }));
    }
    this.network = new Network({ ...shared, random: random.fork(), shape: options.network, machines: this.machines });
  }

  machine(name: NodeId): Machine {
    return assertPresent(this.machines.get(name), 'no such node', { name });
  }

  start(machine: Machine): void {
    machine.start();
    this.network.started(machine.name);
    this.#options.onStarted(machine);
  }

  /** With `reset`, only the process dies, and its kernel closes its connections. Otherwise the power fails. */
  crash(machine: Machine, reset: boolean): void {
    if (!machine.isUp) return;
    machine.crash();
    this.#options.onCrashed(machine, reset);
    this.network.crashed(machine.name, reset);
  }

  /** The constructor calls this, so an override may use its own fields only inside the callbacks. */
  protected machineEvents(): MachineEvents {
    return {
      onMessages: (machine, to, messages) => this.network.send(machine, to, messages),
      onLink: this.#options.onLink,
    };
  }
}
