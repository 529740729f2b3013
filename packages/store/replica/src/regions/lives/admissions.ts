import type { RegionId, ReplicaId } from '@skerry/base';
import { noLife } from '../../state/regions/removed-lives.ts';
import type { AdmittedLife } from '../../messages/admitted-life.ts';
import type { RegionLiveness } from '../../node/traffic/region-liveness.ts';
import { regionDownAfterMs } from '../../node/traffic/region-timing.ts';
import type { Now } from '../../node/core-api.ts';

interface Admission {
  readonly life: ReplicaId;
  rank: number;
  readonly sinceMs: number;
  heardMs: number;
  /** False while only an introduction has shown this life. Its region may still refuse this one, or belong to another cluster. */
  isProven: boolean;
}

/**
 * The one life that this region admits under each other name (I28). The table is in memory. The leader of partition 0 changes it and
 * sends it to the other nodes, and a node that starts takes the lives that its region has committed.
 */
export class Admissions {
  readonly #nodeContext: { readonly now: Now; readonly liveness: RegionLiveness };
  readonly #byRegion: Map<RegionId, Admission> = new Map();
  /** Since when this node could have received heartbeats without interruption. */
  #listeningSinceMs: number;

  constructor(nodeContext: { readonly now: Now; readonly liveness: RegionLiveness }) {
    this.#nodeContext = nodeContext;
    this.#listeningSinceMs = nodeContext.now.monoMs;
  }

  /** Returns 0 if no life is admitted. */
  lifeOf(region: RegionId): ReplicaId {
    return this.#byRegion.get(region)?.life ?? noLife;
  }

  /** True unless the admitted life is known to be down. Silence counts only while this node was listening. */
  isUp(region: RegionId): boolean {
    const admission = this.#byRegion.get(region);
    if (admission === undefined) return false;
    return this.#nodeContext.liveness.isAlive(
      region,
      Math.max(admission.sinceMs, admission.heardMs, this.#listeningSinceMs),
    );
  }

  /** True if this node has been listening for less time than it takes to see that a region is down. */
  get hasJustStarted(): boolean {
    return this.#isRecent(this.#listeningSinceMs);
  }

  /** Call this after a pause of the process, and when partition 0 has lost or changed its leader. */
  restartListening(): void {
    this.#listeningSinceMs = this.#nodeContext.now.monoMs;
  }

  admit(region: RegionId, life: ReplicaId, { isProven }: { readonly isProven: boolean }): void {
    const rank = (this.#byRegion.get(region)?.rank ?? -1) + 1;
    this.#byRegion.set(region, { life, rank, sinceMs: this.#nodeContext.now.monoMs, heardMs: -Infinity, isProven });
  }

  forget(region: RegionId): void {
    this.#byRegion.delete(region);
  }

  /** Records a heartbeat. Returns true if it shows that another life has replaced the admitted one, as behind a relay. */
  onHeard(region: RegionId, { life, atMs }: { readonly life: ReplicaId; readonly atMs: number }): boolean {
    const admission = this.#byRegion.get(region);
    if (admission?.life !== life) return this.#isRecent(atMs) && !this.isUp(region);
    admission.heardMs = atMs;
    admission.isProven = true;
    return false;
  }

  /** Follows another region's admission, so that all regions end up with the same life. */
  follow(other: AdmittedLife): void {
    const own = this.#byRegion.get(other.region);
    if (own?.life === other.life) return void (own.rank = Math.max(own.rank, other.rank));
    const isOutranked = own !== undefined && (other.rank - own.rank || own.life - other.life) > 0;
    if (own === undefined || (other.isHeard && (isOutranked || !this.isUp(other.region)))) this.#set(other);
  }

  /** True if {@link follow} would learn nothing from this admission. */
  agreesWith({ region, life, rank }: AdmittedLife): boolean {
    const own = this.#byRegion.get(region);
    return own?.life === life && own.rank >= rank;
  }

  /** Takes the table of this region's leader. */
  replace(all: readonly AdmittedLife[]): void {
    for (const region of this.#byRegion.keys()) if (!all.some((one) => one.region === region)) this.forget(region);
    for (const one of all) {
      const own = this.#byRegion.get(one.region);
      if (own?.life === one.life) own.rank = one.rank;
      else this.#set(one, one.isHeard);
    }
  }

  /** The regions whose life was admitted but has not been heard, and for how long. */
  unproven(): { readonly region: RegionId; readonly forMs: number }[] {
    return [...this.#byRegion].flatMap(([region, { isProven, sinceMs }]) =>
      isProven ? [] : [{ region, forMs: this.#nodeContext.now.monoMs - sinceMs }],
    );
  }

  list({ withUnproven }: { readonly withUnproven: boolean }): AdmittedLife[] {
    return [...this.#byRegion].flatMap(([region, { life, rank, heardMs, isProven }]) =>
      isProven || withUnproven
        ? [{ region, life, rank, isHeard: heardMs > -Infinity && this.#nodeContext.liveness.isAlive(region, heardMs) }]
        : [],
    );
  }

  #set({ region, life, rank }: AdmittedLife, isProven = true): void {
    this.#byRegion.set(region, { life, rank, sinceMs: this.#nodeContext.now.monoMs, heardMs: -Infinity, isProven });
  }

  #isRecent(atMs: number): boolean {
    return this.#nodeContext.now.monoMs - atMs <= regionDownAfterMs;
  }
}
