import { randomChance, randomPick, type SeededRandom } from '@skerry/base';
import { recordKey } from '@skerry/delivery-records';
import type { Fleet } from '../fleet/fleet.ts';
import { cutOffRegion } from '../fleet/outages.ts';
import type { Values } from '../fleet/values.ts';
import { guardedPrefix } from './direct-writes.ts';
import { hasTrueClocks, skewMs, type Service, type Site } from './service.ts';

export const secretsPrefix: string = `${guardedPrefix}secrets/`;
const name = 'password';
const key = secretsPrefix + name;
/** The nodes repeat an erasure with a backoff of up to 30 s. */
const erasureMsMax = 70_000;

interface Parts {
  readonly fleet: Fleet;
  readonly service: Service;
  readonly sites: readonly Site[];
  readonly cutsOff: boolean;
}

/** Rotates a secret through rollouts and purges its old values. No region may keep those in its history or its rollout records. */
export class Purges {
  readonly #parts: Parts;
  readonly #random: SeededRandom;
  /** The values that were sent, and those that an acknowledged purge covers. */
  readonly #sent: string[] = [];
  #purged: readonly string[] = [];

  constructor(parts: Parts, random: SeededRandom) {
    this.#parts = parts;
    this.#random = random;
  }

  newValues(): Values {
    const secret = `<secret ${this.#sent.length + 1}>`;
    this.#sent.push(secret);
    return new Map([[name, secret]]);
  }

  /** Leaves old values in a promoted rollout, and in an aborted or open one, and then purges them through a random region. */
  async rotate(): Promise<void> {
    const [{ fleet, service, sites, cutsOff }, random] = [this.#parts, this.#random];
    await service.start(this.newValues());
    await service.promote();
    const [current, site] = [this.#sent.at(-1), randomPick(random, sites)];
    // A purge keeps the value that its own region has.
    while ((await site.db.get(key)).value !== current) await fleet.sleep(100);
    const isRemote = site !== service.site;
    const waitsForAll = randomChance(random, 0.5) || (isRemote && !hasTrueClocks(fleet));
    const heal = isRemote && cutsOff && !waitsForAll ? cutOffRegion(fleet.system, site.world) : null;
    try {
      await service.start(this.newValues());
      if (randomChance(random, 0.5)) await service.abort();
      if (isRemote) await fleet.sleep(skewMs);
      fleet.system.trace.line(
        `guards: ${site.world.region} purges all but ${current}, and waits for ${waitsForAll ? 'all' : 'itself'}`,
      );
      // The checker of `--history` reports a purged key unless it knows of the purge.
      site.world.writers?.purges.set(key, '');
      const { valid, replicatedTo = [] } = await site.db.purge(key, { regions: waitsForAll ? 'all' : 1 });
      if (!valid) return;
      this.#purged = this.#sent.filter((secret) => secret !== current);
      fleet.system.sometimes.saw(heal === null ? 'secret purged' : 'secret purged in a partitioned region');
      // A purge waits only for voters that are not evicted. The records of any other region are erased when they arrive.
      const confirmed = sites.filter((one) => one === site || replicatedTo.includes(one.world.region));
      if (confirmed.includes(service.site)) await this.#requireErased(confirmed, 0);
      const { value } = await site.db.get(key);
      if (value !== current) fleet.violate('purge', `the purge has replaced the current value ${current} by ${value}`);
    } finally {
      heal?.();
    }
  }

  /** Call this when the faults have ended. */
  checkEverywhere(): Promise<void> {
    return this.#requireErased(this.#parts.sites, erasureMsMax);
  }

  async #requireErased(sites: readonly Site[], waitMsMax: number): Promise<void> {
    const { fleet } = this.#parts;
    const { queue } = fleet.system;
    const endMs = queue.nowMs + waitMsMax;
    for (const site of sites) {
      for (let copy = await this.#findCopy(site); copy !== null; copy = await this.#findCopy(site)) {
        if (queue.nowMs >= endMs)
          return fleet.violate('purge', `${site.world.region} still has ${copy}, ${waitMsMax} ms after the purge`);
        await fleet.sleep(1_000);
      }
    }
  }

  /** Describes a purged value that a client can still read in the region, or returns null. */
  async #findCopy({ db }: Site): Promise<string | null> {
    const [records, history] = await Promise.all([db.list(recordKey('rollout', secretsPrefix)), db.history(key)]);
    for (const entry of [...records.entries, ...history.entries]) {
      const secret = this.#purged.find((one) => entry.value?.includes(one));
      if (secret !== undefined) return `${secret} in ${entry.key === key ? 'its history' : JSON.stringify(entry.key)}`;
    }
    return null;
  }
}
