import { SeededRandom, utf8Decode } from '@skerry/base';
import { compareStamps, isTombstone, stampToText, type Dot, type RegisterState, type Stamp } from '@skerry/crdt';
import type { Answer } from '@skerry/api';
import { addElement, del, header, connectOnly } from '../evictions.ts';
import { RegionsWorld } from '../regions-world.ts';
import { set } from '../world.ts';

// A randomized scenario in which regions write, overwrite and delete the same few keys, often concurrently, and evict each
// other.

/** A set or a delete that was acknowledged. */
interface Write {
  readonly id: string;
  readonly region: string;
  readonly key: string;
  /** Null for a delete. */
  readonly value: string | null;
  stamp: Stamp | null;
  /**
   * The IDs of the writes that the region showed or had deleted when this write was made, and transitively of those
   * that they had seen.
   */
  readonly seen: Set<string>;
  /** For a delete, the set elements that its region showed under the same key. */
  readonly elements: readonly string[];
  /** Like `elements`, but includes those that arrived while the call was in progress. */
  readonly mayHaveSeen: ReadonlySet<string>;
}

interface Drawn {
  readonly below: (end: number) => number;
  readonly pick: <T>(from: readonly T[]) => T;
}

function draw(seed: number): Drawn {
  const random = new SeededRandom(seed);
  const below = (end: number): number => random.uint32() % end;
  return { below, pick: <T>(from: readonly T[]): T => from[below(from.length)] as T };
}

const nameOf = ({ replica, sequence }: Dot): string => `${replica}:${sequence}`;

/** Extracts the dot from a receipt of the form `region:partition:replica-sequence`. */
function dotIn(receipt: string): string {
  const [replica = '', sequence = ''] = receipt.slice(receipt.lastIndexOf(':') + 1).split('-');
  return `${Number.parseInt(replica, 16)}:${sequence}`;
}

/** Records the writes of one run and the registers observed in each region, and checks the final state against them. */
class RecordedRun {
  readonly world: RegionsWorld;
  readonly writes: Map<string, Write> = new Map();
  readonly lines: string[] = [];
  /** The writes, by the dots under which they were observed. */
  readonly #byDot: Map<string, Write> = new Map();
  /** The last write that each region showed for a key, including tombstones, and the region's log at that time. */
  readonly #last: Map<string, { readonly log: number; readonly write: Write }> = new Map();
  /** The elements added to each key. Each element is added once. */
  readonly added: Map<string, string[]> = new Map();
  /** The keys that have a write with an unknown outcome. */
  readonly unsure: Set<string> = new Set();
  /** The regions that were evicted at some point, so that tombstone collection did not wait for them. */
  readonly evicted: Set<string> = new Set();
  #count = 0;

  constructor(world: RegionsWorld) {
    this.world = world;
  }

  register(region: string, key: string): RegisterState | null {
    for (const { state } of this.world.world(region).core('n1').replicasForTests) {
      const part = state.read(key)?.value.parts.find(({ type }) => type === 'register');
      if (part?.type === 'register') return part;
    }
    return null;
  }

  elements(region: string, key: string): string[] {
    for (const { state } of this.world.world(region).core('n1').replicasForTests) {
      const part = state.read(key)?.value.parts.find(({ type }) => type === 'set');
      if (part?.type === 'set')
        return [...part.writes.entries.values()].map(({ payload }) => utf8Decode(payload) ?? '').sort();
    }
    return [];
  }

  isShown(region: string, key: string): boolean {
    return (this.register(region, key)?.value ?? null) !== null || this.elements(region, key).length > 0;
  }

  add(region: string, key: string): void {
    const element = `e${this.#count++}-${region}`;
    let answer: Answer;
    try {
      answer = this.world.ask(region, addElement(key, element));
    } catch {
      this.unsure.add(key);
      return this.note(region, `add ${key} ${element}: no answer`);
    }
    const isApplied = answer.kind === 'key' && answer.outcome === 'applied';
    if (isApplied) this.added.set(key, [...(this.added.get(key) ?? []), element]);
    this.note(region, `add ${key} ${element}${isApplied ? '' : `: ${JSON.stringify(answer)}`}`);
  }

  /** The write that a register holds. */
  writeOf({ value, dot }: RegisterState): Write | null {
    return (value === null ? this.#byDot.get(nameOf(dot)) : this.writes.get(utf8Decode(value) ?? '')) ?? null;
  }

  look(keys: readonly string[]): void {
    for (const region of this.world.regions) {
      if (!this.world.world(region).isUp('n1' as never)) continue;
      for (const key of keys) {
        const register = this.register(region, key);
        const write = register && this.writeOf(register);
        if (write === null) continue;
        write.stamp ??= register?.stamp ?? null;
        // A quorum-less write may have replaced another pending write.
        const replaced = register?.replaces ? this.#byDot.get(nameOf(register.replaces)) : undefined;
        if (replaced !== undefined && replaced !== write)
          for (const id of [replaced.id, ...replaced.seen]) write.seen.add(id);
        const { origin } = header(this.world, region);
        this.#last.set(`${region}/${key}`, { log: origin, write });
      }
    }
  }

  /** The latest write of `key` that `region` has seen, even if it has collected that write's tombstone. */
  #known(region: string, key: string): Write | null {
    const register = this.register(region, key);
    if (register !== null) return this.writeOf(register);
    const last = this.#last.get(`${region}/${key}`);
    if (last === undefined || last.write.value !== null) return null;
    return last.log === header(this.world, region).origin ? last.write : null;
  }

  write(region: string, key: string, { isDelete, consistent }: { isDelete: boolean; consistent: boolean }): void {
    const before = this.#known(region, key);
    const elements = isDelete ? this.elements(region, key) : [];
    const mayHaveSeen = new Set<string>();
    const id = `w${this.#count++}-${region}`;
    const operation = isDelete ? del(key, consistent) : set(key, id, consistent);
    const call = this.world.call(region, operation);
    try {
      this.world.until(
        () => {
          if (isDelete) for (const one of this.elements(region, key)) mayHaveSeen.add(one);
          return call.answer !== undefined;
        },
        20_000,
        'an answer',
      );
    } catch {
      this.unsure.add(key);
      this.note(region, `${isDelete ? 'del' : 'set'} ${key} ${id}: no answer`);
      return;
    }
    const { answer } = call;
    const isTaken =
      answer?.kind === 'key' && (consistent ? answer.outcome === 'applied' : answer.receipt !== undefined);
    if (!isTaken) {
      const isRefused = answer?.kind === 'error' && answer.code === 'WRONG_TYPE';
      if (!isRefused && (answer?.kind !== 'key' || answer.outcome !== 'notApplied')) this.unsure.add(key);
      this.note(region, `${isDelete ? 'del' : 'set'} ${key} ${id}: ${JSON.stringify(answer)}`);
      return;
    }
    // A quorum-less write may be promoted much later, so take its dot from the receipt.
    const receipt = answer.kind === 'key' ? answer.receipt : undefined;
    // Give a quorum-less write time to be promoted before reading the register.
    if (!consistent) this.world.run(50);
    const register = this.register(region, key);
    const isIt =
      register !== null &&
      (receipt !== undefined
        ? nameOf(register.dot) === dotIn(receipt)
        : isDelete
          ? register.value === null && !this.#byDot.has(nameOf(register.dot))
          : utf8Decode(register.value ?? new Uint8Array()) === id);
    const replaced = isIt && register.replaces !== null ? (this.#byDot.get(nameOf(register.replaces)) ?? null) : null;
    const seen = new Set([before, replaced].flatMap((one) => (one === null ? [] : [one.id, ...one.seen])));
    const write: Write = {
      id,
      region,
      key,
      value: isDelete ? null : id,
      stamp: isIt ? register.stamp : null,
      seen,
      elements,
      mayHaveSeen,
    };
    this.writes.set(id, write);
    if (receipt !== undefined) this.#byDot.set(dotIn(receipt), write);
    if (isIt) this.#byDot.set(nameOf(register.dot), write);
    this.note(
      region,
      `${isDelete ? 'del' : 'set'}${consistent ? '' : ' (quorum-less)'} ${key} ${id} saw ${before?.id ?? '-'}${isIt ? '' : ' (not found)'}`,
    );
  }

  note(region: string, what: string): void {
    this.lines.push(`${this.world.nowMs} ${region}: ${what}`);
  }

  #ledger(): { readonly key: string; readonly text: string }[] {
    return this.world.regions.flatMap((region) => {
      const found: { key: string; text: string }[] = [];
      const page = this.world.ask(region, { kind: 'conflicts', prefix: '', limit: 1_000 });
      if (page.kind !== 'conflicts') throw new Error(page.kind);
      for (const { key, loser, loserVersion } of page.entries) {
        found.push({ key, text: `${key}@${loserVersion}` });
        if (loser?.type === 'register') found.push({ key, text: utf8Decode(loser.value) ?? '' });
        if (loser?.type === 'set') for (const one of loser.elements) found.push({ key, text: utf8Decode(one) ?? '' });
      }
      return found;
    });
  }

  /** Returns the violated guarantees. */
  judge(keys: readonly string[]): string[] {
    const ledger = new Set(this.#ledger().map(({ text }) => text));
    const isKept = ({ id, key, stamp }: Write): boolean =>
      ledger.has(id) || (stamp !== null && ledger.has(`${key}@${stampToText(stamp)}`));
    const wrong: string[] = [];
    for (const key of keys) {
      if (this.unsure.has(key)) continue;
      const registers = this.world.regions.map((region) => this.register(region, key));
      const shown = new Set(registers.map((one) => ((one?.value ?? null) === null ? null : utf8Decode(one!.value!))));
      if (shown.size !== 1) {
        wrong.push(`I9: ${key} is ${[...shown].join(' and ')}`);
        continue;
      }
      const [text] = [...shown] as [string | null];
      const ofKey = [...this.writes.values()].filter((write) => write.key === key);
      const winner = text === null ? null : (this.writes.get(text) ?? null);
      for (const write of ofKey) {
        if (winner !== null && write.seen.has(winner.id))
          wrong.push(
            `I11/I12: ${key} shows ${winner.id}, which ${write.value === null ? 'the delete' : 'the write'} ${write.id} had seen${isKept(write) ? ' (in a ledger)' : ''}`,
          );
        if (write.value === null || write === winner || isKept(write)) continue;
        if (!ofKey.some((other) => other.seen.has(write.id)))
          wrong.push(`I12: ${write.id} of ${key} is neither shown (${text}) nor seen by a later write nor in a ledger`);
      }
      const deleted = new Set(ofKey.flatMap(({ elements }) => elements));
      const there = this.world.regions.map((region) => this.elements(region, key));
      if (new Set(there.map((one) => one.join())).size > 1) wrong.push(`I9: ${key} holds ${JSON.stringify(there)}`);
      for (const element of this.added.get(key) ?? []) {
        const isThere = there[0]!.includes(element);
        if (isThere && deleted.has(element)) wrong.push(`I11: ${element} of ${key} was deleted`);
        if (!isThere && !ledger.has(element) && !ofKey.some((one) => one.mayHaveSeen.has(element)))
          wrong.push(`I12: ${element} of ${key} is gone`);
      }
      // A delete with a later timestamp than the visible value is concurrent with it and should win. Otherwise the
      // delete, or a write that replaced it, must be in a conflict ledger. This does not apply if the visible value's
      // region was evicted, because the tombstone may have been collected without it.
      if (winner !== null && this.evicted.has(winner.region)) continue;
      const later = ofKey.filter(
        ({ stamp }) =>
          stamp !== null && winner !== null && winner.stamp !== null && compareStamps(stamp, winner.stamp) > 0,
      );
      for (const write of later)
        if (write.value === null && ![write, ...ofKey.filter((other) => other.seen.has(write.id))].some(isKept))
          wrong.push(
            `LWW: ${key} shows ${winner!.id}, though ${write.value === null ? 'delete ' : ''}${write.id} is later`,
          );
    }
    return wrong;
  }
}

/** Lists leftover tombstones and region-log entries, which must all be dropped once no region is evicted. */
function uncollectedRecords(world: RegionsWorld, keys: readonly string[]): string[] {
  return world.regions.flatMap((region) =>
    [...world.world(region).core('n1').replicasForTests].flatMap(({ state }) => {
      const { origins, regions } = state.header;
      const out = [...regions.values()].filter(({ outSince }) => outSince !== null);
      return [
        ...out.map((one) => `${region}: ${one.region} is out`),
        ...keys.flatMap((key) => {
          const value = state.read(key)?.value ?? null;
          return value !== null && isTombstone(value) ? [`${region}: tombstone of ${key}`] : [];
        }),
        ...[...origins].flatMap(([origin, { bytes }]) => (bytes > 0 ? [`${region}: log ${origin} ${bytes}`] : [])),
      ];
    }),
  );
}

/** Runs the scenario, and returns its violations. With `isMixed`, keys are also written as sets. */
export function runOverwrites(seed: number, isMixed: boolean): string[] {
  const { below, pick } = draw(seed);
  const world = new RegionsWorld({
    nodes: pick([
      [1, 1, 1],
      [1, 1, 1, 1],
      [1, 1, 1, 1],
    ]),
    seed,
    timing: { tombstoneKeepMs: pick([100, 100, 100, 3_000]) },
    lossPerMille: below(2) * below(100),
    duplicatesPerMille: pick([0, 0, 100]),
    delayMsMax: pick([1, 5, 60]),
    limits: seed % 2 === 0 ? { regionLogBytesMax: 100 } : {},
  });
  const keys = ['k1', 'k2'].slice(0, 1 + below(2));
  const story = new RecordedRun(world);
  const isRestarting = below(4) === 0;
  const isQuorumless = below(4) === 0;
  world.awaitLeaders();
  world.run(1_000);
  const write = (group: readonly string[]): void => {
    const key = pick(keys);
    const region = pick(group);
    const isDelete = story.isShown(region, key) && below(2) > 0;
    if (isMixed && !isDelete && below(2) > 0) return story.add(region, key);
    story.write(region, key, { isDelete, consistent: !isQuorumless || below(2) > 0 });
  };
  const evict = (by: string, region: string): void => {
    world.ask(by, { kind: 'evictRegion', region: region as never });
    story.evicted.add(region);
    story.note(by, `evicts ${region}`);
  };
  /** Divides the regions into groups that cannot reach each other. */
  const split = (): string[][] => {
    const groups: string[][] = [[], [], []];
    const count = 2 + below(2);
    for (const region of world.regions) groups[below(count)]!.push(region);
    return groups.filter((group) => group.length > 0);
  };
  for (let phase = 2 + below(4); phase > 0; phase--) {
    const groups = split();
    const pairs = groups.flatMap((group) => group.flatMap((x) => group.filter((y) => x < y).map((y) => `${x}${y}`)));
    connectOnly(world, ...pairs);
    story.note('all', `groups: ${groups.map((group) => group.join('')).join(' ')}`);
    // Delay some regions' logs on their way to some other regions.
    const late = Array.from({ length: below(3) }, () => `${pick(world.regions)}${pick(world.regions)}`);
    world.passes = (_from, to, m) => !(m.kind === 'entries' && late.includes(`${to}${m.region}`));
    if (late.length > 0) story.note('all', `withheld: ${late.join(' ')}`);
    // Regions that were evicted earlier may have rejoined after this pause, or may be rejoining.
    world.run(pick([0, 100, 3_000, 8_000]));
    story.look(keys);
    const evictsFirst = below(2) === 0;
    const evictAcross = (): void => {
      for (const group of groups)
        for (const other of world.regions) if (!group.includes(other) && below(2) === 0) evict(pick(group), other);
    };
    if (evictsFirst) evictAcross();
    for (let step = 1 + below(6); step > 0; step--) {
      write(pick(groups));
      if (isRestarting && below(6) === 0) {
        const region = pick(world.regions);
        world.stopRegion(region);
        world.run(pick([10, 1_000]));
        world.startRegion(region);
        world.run(1_500);
        story.note(region, 'restarted');
      }
      story.look(keys);
      world.run(pick([5, 100, 100, 300, 1_500]));
      story.look(keys);
    }
    if (!evictsFirst) evictAcross();
    // Allow time for tombstone collection.
    world.run(pick([0, 500, 3_000, 3_000]));
    story.look(keys);
  }
  world.passes = () => true;
  world.heal();
  story.note('all', 'healed');
  try {
    world.until(() => world.isConverged(), 90_000, 'convergence');
    world.run(5_000);
    world.until(() => world.isConverged(), 90_000, 'convergence');
    world.until(() => uncollectedRecords(world, keys).length === 0, 60_000, 'nothing is left');
  } catch (error) {
    const states = world.regions.map((region) => {
      const { regions } = header(world, region);
      const out = [...regions.values()].filter((one) => one.outSince !== null).map((one) => one.region);
      return `${region} out ${out.join()}`;
    });
    return [String(error), ...uncollectedRecords(world, keys), ...states, ...story.lines];
  }
  story.look(keys);
  const wrong = story.judge(keys);
  return wrong.length > 0 ? [...wrong, ...story.lines] : [];
}
