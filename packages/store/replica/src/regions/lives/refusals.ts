import type { RegionId } from '@skerry/base';
import type { LinkRefusal, RefusalReason, RefusedRegion } from '../../ports/link.ts';
import { regionDownAfterMs } from '../../node/traffic/region-timing.ts';
import type { Now } from '../../node/core-api.ts';

/** What the other side's link logs. A WebSocket close reason leaves about 100 bytes. */
export const refusals: Readonly<
  Record<RefusalReason | 'stopped' | 'pending' | 'malformed' | 'unintroduced', LinkRefusal>
> = {
  stranger: {
    code: 'SEPARATE_CLUSTER',
    detail: 'the two regions have different histories, so they are separate clusters',
  },
  duplicate: { code: 'DUPLICATE_REGION', detail: 'another region of this name is up' },
  replaced: { code: 'DUPLICATE_REGION', detail: 'the caller is linked to another region of the name that it called' },
  unnamed: { code: 'UNKNOWN_REGION', detail: 'neither the settings nor another region name the calling region' },
  elsewhere: { code: 'NOT_ADMITTED', detail: 'this name was added again, and is expected at the addresses given then' },
  removed: {
    code: 'REGION_REMOVED',
    detail: 'this region was removed from the cluster; to rejoin, run skerry region add in a remaining region',
  },
  stopped: { code: 'REGION_STOPPED', detail: 'the called region was removed from its cluster' },
  pending: { code: 'NOT_ADMITTED', detail: 'the admission is in progress' },
  malformed: { code: 'MALFORMED_HELLO', detail: 'the introduction is invalid' },
  unintroduced: {
    code: 'PROTOCOL_VERSION',
    detail: 'the region runs a release that is no longer supported: upgrade all of its nodes',
  },
};

/** A rebuilt region is refused until its previous life counts as down, which needs no operator. */
const reportAfterMs = regionDownAfterMs + 1_000;
/** A refusal has ended once no attempt has followed for this long, or for four times the previous interval. */
const endedAfterMsMin = 5_000;
/** Callers choose their names, so the table has a limit. */
const refusalsMax = 100;

interface Attempts extends RefusedRegion {
  readonly firstMs: number;
  readonly lastMs: number;
  readonly endMs: number;
}

interface Refused {
  readonly region: RegionId;
  readonly shown: { readonly peerUrl: string };
}

/** The text comes from the refused side and is shown to operators, so only a plain host and port are kept. */
function addressIn(peerUrl: string): string {
  return /^wss?:\/\/[\w.:[\]-]{1,260}/.exec(peerUrl)?.[0] ?? '';
}

/** The refusals that keep recurring at this node, and so need an operator. */
export class LastingRefusals {
  readonly #nodeContext: { readonly now: Now };
  readonly #attempts: Map<string, Attempts> = new Map();

  constructor(nodeContext: { readonly now: Now }) {
    this.#nodeContext = nodeContext;
  }

  record({ region, shown }: Refused, reason: RefusalReason): LinkRefusal {
    const { monoMs } = this.#nodeContext.now;
    const key = `${region} ${reason}`;
    const known = this.#attempts.get(key);
    if (known !== undefined || this.#attempts.size < refusalsMax) {
      const { firstMs = monoMs, lastMs = monoMs, endMs = 0, address = addressIn(shown.peerUrl) } = known ?? {};
      const nextEndMs = Math.max(endMs, monoMs + Math.max(endedAfterMsMin, 4 * (monoMs - lastMs)));
      this.#attempts.set(key, { region, reason, address, firstMs, lastMs: monoMs, endMs: nextEndMs });
      // The other side logs the reason, which would be false for a region that has only started a new life.
      if ((reason === 'duplicate' || reason === 'replaced') && monoMs - firstMs <= reportAfterMs)
        return refusals.pending;
    }
    return refusals[reason];
  }

  list(): RefusedRegion[] {
    const lasting: RefusedRegion[] = [];
    for (const [key, { region, reason, address, firstMs, lastMs, endMs }] of this.#attempts) {
      if (this.#nodeContext.now.monoMs > endMs) this.#attempts.delete(key);
      else if (lastMs - firstMs > reportAfterMs) lasting.push({ region, reason, address });
    }
    return lasting;
  }
}
