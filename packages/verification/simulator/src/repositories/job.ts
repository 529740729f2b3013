import type { SeededRandom } from '@skerry/base';
import type { Client, Txn } from '@skerry/client';
import { applyRepository, planRepository, type TargetResult } from '@skerry/delivery';
import { isInstanceReport } from '@skerry/delivery-records';
import { proxyOf } from '@skerry/testing/internal';
import { commandOptions, foreverMs, txnOverride, type Caller, type Fleet } from '../fleet/fleet.ts';
import { stateOf, type RegionState } from '../fleet/region-state.ts';
import type { World } from '../world.ts';
import { checkoutOf, repositoryOf, type Revision, type TargetShape } from './history.ts';
import type { Service } from './service.ts';

/** A flag of `skerry apply` that accepts a risk. */
export type JobFlag = 'retry' | 'no-stages' | 'drift';

export interface JobShape {
  readonly world: World;
  readonly revision: Revision;
  readonly targets: readonly TargetShape[];
  readonly flag: JobFlag | null;
}

/** Sees a transaction before it is sent. Returns the function to call with its outcome. */
export type TxnObserver = (txn: Txn) => (isRefused: boolean) => void;

export function observedTxn(db: Client, observe: TxnObserver): Client['txn'] {
  return txnOverride(async (txn, options) => {
    const onOutcome = observe(txn);
    const response = await db.txn(txn, options);
    onOutcome(response.valid && !response.succeeded);
    return response;
  });
}

/** One run of `skerry apply` for a commit, in a process of its own. It records the facts by which the checker judges its writes. */
export class Job {
  readonly shape: JobShape;
  /** The region's state when the job began, all of which the job must take into account. */
  before: RegionState = new Map();
  /** The report key of each instance that was registered when the job began, in whichever region. */
  readonly registered: Map<Service, string> = new Map();
  /** The keys of all reports that a listing has shown to the job. */
  readonly listedReports: Set<string> = new Set();
  readonly #fleet: Fleet;
  #caller: Caller | null = null;

  constructor(fleet: Fleet, shape: JobShape) {
    this.#fleet = fleet;
    this.shape = shape;
  }

  get name(): string {
    const { revision, world, flag } = this.shape;
    return `the pipeline of commit ${revision.number} (${revision.kind}) in ${world.region}${flag === null ? '' : ` with --${flag}`}`;
  }

  async run(services: readonly Service[], observe: TxnObserver, random: SeededRandom): Promise<TargetResult[]> {
    const { world, revision, targets, flag } = this.shape;
    const { trace } = this.#fleet.system;
    const { db } = (this.#caller = await this.#fleet.connect(world, random));
    this.before = stateOf(world);
    for (const service of services)
      if (service.reportKey !== undefined) this.registered.set(service, service.reportKey);
    trace.line(`${this.name} begins`);
    const shapes = flag === 'no-stages' ? targets.map(({ prefix }) => ({ prefix, rollout: {} })) : targets;
    const tap = this.#tap(db, observe);
    try {
      const { author: _, ...timing } = commandOptions(world);
      const plan = await planRepository(tap, repositoryOf(revision, shapes), {
        ...timing,
        checkout: checkoutOf(revision),
        predict: false,
      });
      return await applyRepository(tap, plan, {
        ...commandOptions(world),
        retry: flag === 'retry',
        noStages: flag === 'no-stages',
        ...(flag === 'drift' && { drift: 'overwrite' }),
        onEvent: (event) => {
          if (event.kind !== 'ended') return;
          const { prefix, state, reason, message } = event.result;
          trace.line(`${this.name}: ${prefix} ${state} ${reason ?? ''} ${message ?? ''}`);
        },
      });
    } finally {
      await db.close({ force: true });
    }
  }

  crash(): void {
    this.#fleet.system.trace.line(`fault ${this.name} is killed`);
    this.#caller?.process.stall(foreverMs);
  }

  #tap(db: Client, observe: TxnObserver): Client {
    const note = ({ key }: { readonly key: string }): void => {
      if (isInstanceReport(key)) this.listedReports.add(key);
    };
    return proxyOf(db, {
      txn: observedTxn(db, observe),
      list: async (prefix, options) => {
        const page = await db.list(prefix, options);
        page.entries.forEach(note);
        return page;
      },
      async *entries(prefix, options) {
        for await (const entry of db.entries(prefix, options)) {
          note(entry);
          yield entry;
        }
      },
    });
  }
}
