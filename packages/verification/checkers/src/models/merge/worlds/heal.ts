import { hear } from '../log.ts';
import { beginTaking, digestOf, openingOf, pageOf, takePage } from '../pages.ts';
import { hearOfOwnLog, type Region } from '../region.ts';
import { Broken, judgeLevel, judgeNow } from './judge.ts';
import type { World } from './world.ts';
import { handIn } from './writing.ts';

const roundsMax = 8;

/**
 * Heals all faults, replicates until the regions agree, and runs the final checks. Regions exchange their retained logs
 * first, and use state transfers only if they still differ.
 */
export function heal(world: World): void {
  for (const place of world.places) {
    place.isCut = false;
    for (const node of place.nodes) {
      node.base = null;
      for (const write of node.held) handIn(world, place, write);
      node.held = [];
    }
  }
  // Deliver all messages that are still in flight.
  for (const letter of world.mail.splice(0)) letter.read();
  for (const { region } of world.places) region.taking = null;
  for (let round = 0; !exchangeAll(world); round++)
    if (round === roundsMax) throw new Broken('apart', 'the regions do not converge');
  judgeLevel(world);
}

/** Runs one round of exchanges. Returns whether the regions already agreed before any state transfer. */
function exchangeAll(world: World): boolean {
  const regions = world.places.map(({ region }) => region);
  const pairs = regions.flatMap((to) => regions.filter((from) => from !== to).map((from) => ({ to, from })));
  for (const { to, from } of pairs) hearOfOwnLog(to, from);
  for (let isNew = true; isNew;) {
    isNew = false;
    for (const { to, from } of pairs) for (const [log, kept] of from.logs) if (hear(to, log, { ...kept })) isNew = true;
  }
  judgeNow(world);
  const contents = new Map(regions.map((region) => [region, contentOf(region)]));
  const apart = pairs.filter(
    ({ to, from }) =>
      contents.get(to) !== contents.get(from) || [...from.positions].some(([log, n]) => n > to.position(log)),
  );
  if (apart.length > 0 && world.hasAllLogs)
    throw new Broken('apart', 'the regions differ after exchanging their logs, although no log was trimmed');
  for (const { to, from } of apart) takeState(world, to, from);
  return apart.length === 0;
}

/** Transfers the whole state of one region to another in a single step. */
export function takeState(world: World, to: Region, from: Region): void {
  const id = ++world.exchanges;
  beginTaking(to, id, openingOf(from));
  for (const key of from.keys.keys()) takePage(to, id, pageOf(from, key, false));
}

function contentOf(region: Region): string {
  return [...region.keys.keys()].map((key) => digestOf(region, key)).join('\n\n');
}
