import { readInstanceReport } from '@skerry/delivery-records';
import type { Claimant } from './slot-claim.ts';
import type { Attempt } from '../reports/leased-records.ts';
import type { Health } from '../state/health.ts';

/**
 * What failed health checks say about a stored version that is starting.
 * - `excused`: they failed before the switch too, and another instance is healthy on the version.
 * - `pending`: the instance is still looking for such an instance.
 * - `failed`: the version counts as one that does not start.
 */
export type Verdict = 'excused' | 'pending' | 'failed';

/** The search for another instance that is healthy on the version. */
interface Search {
  readonly stop: AbortController;
  readonly sinceMs: number;
  /** How many listings have begun, and how many have ended. */
  begun: number;
  ended: number;
  isFound: boolean;
}

/** All instances search during the outage of a dependency, so this limit keeps the cost linear in their number. */
const reportsMax = 100;
/** How long the last listing may delay the return. */
const listingMsMax = 2_000;

/**
 * Tells a failure that the instance had before a switch from a failure of the new version (I32).
 * The earlier failure alone is no excuse: if a dependency is down, all instances would then stay on a bad version.
 */
export class PriorFailure {
  readonly #owner: Claimant;
  /** The application became unhealthy on its last good version, and no check has passed since. */
  #isPresent = false;
  #search: Search | null = null;

  constructor(owner: Claimant) {
    this.#owner = owner;
  }

  /** Takes the result of each health check. */
  onHealth({ reason, hasMissed }: Pick<Health, 'reason' | 'hasMissed'>, isOnGood: boolean): void {
    this.#isPresent = hasMissed && (this.#isPresent || (isOnGood && reason !== null));
    if (!this.#isPresent) this.endSearch();
  }

  /**
   * Called for each check that fails the start of a stored version. An instance that switched at the same time may need the minimum
   * healthy time to report `healthy`, so a second listing follows after that time, unless the version has a failure mark.
   */
  judge(digest: string, isMarked: boolean): Verdict {
    if (!this.#isPresent) return 'failed';
    const { runtime, budget } = this.#owner;
    const nowMs = runtime.nowMs();
    const search = (this.#search ??= {
      stop: new AbortController(),
      sinceMs: nowMs,
      begun: 0,
      ended: 0,
      isFound: false,
    });
    if (search.isFound) return 'excused';
    const [listings, waitMs] = isMarked ? [1, 0] : [2, budget.minHealthyMs];
    if (search.ended >= listings) return 'failed';
    const waitedMs = nowMs - search.sinceMs;
    if (search.begun > search.ended) return waitedMs < waitMs + listingMsMax ? 'pending' : 'failed';
    if (search.begun === 0 || waitedMs >= waitMs) void this.#list(search, digest);
    return 'pending';
  }

  endSearch(): void {
    this.#search?.stop.abort();
    this.#search = null;
  }

  async #list(search: Search, digest: string): Promise<void> {
    const { name, keys, records } = this.#owner;
    const find: Attempt<boolean> = async (calls, signal) => {
      const entries = await calls.list(keys.report(''), { limit: reportsMax, signal });
      return entries.some(({ value = null }) => {
        const report = readInstanceReport(value);
        return report?.version === digest && report.state === 'healthy' && report.hasCheck && report.name !== name;
      });
    };
    search.begun++;
    search.isFound = (await records.insist(find, search.stop.signal)) === true;
    search.ended++;
  }
}
