import { randomChance, randomInt, randomPick, regionId, replicaId, SeededRandom, type RegionId } from '@skerry/base';
import { expect, it } from 'vitest';
import { nextRecord, withRule, type ClaimView } from './claims.ts';
import { blankRecord, claimOn, isAccepting, lockRegionOf, type LockRecord } from './record.ts';

const prefixes = ['', 'a', 'ab'];

/**
 * A region's replicated view of one incarnation's record: the version that it has, and the version up to which it has
 * seen a deletion.
 */
interface Copy {
  readonly version: number;
  readonly deleted: number;
}

interface Region {
  own: LockRecord;
  copies: Map<number, Copy>;
  readonly evicted: Set<RegionId>;
  /** Keys that its leases hold. */
  readonly leased: Set<string>;
  isDead: boolean;
}

/** Regions whose records reach each other in any order and arbitrarily late, also after their writer was lost. */
class Model {
  readonly regions: Region[];
  readonly #random: SeededRandom;
  /** By origin: every version of the record. */
  readonly #versions: Map<number, LockRecord[]> = new Map();
  readonly #deleted: Map<number, number> = new Map();
  readonly #backups: Pick<Region, 'own' | 'copies'>[] = [];

  constructor(random: SeededRandom) {
    this.#random = random;
    this.regions = Array.from({ length: randomInt(random, 2, 3) }, (_, at) => ({
      own: this.#incarnate(regionId(`r${at}`)),
      copies: new Map(),
      evicted: new Set(),
      leased: new Set(),
      isDead: false,
    }));
  }

  get live(): Region[] {
    return this.regions.filter(({ isDead }) => !isDead);
  }

  act(): void {
    const random = this.#random;
    const region = randomPick(random, this.live);
    const key = randomPick(random, prefixes);
    const draw = randomInt(random, 0, 999);
    if (draw < 500) this.#receive(region, randomPick(random, [...this.#versions.keys()]), randomChance(random, 0.8));
    else if (draw < 850) this.#save(region, nextRecord(region.own, this.#viewOf(region)));
    else if (draw < 880) this.#change(region, key);
    else if (draw < 900 && claimOn(region.own, key) === 'exclusive') region.leased.add(key);
    else if (draw < 970) region.leased.delete(key);
    else if (draw < 980) this.#backups.push({ own: region.own, copies: new Map(region.copies) });
    else if (draw < 988) this.#lose(region);
    else if (draw < 989) region.isDead = this.live.length > 1;
    else for (const { own, isDead } of this.regions) if (isDead) region.evicted.add(own.region);
  }

  /** Ends all leases, evicts the lost regions, and delivers all records until nothing changes. */
  settle(): void {
    for (let round = 0; round < 8; round++)
      for (const region of this.live) {
        region.leased.clear();
        for (const { own, isDead } of this.regions) if (isDead) region.evicted.add(own.region);
        for (const origin of this.#versions.keys()) this.#receive(region, origin, true);
        this.#save(region, nextRecord(region.own, this.#viewOf(region)));
      }
  }

  #incarnate(region: RegionId): LockRecord {
    const origin = replicaId(1 + (this.#random.uint32() % 1_000) * 1_000 + this.#versions.size);
    this.#versions.set(origin, []);
    return blankRecord({ region, origin });
  }

  /** Exclusion must not depend on who may change a rule, so every region may. It only has to have no leases. */
  #change(region: Region, prefix: string): void {
    const random = this.#random;
    const named = randomPick(random, this.regions).own.region;
    const target = randomPick(random, [named, named, named, named, regionId('any'), null]);
    const view = this.#viewOf(region);
    if (![...region.leased].some((key) => key.startsWith(prefix)))
      this.#save(region, withRule(nextRecord(region.own, view), { prefix, region: target }, view));
  }

  #lose(region: Region): void {
    const backup = this.#backups.findLast(({ own }) => own.region === region.own.region);
    const isRestored = backup !== undefined && randomChance(this.#random, 0.5);
    region.copies = new Map(isRestored ? backup.copies : []);
    region.own = this.#incarnate(region.own.region);
    region.leased.clear();
  }

  #receive({ copies }: Region, origin: number, isLatest: boolean): void {
    const { version, deleted } = copies.get(origin) ?? { version: 0, deleted: 0 };
    const latest = this.#versions.get(origin)?.length ?? 0;
    copies.set(origin, {
      version: isLatest ? latest : randomInt(this.#random, version, latest),
      deleted: isLatest ? (this.#deleted.get(origin) ?? 0) : deleted,
    });
  }

  #save(region: Region, next: LockRecord): void {
    if (next.rules.length === 0) return;
    for (const { region: name, origin } of this.#viewOf(region).records) {
      if (name !== next.region) continue;
      const { version } = region.copies.get(origin) as Copy;
      region.copies.set(origin, { version, deleted: version });
      this.#deleted.set(origin, Math.max(version, this.#deleted.get(origin) ?? 0));
    }
    if (JSON.stringify(next) !== JSON.stringify(region.own)) this.#versions.get(next.origin)?.push(next);
    region.own = next;
    this.#receive(region, next.origin, true);
  }

  #viewOf({ own, copies, evicted, leased }: Region): ClaimView {
    return {
      records: [...copies].flatMap(([origin, { version, deleted }]) =>
        origin !== own.origin && version > deleted ? [this.#versions.get(origin)?.[version - 1] as LockRecord] : [],
      ),
      peers: this.regions.map((one) => one.own.region).filter((one) => one !== own.region && !evicted.has(one)),
      isEvicted: (region) => evicted.has(region),
      hasApplied: () => true,
      hasLeases: (_, prefix, includes) => [...leased].some((key) => key.startsWith(prefix) && includes(key)),
    };
  }
}

function conflictIn({ live }: Model): string | null {
  for (const key of prefixes)
    for (const one of live)
      for (const other of live) {
        const isExclusive = claimOn(one.own, key) === 'exclusive' || one.leased.has(key);
        if (one !== other && isExclusive && isAccepting(claimOn(other.own, key)))
          return `${one.own.region} and ${other.own.region} both have "${key}"`;
      }
  return null;
}

const seedCount = Number(process.env['CLAIM_SEEDS'] ?? 300);

it('no region accepts a key that another region owns exclusively or has leased, and every lock-region rule eventually takes effect', () => {
  let exclusiveCount = 0;
  for (let seed = 1; seed <= seedCount; seed++) {
    const model = new Model(new SeededRandom(seed));
    for (let step = 0; step < 500; step++) {
      model.act();
      const conflict = conflictIn(model);
      if (conflict !== null) expect.fail(`seed ${seed}, step ${step}: ${conflict}`);
    }
    if (model.live.some(({ own }) => own.rules.some(({ claim }) => claim === 'exclusive'))) exclusiveCount++;
    model.settle();
    for (const { own, evicted } of model.live)
      for (const key of prefixes) {
        const region = lockRegionOf(own.rules, key);
        const wanted = region === own.region ? 'exclusive' : region === 'any' ? 'shared' : 'none';
        if (region === null || !evicted.has(region)) expect(claimOn(own, key), `seed ${seed}, "${key}"`).toBe(wanted);
      }
  }
  expect(exclusiveCount).toBeGreaterThan(seedCount / 3);
});
