import { regionId, type RegionId } from '@skerry/base';
import { RegionLogChecker } from '@skerry/checkers';
import { EventQueue, Links, ClientListeners, type Machine } from '@skerry/testing/internal';
import { observeLinkMessages } from './link-messages.ts';
import type { Plan } from './plan.ts';
import type { Shared } from './shared.ts';
import { Alarms } from './shared-fate/alarms.ts';
import { Sometimes } from './sometimes.ts';
import { Trace } from './trace.ts';
import { World } from './world.ts';
import { streamOf } from './framework/streams.ts';

/** The whole simulated cluster: all regions, and the links between them. */
export class System {
  readonly plan: Plan;
  readonly queue: EventQueue = new EventQueue();
  readonly trace: Trace;
  readonly sometimes: Sometimes = new Sometimes();
  readonly worlds: readonly World[];
  readonly shared: Shared;
  /** Null if there is only one region, or the mode sets its own {@link carrier}. */
  readonly links: Links | null;
  carrier: Pick<Links, 'carry'> | null;
  /** Regions that were evicted at some time. */
  readonly evicted: Set<RegionId> = new Set();
  /** True once an operator has forced the voters, which voids the guarantees that rest on a majority of them. */
  hasForcedVoters = false;
  /** The client ports of all machines, which real clients dial. */
  readonly listeners: ClientListeners;

  constructor(plan: Plan, { sink, position }: { sink: ((line: string) => void) | null; position: () => number }) {
    this.plan = plan;
    this.trace = new Trace(() => this.queue.nowMs, sink);
    const shared: Shared = (this.shared = {
      queue: this.queue,
      trace: this.trace,
      sometimes: this.sometimes,
      alarms: new Alarms(this.queue),
      explains: sink !== null,
      position,
      regionLogs: new RegionLogChecker(),
      inParts: new Set(),
      evicted: this.evicted,
    });
    const sites = plan.identity?.sites;
    const names = [...Array(plan.others.length + 1).keys()].map((index) =>
      regionId(sites?.[index]?.region ?? `r${index + 1}`),
    );
    this.worlds = names.map(
      (region, index) =>
        new World({
          plan: planOf(plan, index),
          shared,
          region,
          index,
          regions: sites?.[index]?.names.map(regionId) ?? names.filter((_, other) => isConfigured(plan, index, other)),
          random: streamOf(plan.seed, `region ${index}`),
          onLink: (machine, effects) => this.carrier?.carry(region, machine, effects),
          onStarted: (machine) => {
            this.listeners.started(machine);
            this.links?.started(region, machine);
          },
          onCrashed: (machine, reset) => this.listeners.crashed(machine, reset),
        }),
    );
    this.links =
      names.length === 1 || sites !== undefined
        ? null
        : new Links({ shared, shape: plan.link, random: streamOf(plan.seed, 'links'), regions: this.worlds });
    this.carrier = this.links;
    this.listeners = new ClientListeners(shared, this.machines);
    if ((plan.accounts ?? 0) > 0 || plan.options.includes('sales'))
      observeLinkMessages(this.links, ({ kind, from }) => {
        if (kind === 'valuesAsk') shared.inParts.add(from);
      });
  }

  /** Runs the simulation until `endMs`. */
  run(endMs: number): Promise<void> {
    return this.queue.run(endMs);
  }

  /** Call this after running asynchronous code, so that its continuations run before the next event. */
  owePromises(): void {
    this.queue.owePromises();
  }

  world(region: RegionId): World {
    return this.worlds.find((world) => world.region === region) as World;
  }

  /** All machines of all regions. */
  get machines(): Machine[] {
    return this.worlds.flatMap(({ machines }) => [...machines.values()]);
  }
}

/** True if the settings of region `index` name region `other`. */
function isConfigured({ returns, voters, frontEnds, global }: Plan, index: number, other: number): boolean {
  const founders = (voters ?? frontEnds ?? global)?.founders ?? Infinity;
  return returns?.knows[index]?.includes(other) ?? (other !== index && other < founders);
}

function planOf(plan: Plan, index: number): Plan {
  return index === 0 ? plan : { ...plan, ...plan.others[index - 1] };
}
