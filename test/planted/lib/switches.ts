import { parseSync, Visitor, type ESTree } from 'rolldown/utils';
import { editedFiles, plant, type Edit, type PlantedBug } from './bug.ts';

/*
 * A simulation takes several times as long in a new process, because V8 must load and optimize the code first. One build
 * therefore holds many mutations (mutant schemata): each edited function gets a second body, which runs while
 * `globalThis.skerryMutation` has the mutation's name.
 */

export interface Switches {
  /** The mutations that can be switched on. The others edit something outside a function, or do not apply. */
  readonly names: ReadonlySet<string>;
  /** The new text of each edited file. */
  readonly sources: ReadonlyMap<string, string>;
}

/** The body of a function that no other function contains, and its mutated forms by the names of their mutations. */
interface Body {
  readonly start: number;
  readonly end: number;
  readonly isBlock: boolean;
  readonly variants: Map<string, string>;
}

export function switchesOf(mutations: readonly PlantedBug[], read: (file: string) => string): Switches {
  const bodies = new Map(mutations.flatMap(editedFiles).map((file) => [file, bodiesOf(file, read(file))]));
  const names = new Set<string>();
  for (const { name, edits } of mutations) {
    const targets = edits.flatMap((edit) => {
      const [source, range] = [read(edit.file), changedRange(read(edit.file), edit)];
      const body = bodies.get(edit.file)?.find(({ start, end }) => start <= range.start && range.end <= end);
      return body === undefined ? [] : [{ source, edit, body }];
    });
    if (targets.length < edits.length) continue;
    names.add(name);
    for (const { source, body } of targets) {
      const own = targets.filter((target) => target.body === body).map(({ edit }) => edit);
      const mutated = own.reduce(plant, source);
      body.variants.set(name, mutated.slice(body.start, body.end + mutated.length - source.length));
    }
  }
  const sources = [...bodies].map(([file, list]) => [file, list.reduceRight(addSwitches, read(file))] as const);
  return { names, sources: new Map(sources) };
}

function bodiesOf(file: string, source: string): Body[] {
  const bodies: Body[] = [];
  const add = ({ body }: { readonly body: ESTree.Node | null }): void => {
    if (body === null || body.start < (bodies.at(-1)?.end ?? 0)) return;
    bodies.push({ start: body.start, end: body.end, isBlock: body.type === 'BlockStatement', variants: new Map() });
  };
  const visitor = new Visitor({ FunctionDeclaration: add, FunctionExpression: add, ArrowFunctionExpression: add });
  visitor.visit(parseSync(file, source).program);
  return bodies;
}

/** Returns the part of the source that an edit changes, without the text that only locates it. It is in no body if the edit does not apply. */
function changedRange(source: string, { find, replace }: Edit): { readonly start: number; readonly end: number } {
  if (source.split(find).length !== 2) return { start: -1, end: -1 };
  const lengthMin = Math.min(find.length, replace.length);
  let [before, after] = [0, 0];
  while (before < lengthMin && find[before] === replace[before]) before++;
  while (before + after < lengthMin && find.at(-1 - after) === replace.at(-1 - after)) after++;
  const at = source.indexOf(find);
  return { start: at + before, end: at + find.length - after };
}

function addSwitches(source: string, { start, end, isBlock, variants }: Body): string {
  let body = source.slice(start, end);
  for (const [name, variant] of variants) {
    const isOn = `globalThis.skerryMutation === ${JSON.stringify(name)}`;
    body = isBlock ? `{ if (${isOn}) ${variant} else ${body} }` : `(${isOn} ? (${variant}) : (${body}))`;
  }
  return source.slice(0, start) + body + source.slice(end);
}
