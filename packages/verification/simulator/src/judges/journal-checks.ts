import type { Journal } from '../clients/journal.ts';
import { Watchers } from '../clients/watchers.ts';
import type { Run, Workload } from '../framework/option.ts';
import { sleep } from '../framework/time.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import { judge } from './judge.ts';

/** How long clients keep running in a restored region after it admits them again. */
const afterRestoreMs = 1_500;

/** The part of a run that all workloads of the journal share: the watchers, the end of the calls, and the checkers. */
export class JournalChecks implements Workload {
  readonly violations: RunViolation[] = [];
  readonly unknown: string[] = [];
  readonly #run: Run;
  readonly #sharesStore: boolean;
  #watchers: Watchers | null = null;

  constructor(run: Run, { sharesStore }: { readonly sharesStore: boolean }) {
    this.#run = run;
    this.#sharesStore = sharesStore;
    for (const world of run.system.worlds)
      world.onWiped = (machine) => forsake(run.journal, `${machine.name}#${machine.incarnation - 1}.`);
  }

  play(): void {
    this.#watchers = new Watchers(this.#run.system, this.#run.random);
  }

  /** Ends the calls. A region that was restored late receives some first. */
  async finish(): Promise<void> {
    const { system, counts } = this.#run;
    if (system.worlds.some(({ firstLife }) => firstLife !== null)) await sleep(system, afterRestoreMs);
    counts.stopped = true;
  }

  async verify(): Promise<void> {
    this.violations.push(...((await this.#watchers?.check()) ?? []));
  }

  check(): void {
    const { system, journal } = this.#run;
    noteRepairs(system);
    for (const world of system.worlds) world.observeUnsaved();
    const { violations, unknown } = judge(system, journal, { sharesStore: this.#sharesStore });
    this.violations.push(...violations);
    this.unknown.push(...unknown);
  }
}

/** Updates the coverage counters for anti-entropy and tombstone collection, from the state of the running nodes. */
function noteRepairs({ machines, sometimes }: System): void {
  for (const { core } of machines) {
    if ((core?.status.metrics()['region_exchanges_total'] ?? 0) > 0) sometimes.saw('state exchanged');
    if (core?.replicasForTests.some(({ state }) => state.header.collected.wallMs > 0) === true)
      sometimes.saw('tombstone collected');
  }
}

/** Marks the pending writes that only a lost data directory was known to hold as allowed to be lost. */
function forsake(journal: Journal, folder: string): void {
  for (const update of journal.updates) {
    if (
      !update.consistent &&
      update.acknowledgedAt !== null &&
      update.receipt === null &&
      update.label?.startsWith(folder) === true
    )
      update.forsaken = true;
  }
  for (const entry of journal.entries) {
    if (entry.accepted !== null && entry.receipt === null && entry.label?.startsWith(folder) === true)
      entry.forsaken = true;
  }
}
