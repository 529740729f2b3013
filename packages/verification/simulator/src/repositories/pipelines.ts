import type { SeededRandom } from '@skerry/base';
import type { Client } from '@skerry/client';
import { abortRollout, promoteRollout, type TargetResult } from '@skerry/delivery';
import { recordKey } from '@skerry/delivery-records';
import { proxyOf } from '@skerry/testing/internal';
import { commandOptions, type Fleet } from '../fleet/fleet.ts';
import { openRollout, stateOf } from '../fleet/region-state.ts';
import { below, type Values } from '../fleet/values.ts';
import { storedLedger } from '../placement.ts';
import type { SometimesName } from '../sometimes.ts';
import type { World } from '../world.ts';
import { RepositoryChecker } from './checker.ts';
import type { TargetShape } from './history.ts';
import { Job, observedTxn, type JobShape } from './job.ts';
import type { Service } from './service.ts';

/** The coverage event of a target's reason. */
const reasonEvents: Readonly<Record<string, SometimesName>> = {
  'missing-instances': 'target skipped for missing instances',
  rejected: 'target skipped for a verdict',
  reverted: 'open rollout aborted by a revert',
  'no-instances': 'change without affected instances applied directly',
  'earlier-skipped': 'target skipped after an earlier one',
  'instance-failed': 'pipeline stopped by an instance',
  operator: 'pipeline stopped by an operator',
};

/** The commands of pipelines and operators. The checker sees their transactions and results. */
export class Pipelines {
  readonly checker: RepositoryChecker;
  readonly #fleet: Fleet;
  readonly #targets: readonly TargetShape[];
  readonly #services: readonly Service[];
  readonly #random: SeededRandom;

  constructor(
    fleet: Fleet,
    { targets, services }: { readonly targets: readonly TargetShape[]; readonly services: readonly Service[] },
    random: SeededRandom,
  ) {
    this.checker = new RepositoryChecker(fleet, services);
    this.#fleet = fleet;
    this.#targets = targets;
    this.#services = services;
    this.#random = random;
  }

  /** `results` is empty if the whole run was refused, and stays pending if the job crashes. */
  start(shape: Omit<JobShape, 'targets'>): { readonly job: Job; readonly results: Promise<TargetResult[]> } {
    const job = new Job(this.#fleet, { ...shape, targets: this.#targets });
    let results: TargetResult[] = [];
    const run = async (): Promise<void> => {
      results = await job.run(this.#services, (txn) => this.checker.sent(txn, job), this.#random.fork());
      this.checker.ended(job, results);
      for (const { reason } of results) {
        const event = reasonEvents[reason ?? ''];
        if (event !== undefined) this.#fleet.system.sometimes.saw(event);
      }
    };
    return { job, results: this.#fleet.attempt(run()).then(() => results) };
  }

  /** An operator ends each rollout that is open in the region. A refusal leaves it open. */
  async endOpen(world: World, how: 'abort' | 'promote'): Promise<void> {
    for (const { prefix } of this.#targets) {
      if (openRollout(stateOf(world), prefix) === null) continue;
      const { db } = await this.#fleet.connect(world, this.#random.fork());
      const command = how === 'abort' ? abortRollout : promoteRollout;
      await this.#fleet.attempt(command(this.#tap(db), prefix, commandOptions(world)));
      await db.close({ force: true });
    }
  }

  /**
   * Of two concurrent applies, only one record survives. A key that only the other one wrote is not managed, so no pipeline
   * prunes it, and an operator must delete it.
   */
  async deleteUnmanaged(world: World, files: Values): Promise<void> {
    const lost = this.#fleet.system.worlds.flatMap(storedLedger).map(({ key }) => key);
    for (const { prefix } of this.#targets) {
      const [state, record] = [stateOf(world), recordKey('apply', prefix)];
      const isUnmanaged = (path: string): boolean => !files.has(path) && state.get(record)?.includes(path) === false;
      const paths = [...below(prefix, state).keys()].filter(isUnmanaged);
      if (paths.length === 0 || !lost.includes(record)) continue;
      const { db } = await this.#fleet.connect(world, this.#random.fork());
      for (const path of paths) await db.delete(prefix + path);
      await db.close({ force: true });
    }
  }

  #tap(db: Client): Client {
    return proxyOf(db, { txn: observedTxn(db, (txn) => this.checker.sent(txn, null)) });
  }
}
