import type { Staleness } from '../group/staleness.ts';
import type { LocalViews } from '../offline/local-views.ts';
import type { OfflineContext } from '../offline/offline-context.ts';
import type { LockedKeyReads } from '../transactions/locked-key-reads.ts';
import type { ExpiryBarrier } from '../expiry/expiry-barrier.ts';
import type { Promotions } from '../offline/promotions.ts';
import type { Quiet } from '../group/quiet.ts';

/** The members of a replica that reads use: the views that include pending writes, and what a read may have to wait for. */
export interface ReadableReplica extends OfflineContext {
  readonly views: LocalViews;
  readonly promotions: Promotions;
  readonly quiet: Quiet;
  readonly staleness: Staleness;
  readonly expiryBarrier: ExpiryBarrier;
  readonly lockedKeyReads: LockedKeyReads;
}
