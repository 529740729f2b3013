import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { Changes, Values } from '../fleet/values.ts';
import type { System } from '../system.ts';
import type { CandidateQuality } from './plan.ts';

/*
 * A value is `TAG@KEY`, and a tag is `REGION.NUMBER.QUALITY`. The quality says what the value does to an instance that runs it:
 * - `sick` fails every health check, and `picky` those of some instances. `invalid` fails the check before the switch.
 * - `wedge` fails the health check, and for a while also the switch back.
 * - `crash` kills the process, and `quit` stops it cleanly. The tag then ends with the delay, as in `r1.2.crash.300`.
 */

const names = ['a', 'b', 'c'];
/** Only instances without layers read this key. */
const jobsKey = 'jobs/a';

export function tagOf(value: string): string {
  return value.split('@')[0] ?? '';
}

export function hasQuality(values: Values, quality: CandidateQuality): boolean {
  return [...values.values()].some((value) => value.includes(`.${quality}`));
}

/** Returns the delay after which a candidate of the quality `crash` or `quit` ends the process that switched to it. */
export function fuseMsOf(tag: string): number {
  return Number(tag.split('.')[3]);
}

export function drawFuseMs(random: SeededRandom, bakeMs: number): number {
  return randomChance(random, 0.35) ? randomInt(random, 1, bakeMs) : bakeMs + randomInt(random, 100, 450);
}

export function drawFirstValues({ worlds }: System, random: SeededRandom, isSick: boolean): Values {
  const overrides = worlds.flatMap(({ region }) => names.map((name) => `${region}/${name}`));
  const keys = [
    ...names.map((name) => `default/${name}`),
    jobsKey,
    ...overrides.filter(() => randomChance(random, 0.35)),
  ];
  return new Map(keys.map((key) => [key, `${isSick && key.endsWith('/a') ? 'first.sick' : 'first'}@${key}`]));
}

export function drawKey({ worlds }: System, random: SeededRandom): string {
  const layer = randomChance(random, 0.5) ? 'default' : randomPick(random, worlds).region;
  return `${layer}/${randomPick(random, names)}`;
}

interface ChangesOptions {
  readonly system: System;
  readonly random: SeededRandom;
  readonly tag: string;
  /** Directories whose instances cannot be selected. Many candidates change a key there. */
  readonly blindSpots: readonly string[];
}

/** Draws one to three edits of the stored values. Most candidates also replace the stored values that make instances sick. */
export function drawChanges(stored: Values, { system, random, tag, blindSpots }: ChangesOptions): Changes {
  const changes = new Map<string, string | null>();
  const write = (key: string): void => void changes.set(key, `${tag}@${key}`);
  for (let count = randomInt(random, 1, 3); count > 0; count--) {
    const name = randomPick(random, names);
    const [base, override] = [`default/${name}`, `${randomPick(random, system.worlds).region}/${name}`];
    const edit = randomPick(random, ['default', 'default', 'default', 'override', 'override', 'delete', 'copy']);
    const inherited = changes.has(base) ? changes.get(base) : stored.get(base);
    if (edit === 'override') write(override);
    else if (edit === 'delete' && stored.has(override)) changes.set(override, null);
    else if (edit === 'delete' && base === 'default/c' && stored.has(base)) changes.set(base, null);
    else if (edit === 'copy' && inherited != null && inherited !== stored.get(override))
      changes.set(override, inherited);
    else write(base);
  }
  for (const directory of blindSpots) if (randomChance(random, 0.6)) write(`${directory}a`);
  if (randomChance(random, 0.1)) write(jobsKey);
  if (randomChance(random, 0.8)) for (const [key, value] of stored) if (/\.(sick|invalid)/.test(value)) write(key);
  return changes;
}

/** Counts the kinds of change in a candidate that was started. */
export function countChanges({ sometimes, worlds }: System, stored: Values, changes: Changes): void {
  for (const [key, value] of changes) {
    const [layer, name] = key.split('/');
    if (layer === 'default' && worlds.some(({ region }) => stored.has(`${region}/${name}`)))
      sometimes.saw('candidate changed a hidden default');
    if (!worlds.some(({ region }) => region === layer)) continue;
    if (value === null) sometimes.saw('candidate deleted an override');
    else if (value.endsWith(`@${key}`)) sometimes.saw('candidate changed one override');
    else sometimes.saw('candidate set an override to the default');
  }
}
