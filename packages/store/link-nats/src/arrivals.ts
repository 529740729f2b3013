import type { RegionId } from '@skerry/base';
import { receivingEveryMs } from '@skerry/replica';

/** Reports the regions whose data keeps arriving while more of it is still on its way. */
export class Arrivals {
  /** Since when each region's data has been incomplete without a report. */
  readonly #sinceMs = new Map<RegionId, number>();
  readonly #report: (region: RegionId) => void;

  constructor(report: (region: RegionId) => void) {
    this.#report = report;
  }

  record(region: RegionId, { hasMore }: { readonly hasMore: boolean }): void {
    if (!hasMore) return void this.#sinceMs.delete(region);
    const [nowMs, sinceMs] = [performance.now(), this.#sinceMs.get(region)];
    if (sinceMs !== undefined && nowMs - sinceMs < receivingEveryMs) return;
    this.#sinceMs.set(region, nowMs);
    if (sinceMs !== undefined) this.#report(region);
  }
}
