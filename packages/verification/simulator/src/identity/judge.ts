import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import type { Sites } from './sites.ts';

/** Checks I28 by the keys that each site really has, whenever time has passed. */
export class IdentityJudge {
  readonly violations: RunViolation[] = [];
  /** The sites that are the cluster's regions now. */
  members: readonly World[] = [];
  /** The keys of lives that the cluster must refuse. */
  readonly refusedKeys: Set<string> = new Set();
  readonly #sites: Sites;
  readonly #worlds: readonly World[];
  /** The keys that each cluster has written. */
  readonly #keysOf = { first: new Set<string>(), second: new Set<string>() };

  constructor(sites: Sites, worlds: readonly World[]) {
    this.#sites = sites;
    this.#worlds = worlds;
    sites.onLook = () => this.#check();
  }

  /** Returns a new key of one of the clusters. */
  keyOf(cluster: 'first' | 'second'): string {
    const key = `${cluster}/${this.#keysOf[cluster].size}`;
    this.#keysOf[cluster].add(key);
    return key;
  }

  /** Returns a new key that no member may ever have, until it leaves {@link refusedKeys}. */
  refusedKey(): string {
    const key = `refused/${this.#sites.writeCount}`;
    this.refusedKeys.add(key);
    return key;
  }

  hasKeysOf(cluster: 'first' | 'second', site: World): boolean {
    return [...this.#keysOf[cluster]].some((key) => this.#sites.has(site, key));
  }

  /** Requires the key in all members. `why` names the promise that they have it. */
  requireEverywhere(key: string, why: string): void {
    for (const site of this.members)
      if (!this.#sites.has(site, key)) this.#fail(`${nameOf(site)} lacks ${key}, ${why}`);
  }

  #check(): void {
    for (const site of this.#worlds)
      if (this.hasKeysOf('second', site) && this.hasKeysOf('first', site))
        this.#fail(`${nameOf(site)} has keys of both clusters`);
    for (const site of this.members)
      for (const key of this.refusedKeys)
        if (this.#sites.has(site, key)) this.#fail(`${nameOf(site)} has ${key}, which a refused life wrote`);
  }

  #fail(message: string): void {
    if (!this.violations.some((one) => one.message === message)) this.violations.push({ invariant: 'I28', message });
  }
}

function nameOf({ region, index }: World): string {
  return `${region} at site ${index + 1}`;
}
