import { isLeasedReport, parseRecordKey, recordsUnder, reportLeaseMsMax } from '@skerry/delivery-records';
import type { CoreStatusLike } from '../../loop/core-like.ts';
import { RecordStore, type RecordStoreOptions } from './record-store.ts';
import type { Log } from '../../runtime/log.ts';
import type { CancelTimer } from '../../runtime/runtime.ts';

export interface ReportSweepOptions extends RecordStoreOptions {
  readonly status: () => Pick<CoreStatusLike, 'lastingKeys'> | null;
  readonly log: Log;
}

/** The interval starts short, so that a node that was just upgraded sweeps soon after it first leads a partition. */
const intervalMsMin = 1_000;
const intervalMsMax = 30_000;

/**
 * Deletes the reports of instances that have no lease, or a lease above `reportLeaseMsMax`. Such a report would count as an instance,
 * or block a restart slot, long after its token was revoked. The data of 0.5 can contain it, and a lease that was granted with another key can have any TTL.
 */
export class ReportSweep {
  readonly #options: ReportSweepOptions;
  readonly #store: RecordStore;
  #cancelTimer: CancelTimer | undefined;
  #isStopped = false;

  constructor(options: ReportSweepOptions) {
    this.#options = options;
    this.#store = new RecordStore(options);
  }

  start(): void {
    this.#schedule(intervalMsMin);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
  }

  #schedule(delayMs: number): void {
    if (this.#isStopped) return;
    const run = async (): Promise<void> => {
      try {
        await this.sweep();
      } catch (error) {
        if (!this.#isStopped)
          this.#options.log.warn(`cannot delete the reports that do not expire yet: ${(error as Error).message}`);
      }
      this.#schedule(Math.min(2 * delayMs, intervalMsMax));
    };
    this.#cancelTimer = this.#options.runtime.setTimer(delayMs, () => void run());
  }

  /** One pass over the partitions that this node leads. */
  async sweep(): Promise<void> {
    const { status, log, runtime } = this.#options;
    const query = { prefix: recordsUnder('report', ''), ttlMsMax: reportLeaseMsMax };
    for (const found of status()?.lastingKeys(query) ?? []) {
      for (const { key, version } of found.filter((one) => isLeasedReport(one.key))) {
        if (await this.#store.write([{ kind: 'delete', key }], [{ kind: 'version', key, relation: '=', version }]))
          log.warn(
            { prefix: parseRecordKey(key)?.prefix },
            `deleted an instance's report, because it had no lease of at most ${reportLeaseMsMax} ms`,
          );
      }
      await new Promise<void>(runtime.nextTurn);
      // The next step would read a storage that is closed.
      if (this.#isStopped) return;
    }
  }
}
