import { cutLog, forgetNotes, hear } from '../log.ts';
import type { Writer } from '../names.ts';
import { beginTaking, digestOf, openingOf, pageOf, takePage } from '../pages.ts';
import type { ValueType } from '../records.ts';
import { Region } from '../region.ts';
import { heal } from './heal.ts';
import { typeAt, type Request, type Sights } from './request.ts';
import type { Deed, Node, Place, World } from './world.ts';
import { acceptAt, handIn, writeAt, type Ask } from './writing.ts';

/** Random numbers below 64 that select a step's region, node and parameters. */
export type Dice = readonly [number, number, number, number];

export type StepKind =
  | 'write'
  | 'accept'
  | 'retry'
  | 'push'
  | 'promote'
  | 'cutNode'
  | 'replaceNode'
  | 'pull'
  | 'deliver'
  | 'lose'
  | 'open'
  | 'page'
  | 'giveUp'
  | 'cutLog'
  | 'forget'
  | 'evict'
  | 'cutRegion'
  | 'backUp'
  | 'restore'
  | 'rest';

/** Performs a step. Returns a sentence that describes it, or null if the step had nothing to do. */
type Step = (world: World, dice: Dice) => string | null;

/**
 * All kinds of step. Each step remains valid when other steps are removed, which allows a failing plan to be shrunk.
 */
export const steps: Readonly<Record<StepKind, Step>> = {
  /** Performs a consistent write. The node first submits its pending writes to the key. */
  write(world, [a, b, c, d]) {
    const place = pick(world.places, a);
    const key = b % world.options.keys;
    const node = pick(place.nodes, c);
    if (node.base === null) for (const held of node.held) if (held.key === key) handIn(world, place, held);
    const deed = writeAt(world, place, { key, ask: draw(world, c, d) });
    return deed && `${place.name}: ${told(deed)}`;
  },

  /** One node accepts a quorum-less write. */
  accept(world, [a, b, c, d]) {
    const place = pick(world.places, a);
    const node = pick(place.nodes, c);
    const deed = acceptAt(world, { place, node }, { key: b % world.options.keys, ask: draw(world, c, d) });
    return deed && `${place.name}: node ${node.writer} alone takes ${told(deed)}`;
  },

  /** The client received no response, and retries at another node of the region. */
  retry(world, [a, b]) {
    // Skip two known limits. If two nodes accepted a register write and one has a clock far ahead, an older value may
    // remain. A region that was restored from a backup without being notified may promote both copies.
    if (world.options.isSkewed || !world.options.isTold) return null;
    const open = world.deeds.filter(({ node, isOver }) => node !== null && !isOver);
    if (open.length === 0) return null;
    const deed = pickWhere(open, a, ({ id, place }) => !place.region.outcomes.has(id));
    const { place, key } = deed;
    const node = pick(place.nodes, b);
    if (acceptAt(world, { place, node }, { key, ask: deed }) === null) return null;
    return `${place.name}: node ${node.writer} alone takes the retry of ${told(deed)}`;
  },

  /** A node replicates its pending writes to another node of its region. */
  push(world, [a, b]) {
    const { nodes, name } = pick(world.places, a);
    const from = pick(nodes, b);
    const to = pick(nodes, b + 1);
    const news = from.held.filter((one) => !to.held.includes(one));
    if (news.length === 0) return null;
    to.held = [...to.held, ...news];
    to.clock = Math.max(to.clock, ...news.map(({ stamp }) => stamp));
    return `${name}: node ${to.writer} holds ${news.map(({ call }) => `#${call}`).join(', ')}, too`;
  },

  promote(world, [a, b, c]) {
    const open = (place: Place, node: Node): Node['held'] =>
      node.base === null ? node.held.filter(({ name }) => !place.region.knowsWrite(name)) : [];
    const place = pickWhere(world.places, a, (one) => one.nodes.some((node) => open(one, node).length > 0));
    const node = pickWhere(place.nodes, b, (one) => open(place, one).length > 0);
    const waiting = open(place, node);
    if (waiting.length === 0) return null;
    const write = pick(waiting, c % 3 === 0 ? c : 0);
    handIn(world, place, write);
    return `${place.name}: node ${node.writer} hands in #${write.call}`;
  },

  cutNode(world, [a, b]) {
    const { region, nodes, name } = pick(world.places, a);
    const node = pick(nodes, b);
    node.base = node.base === null ? new Region(region.writer, region) : null;
    return `${name}: node ${node.writer} is ${node.base === null ? 'back' : 'cut off'}`;
  },

  /** A node loses its disk, and with it the pending writes that no other node holds. */
  replaceNode(world, [a, b]) {
    const { nodes, name } = pick(world.places, a);
    const old = pick(nodes, b);
    world.loseDisk(old);
    nodes[nodes.indexOf(old)] = world.newNode();
    return `${name}: node ${old.writer} is permanently lost`;
  },

  /**
   * A region requests a log from another region, possibly a third region's log. The response may be delayed, duplicated
   * or lost.
   */
  pull(world, [a, b, c]) {
    const from = pick(world.places, b);
    const news = ({ region }: Place): Writer[] =>
      [...from.region.positions].flatMap(([log, n]) => (log !== region.log && n > region.position(log) ? [log] : []));
    const to = pickWhere(world.places, a, (one) => news(one).length > 0);
    const logs = news(to);
    if (to === from || to.isCut || from.isCut || logs.length === 0) return null;
    const log = pick(logs, c);
    const first = to.region.position(log) + 1;
    const kept = from.region.logs.get(log);
    if (kept === undefined || first < kept.first)
      return to.region.taking === null ? askForState(world, { to, from, isQuick: c % 2 === 0 }) : null;
    const entries = kept.entries.slice(first - kept.first).slice(0, 1 + (c % 5));
    const last = first + entries.length - 1;
    const says = `entries ${first} to ${last} of log ${log}`;
    world.mail.push({ to, says, read: () => hear(to.region, log, { first, entries }) });
    return `${from.name} sends ${to.name} ${says}`;
  },

  deliver(world, [a, b]) {
    if (world.mail.length === 0) return null;
    const letter = pick(world.mail, b % 3 === 0 ? a : 0);
    if (letter.to.isCut) return null;
    const isRepeated = b % 4 === 0;
    if (!isRepeated) world.mail.splice(world.mail.indexOf(letter), 1);
    letter.read();
    return `${letter.to.name} gets ${letter.says}${isRepeated ? ', and will get that again' : ''}`;
  },

  lose(world, [a]) {
    if (world.mail.length === 0) return null;
    const [letter] = world.mail.splice(a % world.mail.length, 1);
    return letter === undefined ? null : `${letter.says} for ${letter.to.name} are lost on the way`;
  },

  /** A region starts a state transfer from another region. */
  open(world, [a, b, c]) {
    const [to, from] = [pick(world.places, a), pick(world.places, b)];
    const isBusy = to.region.taking !== null && c % 8 > 0;
    if (to === from || to.isCut || from.isCut || isBusy) return null;
    return askForState(world, { to, from, isQuick: c % 2 === 0 });
  },

  page(world, [a, b, c]) {
    const to = pickWhere(world.places, a, ({ region }) => region.taking !== null);
    const { taking } = to.region;
    const from = world.places.find(({ name }) => name === to.takesFrom);
    if (taking === null || from === undefined || to.isCut || from.isCut) return null;
    const { id, next } = taking;
    const isSame = digestOf(from.region, next) === digestOf(to.region, next);
    const page = pageOf(from.region, next, isSame && c % 2 === 0);
    const read = (): void => takePage(to.region, id, page);
    const says = `k${next} of ${from.name}`;
    if (b % 2 === 0) read();
    else world.mail.push({ to, says, read });
    return b % 2 === 0 ? `${to.name} takes ${says}` : `${to.name} asks for ${says}`;
  },

  giveUp(world, [a]) {
    const { region, name } = pickWhere(world.places, a, (one) => one.region.taking !== null);
    if (region.taking === null) return null;
    region.taking = null;
    return `${name} gives up the state that it was taking`;
  },

  cutLog(world, [a, b, c]) {
    const { region, name } = pick(world.places, a);
    if (region.logs.size === 0) return null;
    const [log, { first, entries }] = pick([...region.logs], b);
    if (entries.length === 0) return null;
    cutLog(region, log, first + 1 + (c % entries.length));
    return `${name} cuts log ${log}: entries from ${region.logs.get(log)?.first} on are left`;
  },

  forget(world, [a, b]) {
    const { region, name } = pick(world.places, a);
    const key = b % world.options.keys;
    if (region.key(key).deleted === 0) return null;
    region.key(key).deleted = 0;
    // A write that lost to the deleted value may now arrive here and become visible. Only anti-entropy detects that.
    world.hasAllLogs = false;
    return `${name} forgets that k${key} was deleted`;
  },

  /** A region evicts the other regions. */
  evict(world, [a]) {
    if (!world.options.forgetsNotes) return null;
    const { region, name } = pick(world.places, a);
    forgetNotes(region);
    return `${name} takes the others off its list, and forgets what it noted of counters for them`;
  },

  cutRegion(world, [a]) {
    const place = pick(world.places, a);
    place.isCut = !place.isCut;
    return `${place.name} is ${place.isCut ? 'cut off' : 'back'}`;
  },

  backUp(world, [a]) {
    const place = pick(world.places, a);
    const { region, nodes } = place;
    place.backup = { region: new Region(region.writer, region), held: nodes.map(({ held }) => held) };
    return `${place.name} is backed up`;
  },

  restore(world, [a]) {
    const place = pickWhere(world.places, a, ({ backup }) => backup !== null);
    if (place.backup === null) return null;
    world.restore(place, place.backup);
    return `${place.name} is restored from its backup`;
  },

  /** Occasionally heals all faults and lets the regions converge before the run continues. */
  rest(world, [a]) {
    if (a % 3 > 0) return null;
    heal(world);
    return 'everything heals, and is exchanged';
  },
};

/** After any of these steps, log replication may not be enough for the regions to converge. */
export const stepsBeyondLogs: ReadonlySet<StepKind> = new Set(['open', 'cutLog', 'evict', 'restore']);

function askForState(world: World, { to, from, isQuick }: { to: Place; from: Place; isQuick: boolean }): string {
  const id = ++world.exchanges;
  const opening = openingOf(from.region);
  const read = (): void => {
    beginTaking(to.region, id, opening);
    to.takesFrom = from.name;
  };
  if (isQuick) read();
  else world.mail.push({ to, says: `the names that ${from.name} has seen`, read });
  return `${to.name} ${isQuick ? 'begins to take' : 'asks for'} the state of ${from.name}`;
}

/** Returns a generator of requests that match the key's current type. */
function draw({ deeds, options }: World, what: number, how: number): Ask {
  return (sights: Sights): Request => {
    if (how % 6 === 0) return { type: 'key', action: 'delete' };
    const type: ValueType = typeAt(sights) ?? pick(options.types, what);
    const value = deeds.length;
    switch (type) {
      case 'register':
        return { type, action: 'set', value };
      case 'siblings':
        return { type, action: 'set', value, isBlind: value % 3 === 0 };
      case 'set':
        return { type, action: how % 3 === 0 ? 'remove' : 'add', value: what % 2 };
      case 'flag':
        return { type, action: how % 2 === 0 ? 'enable' : 'disable' };
      case 'counter':
        return how % 4 === 0 ? { type, action: 'reset' } : { type, action: 'add', value: 1 + (what % 9) };
      case 'document':
        return { type, action: how % 3 === 0 ? 'compact' : 'change', value };
    }
  };
}

function told({ id, key, asked, saw }: Deed): string {
  const value = 'value' in asked ? ` ${asked.value}` : '';
  const over = saw.size === 0 ? '' : `, having seen ${[...saw].map((one) => `#${one}`).join(', ')}`;
  return `#${id} k${key}: ${asked.type} ${asked.action}${value}${over}`;
}

function pick<T>(list: readonly T[], n: number): T {
  return list[n % list.length] as T;
}

/** Picks an item that passes `test`, or any item if none passes. */
function pickWhere<T>(list: readonly T[], n: number, test: (one: T) => boolean): T {
  const some = list.filter(test);
  return pick(some.length > 0 ? some : list, n);
}
