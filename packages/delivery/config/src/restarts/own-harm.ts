import { readHarmMark, reportLeaseMs, reportLeaseMsMax, type HarmMark } from '@skerry/delivery-records';
import { reasonLengthMax } from './failure-marks.ts';
import type { Claimant } from './slot-claim.ts';
import type { Attempt, Leased } from '../reports/leased-records.ts';
import type { RegionCalls } from '../reports/region-calls.ts';
import type { Health } from '../state/health.ts';
import type { Version } from '../values/version.ts';

interface Failure extends Pick<HarmMark, 'reason' | 'afterMs'> {
  readonly digest: string;
}

/** The stored version has made the instance unhealthy, and the instance has not recovered. */
interface Harm extends Failure {
  /** Removes the mark. */
  readonly stop: AbortController;
  /** The application has been switched or restarted since it failed, so the failure may only have yet to recur. */
  hasSwitched: boolean;
  /** Since when all health checks have passed on that version. */
  passingSinceMs: number | null;
}

/** How long a mark outlasts the exit of the command, and a stop of the instance, in multiples of `patienceMs`. */
const exitPatiences = 10;
const stopPatiences = 2;

/** Keeps a harm mark stored while the stored version has made this instance unhealthy after its start (I32). */
export class OwnHarm {
  readonly #owner: Claimant;
  /** The versions to which the instance switched while it was healthy, with their key versions at that time. Only these can be blamed. */
  readonly #suspects = new Map<string, string | null>();
  readonly #closed = new AbortController();
  #stored: string | null = null;
  #switchedMs = 0;
  #harm: Harm | null = null;

  constructor(owner: Claimant) {
    this.#owner = owner;
  }

  /** Takes the digests of the stored and the wanted version. A mark outlasts a candidate, because an abort brings the stored version back. */
  see(stored: string, wanted: string): void {
    this.#stored = stored;
    for (const digest of this.#suspects.keys())
      if (digest !== stored && digest !== wanted) this.#suspects.delete(digest);
    if (this.#harm?.digest !== stored) this.#unmark();
  }

  /** `isSuspect` is true if the version is new to the instance, and the instance was healthy until now. */
  onSwitch({ digest, keyVersion = null }: Version, isSuspect: boolean): void {
    this.#switchedMs = this.#owner.runtime.nowMs();
    if (isSuspect) this.#suspects.set(digest, keyVersion);
    if (this.#harm !== null) [this.#harm.hasSwitched, this.#harm.passingSinceMs] = [true, null];
  }

  /** Takes the result of a health check on a version that has started. */
  onHealth(digest: string, { reason, hasMissed }: Pick<Health, 'reason' | 'hasMissed'>): void {
    if (!this.#isBlamed(digest)) return;
    const [harm, nowMs] = [this.#harm, this.#owner.runtime.nowMs()];
    if (harm === null) {
      if (reason !== null) this.#mark(digest, { reason, afterMs: this.#runMs });
      return;
    }
    harm.passingSinceMs = hasMissed ? null : (harm.passingSinceMs ?? nowMs);
    if (harm.passingSinceMs === null || nowMs - harm.passingSinceMs < this.#owner.budget.minHealthyMs) return;
    if (!harm.hasSwitched || this.#runMs >= Math.min(2 * harm.afterMs, this.#limitMs(exitPatiences))) this.#unmark();
  }

  /** The command has exited for good, and the instance ends with it. */
  onExit(digest: string, reason: string): void {
    if (this.#isBlamed(digest)) this.#leave({ digest, reason, afterMs: this.#runMs }, exitPatiences);
  }

  /** Takes over the marks that earlier processes of this instance have left for the stored version, which it runs again. */
  inherit(digest: string): void {
    const { name, keys, records } = this.#owner;
    const inherit: Attempt<void> = async (calls, signal) => {
      const entries = await calls.list(keys.harm(digest, ''), { signal });
      const own = entries.filter(({ value = null }) => readHarmMark(value)?.name === name);
      const mark = readHarmMark(own[0]?.value ?? null);
      if (mark === null || signal.aborted || digest !== this.#stored || this.#harm !== null) return;
      this.#suspects.set(digest, mark.keyVersion);
      this.#mark(digest, mark, own).hasSwitched = true;
    };
    void records.insist(inherit, this.#closed.signal);
  }

  /** A supervisor may stop the instance because it is unhealthy, so a mark stays for long enough to reach the next process. */
  close(): void {
    this.#closed.abort();
    if (this.#harm !== null) this.#leave(this.#harm, stopPatiences);
  }

  #leave(failure: Failure, patiences: number): void {
    const { keys, records } = this.#owner;
    records.leaveBehind(this.#limitMs(patiences), (calls) => ({
      key: keys.harm(failure.digest, calls.nextId()),
      value: this.#valueOf(calls, failure),
    }));
    this.#unmark();
  }

  #unmark(): void {
    this.#harm?.stop.abort();
    this.#harm = null;
  }

  #isBlamed(digest: string): boolean {
    return digest === this.#stored && this.#suspects.has(digest);
  }

  get #runMs(): number {
    return Math.round(this.#owner.runtime.nowMs() - this.#switchedMs);
  }

  #limitMs(patiences: number): number {
    return Math.max(reportLeaseMs, Math.min(patiences * this.#owner.budget.patienceMs, reportLeaseMsMax));
  }

  /** The `replaced` marks are deleted once this one is stored. */
  #mark(digest: string, { reason, afterMs }: Omit<Failure, 'digest'>, replaced: { readonly key: string }[] = []): Harm {
    const { keys, records } = this.#owner;
    const stop = new AbortController();
    const harm: Harm = { digest, reason, afterMs, stop, hasSwitched: false, passingSinceMs: null };
    const write: Attempt<Leased> = async (calls, signal) => {
      const value = this.#valueOf(calls, harm);
      const record = await records.create(calls, { key: keys.harm(digest, calls.nextId()), value }, signal);
      records.remove(replaced.splice(0).map(({ key }) => key));
      return record;
    };
    void records.maintain(null, write, stop.signal);
    return (this.#harm = harm);
  }

  #valueOf({ region }: RegionCalls, harm: Failure): HarmMark {
    return {
      name: this.#owner.name,
      reason: harm.reason.slice(0, reasonLengthMax),
      failures: 1,
      region,
      keyVersion: this.#suspects.get(harm.digest) ?? null,
      afterMs: harm.afterMs,
    };
  }
}
