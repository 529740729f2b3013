import { nameOf, type Name } from '../names.ts';
import { deedsOf, type Call, type Cut } from '../records.ts';
import { stampAfter } from '../stamps.ts';
import { apply, finalStamp, needsNewName, type Overtaken } from '../write.ts';
import { explain } from './judge.ts';
import { look, meaningOf, typeAt, type Meaning, type Request, type Sights, type WitnessedWrite } from './request.ts';
import type { Deed, Node, Place, World } from './world.ts';

/** Chooses a client's request from the records that the client sees. */
export type Ask = (sights: Sights) => Request;

/** Performs a consistent write. Returns null if the request has no effect. */
export function writeAt(world: World, place: Place, { key, ask }: { key: number; ask: Ask }): Deed | null {
  const { region } = place;
  const { sights } = look(region, key, []);
  const asked = ask(sights);
  const meaning = meaningOf(asked, sights);
  if (meaning === null) return null;
  const id = world.deeds.length as Call;
  const stamp = stampAfter(region.clock, world.now, region.writer);
  const after = new Set(region.witness.key(key).deeds);
  const write = prepare(world, { meaning, sights }, { call: id, key, name: region.drawName(), stamp, after });
  const deed = note(world, { key, asked, place, node: null, documents: documentsOf(world, sights, write) }, write);
  handIn(world, place, write);
  return deed;
}

/**
 * Lets one node, which may be partitioned from its region, accept a quorum-less write. If `ask` is a `Deed`, the client
 * is retrying that operation because another node did not respond.
 */
export function acceptAt(
  world: World,
  { place, node }: { place: Place; node: Node },
  { key, ask }: { key: number; ask: Ask | Deed },
): Deed | null {
  const base = node.base ?? place.region;
  const { sights, waiting } = look(base, key, node.held);
  const retried = typeof ask === 'function' ? null : ask;
  if (retried !== null && (base.outcomes.has(retried.id) || waiting.some(({ call }) => call === retried.id)))
    return null;
  const asked = typeof ask === 'function' ? ask(sights) : (ask.asked as Request);
  const type = typeAt(sights);
  if (asked.type !== 'key' && type !== null && type !== asked.type) return null;
  const meaning = meaningOf(asked, sights);
  if (meaning === null) return null;
  const name = nameOf(node.writer, ++node.drawn);
  node.clock = stampAfter(Math.max(node.clock, base.clock), world.now + node.ahead, node.writer);
  const after = new Set([...base.witness.key(key).deeds, ...waiting.map(({ deed }) => deed)]);
  const call = retried?.id ?? (world.deeds.length as Call);
  const write = prepare(world, { meaning, sights }, { call, key, name, stamp: node.clock, after });
  node.held = [...node.held, write];
  const documents = documentsOf(world, sights, write);
  if (retried !== null) retried.documents = new Set([...retried.documents, ...documents]);
  const deed = retried ?? note(world, { key, asked, place, node, documents }, write);
  judgeNode(world, { place, node }, key);
  return deed;
}

/** Checks that a node's view of a key accounts for every write that the node has acknowledged. */
function judgeNode(world: World, { place, node }: { place: Place; node: Node }, key: number): void {
  const base = node.base ?? place.region;
  const { sights, waiting } = look(base, key, node.held);
  const { deeds, lastDelete } = base.witness.key(key);
  const facts = [
    ...[...deeds].map((id) => world.deed(id)),
    ...waiting.map(({ deed, saw, after, stamp }) => ({ ...world.deed(deed), saw, after, stamp, isWaiting: true })),
  ];
  const alive = [...sights.values()].flatMap(({ record }) => (record === null ? [] : deedsOf(record)));
  explain(world, facts, { alive: new Set(alive), lastDelete, where: `node ${node.writer}` });
}

type Begin = Pick<WitnessedWrite, 'call' | 'key' | 'name' | 'stamp' | 'after'>;

/** Builds the write that is submitted to the region's state machine. */
function prepare(world: World, seen: { meaning: Meaning; sights: Sights }, begin: Begin): WitnessedWrite {
  const { makes, adds, removes, over } = seen.meaning;
  const takes: Name[] = [];
  const overtakes: Overtaken[] = [];
  const resets = new Map<Name, Cut>();
  const saw = new Set<Call>();
  for (const [name, { record, held }] of over) {
    const begun = record?.kind === 'item' ? record.begun : [];
    if (record !== null) for (const deed of deedsOf(record)) saw.add(deed);
    if (held !== null) {
      // A write that replaces a pending write also removes everything that the pending write removes.
      overtakes.push({ call: held.call, begun, amount: held.adds }, ...held.overtakes);
      takes.push(...held.takes);
      for (const [total, cut] of held.resets) if (!resets.has(total)) resets.set(total, cut);
      for (const deed of held.saw) saw.add(deed);
    } else if (record?.kind === 'total') resets.set(name, { count: record.count, sum: record.sum });
    else takes.push(name);
    if (removes !== 'key') continue;
    takes.push(...begun);
    for (const first of begun) saw.add(world.named.get(first) as Call);
  }
  const copies = new Map<Name, Call>();
  for (const { held } of seen.sights.values()) {
    if (held === null) continue;
    copies.set(held.name, held.call);
    for (const [name, call] of held.copies) copies.set(name, call);
  }
  const { call, key, name, stamp, after } = begin;
  world.named.set(name, call);
  const isNew = makes?.type === 'document' && makes.begun.length === 0;
  const made = isNew ? { ...makes, begun: [name] } : makes;
  return {
    call,
    key,
    name,
    stamp,
    makes: made,
    adds,
    takes,
    overtakes,
    resets,
    removes,
    copies,
    deed: call,
    saw,
    after,
  };
}

function documentsOf(world: World, sights: Sights, { makes, call }: WitnessedWrite): Set<Call> {
  if (makes?.type !== 'document') return new Set();
  const seen = [...sights.values()].flatMap(({ record }) =>
    record?.kind === 'item' ? [...(world.deeds[record.deed]?.documents ?? [])] : [],
  );
  return new Set(seen.length > 0 ? seen : [call]);
}

type Seen = Pick<Deed, 'saw' | 'after'>;

function note(world: World, asked: Pick<Deed, 'key' | 'asked' | 'place' | 'node' | 'documents'>, seen: Seen): Deed {
  const { key, place, node, documents } = asked;
  const state = { stamp: 0, isHere: false, hasNewName: false, isOver: false, again: null };
  const id = world.deeds.length as Call;
  const deed: Deed = {
    id,
    key,
    asked: asked.asked,
    place,
    node,
    documents,
    saw: seen.saw,
    after: seen.after,
    ...state,
  };
  world.deeds.push(deed);
  return deed;
}

/** A node submits a pending write, and its region commits it. Returns whether the write was new. */
export function handIn(world: World, place: Place, write: WitnessedWrite): boolean {
  const { region } = place;
  if (region.knowsWrite(write.name)) return false;
  const deed = world.deed(write.call);
  const seen = whatItSaw(world, place, write);
  if (region.outcomes.has(write.call)) {
    // A duplicate that removes records counts as a separate operation.
    const isMore = deed.isHere && write.removes !== null;
    const copy = isMore ? note(world, { ...deed, node: null, asked: { type: 'key', action: 'copy' } }, seen) : deed;
    const stamp = apply(region, { ...write, deed: copy.id }, world.now);
    if (!copy.isHere) Object.assign(copy, { ...seen, stamp, isHere: true });
    return true;
  }
  const final = finalStamp(region, write, world.now);
  const hasNewName = needsNewName(write, final);
  let done = deed;
  if (!deed.isHere) Object.assign(deed, { ...seen, stamp: final, isHere: true, hasNewName });
  else if (hasNewName || deed.hasNewName) {
    // The region was restored from a backup and promotes the write again. A write that replaced it meanwhile has not
    // seen this second promotion.
    done = note(world, { ...deed, node: null }, seen);
    Object.assign(done, { stamp: final, isHere: true });
    deed.again = done.id;
  } else {
    // Before the restore, the write may have arrived too late to remove anything, so add the removals of this
    // promotion.
    deed.saw = new Set([...deed.saw, ...seen.saw]);
    deed.stamp = Math.max(deed.stamp, final);
  }
  apply(region, { ...write, deed: done.id }, world.now);
  return true;
}

/** Returns the operations that the checker treats as seen by a write, at the time that its region commits it. */
function whatItSaw(world: World, { region }: Place, write: WitnessedWrite): Seen {
  const [saw, after] = [new Set(write.saw), new Set(write.after)];
  for (const { call } of write.overtakes) {
    const { again } = world.deed(call);
    if (again !== null) for (const set of [saw, after]) set.add(again);
  }
  if (!region.outcomes.has(write.call)) return { saw, after };
  // A late duplicate removes nothing, unless it is an explicit removal. In that case it removes the records that
  // timestamps do not decide and, if it deletes the key, the register too.
  for (const one of saw) {
    const { type, action } = world.deed(one).asked;
    const isMark = action === 'remove' || action === 'disable' || action === 'reset';
    if (write.removes === null || isMark || (type === 'register' && write.removes !== 'key')) saw.delete(one);
  }
  return { saw, after };
}
