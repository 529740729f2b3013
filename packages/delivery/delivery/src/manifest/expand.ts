import { compareText, groupBy } from '@skerry/base';
import { prefixesAbove, prefixProblem } from '@skerry/delivery-records';
import { bindVariables, canBind, checkDirectories } from './bindings.ts';
import type { Checkout } from './checkout.ts';
import type { EntrySection, Manifest, SharedSection } from './manifest-types.ts';
import { requireKnown, substitute, type Template, type Variables } from './templates.ts';

/** An entry of `targets` that has a valid prefix and paths. */
export interface Entry extends EntrySection {
  readonly prefix: Template;
  readonly from: readonly Template[];
  /** Its position in `targets`. */
  readonly index: number;
}

/** A target before any of its files is read. */
export interface Outline {
  readonly prefix: string;
  readonly entry: Entry;
  readonly variables: Variables;
  /** The target's place in the order of the run, as an index into the manifest's `targets`. */
  position: number;
  /** The position of the generated target that this target replaces, or else the position of its own entry. */
  readonly generatedAt: number;
}

export interface Expansion {
  /** Sorted by position and then by prefix. */
  readonly outlines: readonly Outline[];
  /** The prefixes of the entries with variables. */
  readonly generators: readonly Template[];
}

/** Turns the entries into targets. An entry with a mistake gives none, and the others are still checked. */
export function expand(manifest: Manifest, checkout: Checkout): Expansion {
  const sections = manifest.targets ?? [];
  const entries = entriesOf(manifest);
  const generators = entries.filter((entry) => entry.prefix.names.length + lastPath(entry).names.length > 0);
  const generated = generators.map((entry) => generate(entry, checkout));
  const byPrefix = new Map<string, Outline>();
  for (const outline of generated.flat()) add(byPrefix, outline);
  // If an entry yielded no targets, its variables are not known, so other entries' variables cannot be checked.
  const isComplete = entries.length === sections.length && generated.every((outlines) => outlines.length > 0);
  for (const entry of entries) {
    if (entry.prefix.names.length + lastPath(entry).names.length > 0) continue;
    const earlier = byPrefix.get(entry.prefix.text);
    const replaced = earlier !== undefined && earlier.entry.prefix.names.length > 0 ? earlier : undefined;
    const variables = replaced?.variables ?? {};
    const templates = [...entry.from, ...templatesOf(entry)];
    if (!isComplete && replaced === undefined && templates.some(({ names }) => names.length > 0)) continue;
    if (!checkEntry(entry, [variables], checkout)) continue;
    if (replaced !== undefined) byPrefix.delete(replaced.prefix);
    const generatedAt = replaced?.generatedAt ?? entry.index;
    add(byPrefix, { prefix: entry.prefix.text, entry, variables, position: entry.index, generatedAt });
  }
  const known = [...new Set(generators.flatMap((entry) => lastPath(entry).names))];
  if (sections.length > 0 && entries.length === sections.length)
    for (const template of templatesOf(manifest)) requireKnown(template, known);
  const outlines = [...byPrefix.values()];
  refuseNested(byPrefix);
  keepOrder(outlines);
  outlines.sort((a, b) => a.position - b.position || compareText(a.prefix, b.prefix));
  return { outlines, generators: generators.map(({ prefix }) => prefix) };
}

/** The prefixes whose own directories exist. Unlike {@link expand}, it accepts an entry whose directories were deleted. */
export function existingPrefixes(manifest: Manifest, checkout: Checkout): string[] {
  return entriesOf(manifest).flatMap((entry) =>
    (bindingsOf(entry, checkout) ?? []).map((variables) => substitute(entry.prefix, variables)),
  );
}

function entriesOf({ targets = [] }: Manifest): Entry[] {
  return targets.flatMap((section, index): Entry[] =>
    section?.prefix && section.from ? [{ ...section, prefix: section.prefix, from: section.from, index }] : [],
  );
}

function lastPath({ from }: Entry): Template {
  return from.at(-1) as Template;
}

function templatesOf(section: SharedSection): Template[] {
  const { exclude = [], unchecked = [], generated = [], unmanaged = [], schemas = [] } = section;
  const ofSchemas = schemas.flatMap(({ pattern, file }) => (file === undefined ? [pattern] : [pattern, file]));
  return [...exclude, ...unchecked, ...generated, ...unmanaged, ...ofSchemas];
}

function generate(entry: Entry, checkout: Checkout): Outline[] {
  const { prefix, index } = entry;
  const bindings = bindingsOf(entry, checkout);
  if (bindings === null || !checkEntry(entry, bindings, checkout)) return [];
  return bindings.map((variables) => ({
    prefix: substitute(prefix, variables),
    entry,
    variables,
    position: index,
    generatedAt: index,
  }));
}

/** The variables of each directory that matches the entry's last path. Returns null after a mistake. */
function bindingsOf(entry: Entry, checkout: Checkout): readonly Variables[] | null {
  const [{ prefix }, last] = [entry, lastPath(entry)];
  if (!canBind(last)) {
    last.place.refuse(`${last.text} is the last path of "from", so each of its variables must be a whole segment`);
    return null;
  }
  const isKnown = requireKnown(prefix, last.names);
  const unused = isKnown ? last.names.filter((name) => !prefix.names.includes(name)) : [];
  for (const name of unused)
    prefix.place.refuse(
      `the prefix ${prefix.text} must use {${name}}, or all directories of ${last.text} would share it`,
    );
  return isKnown && unused.length === 0 ? bindVariables(last, checkout) : null;
}

/** Checks the variables and the directories of an entry. Returns false if a variable is unknown. */
function checkEntry(entry: Entry, bindings: readonly Variables[], checkout: Checkout): boolean {
  const known = bindings[0] === undefined ? lastPath(entry).names : Object.keys(bindings[0]);
  const unknown = new Set([...entry.from, ...templatesOf(entry)].filter((each) => !requireKnown(each, known)));
  for (const path of entry.from)
    if (!unknown.has(path)) checkDirectories(path, path.names.length === 0 ? [{}] : bindings, checkout);
  return unknown.size === 0;
}

function add(byPrefix: Map<string, Outline>, outline: Outline): void {
  const { prefix, entry } = outline;
  const problem = prefixProblem(prefix);
  const other = byPrefix.get(prefix)?.entry;
  const { place } = entry.prefix;
  if (problem !== null) place.refuse(`the prefix ${prefix} ${problem}`);
  else if (other === undefined) byPrefix.set(prefix, outline);
  else if (other === entry) place.refuse(`two directories give the prefix ${prefix}; separate the variables with "/"`);
  else
    place.refuse(`the entry on line ${other.place.line} also has the prefix ${prefix}; two targets cannot share one`);
}

function refuseNested(byPrefix: ReadonlyMap<string, Outline>): void {
  for (const { prefix, entry } of byPrefix.values()) {
    const outer = prefixesAbove(prefix)
      .map((above) => byPrefix.get(above))
      .find((outline) => outline !== undefined);
    if (outer === undefined) continue;
    entry.prefix.place.refuse(
      `the prefix ${prefix} lies inside ${outer.prefix} (line ${outer.entry.prefix.place.line}); targets cannot be nested, because they would erase each other's keys`,
    );
  }
}

/**
 * Keeps targets with the same variables in their generated order. An entry that replaces a generated target moves to
 * that target's position if it would change the order, such as a service's staging running after its production.
 */
function keepOrder(outlines: readonly Outline[]): void {
  const groups = groupBy(
    outlines.filter(({ variables }) => Object.keys(variables).length > 0),
    ({ variables }) => JSON.stringify(Object.entries(variables).toSorted(([a], [b]) => compareText(a, b))),
  );
  for (const group of groups.values()) {
    group.sort((a, b) => a.generatedAt - b.generatedAt);
    const isMisplaced = (a: Outline): boolean =>
      a.position !== a.generatedAt &&
      group.some((b) => Math.sign(a.position - b.position) !== Math.sign(a.generatedAt - b.generatedAt));
    for (let next = group.find(isMisplaced); next !== undefined; next = group.find(isMisplaced))
      next.position = next.generatedAt;
  }
}
