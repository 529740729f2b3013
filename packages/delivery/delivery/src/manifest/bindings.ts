import { nodePath } from '../node-modules.ts';
import { directoryPath, type Checkout } from './checkout.ts';
import type { Cause } from './mistakes.ts';
import { substitute, variableOf, type Template, type Variables } from './templates.ts';

/** Limits the matches of one path. With directories that link to their parent, each variable multiplies the matches. */
const matchesMax = 50_000;

interface Match {
  /** Relative to the manifest, and empty or with a final slash. */
  readonly path: string;
  readonly variables: Variables;
}

/** True if each variable of the path is a whole segment. */
export function canBind({ text }: Template): boolean {
  return text.split('/').every((segment) => !segment.includes('{') || variableOf(segment) !== null);
}

/**
 * Returns the values of the variables for each directory that matches the path. Returns null if a reported mistake,
 * such as an unreadable directory, leaves the list incomplete.
 */
export function bindVariables(template: Template, checkout: Checkout): readonly Variables[] | null {
  let matches: readonly Match[] = [{ path: '', variables: {} }];
  let isComplete = true;
  const refuse = (message: string, cause?: Cause): readonly Match[] => {
    template.place.refuse(message, cause);
    isComplete = false;
    return [];
  };
  const extend = ({ path, variables }: Match, segment: string): readonly Match[] => {
    const name = variableOf(segment);
    if (name === null) return [{ path: `${path}${segment}/`, variables }];
    if (Object.hasOwn(variables, name)) return [{ path: `${path}${variables[name]}/`, variables }];
    const parent = checkout.resolve(path);
    if (parent.kind === 'refused') return refuse(`${directoryPath(`./${path}`)} ${parent.reason}`);
    const names = parent.kind === 'directory' ? checkout.subdirectories(parent.path) : [];
    if (typeof names === 'string')
      return refuse(
        `${directoryPath(`./${path}`)} ${names}`,
        checkout.gapIn(parent) === null ? 'manifest' : 'checkout',
      );
    return names
      .map((value) => ({ path: `${path}${value}/`, variables: { ...variables, [name]: value } }))
      .filter((match) => checkout.resolve(match.path).kind !== 'file');
  };
  for (const segment of template.text.split('/').filter((each) => each !== '')) {
    let count = 0;
    matches = matches.flatMap((match) => {
      const longer = count > matchesMax ? [] : extend(match, segment);
      count += longer.length;
      return longer;
    });
    if (count > matchesMax) matches = refuse(`${template.text} matches more than ${matchesMax} directories`);
  }
  const found = matches.filter(({ path }) => checkout.resolve(path).kind !== 'missing');
  return isComplete ? found.map(({ variables }) => variables) : null;
}

/** Checks a path of `from` for all targets of its entry. A directory may be absent for some of them. */
export function checkDirectories(template: Template, bindings: readonly Variables[], checkout: Checkout): void {
  let exists = false;
  for (const path of new Set(bindings.map((variables) => directoryPath(substitute(template, variables))))) {
    const found = checkout.resolve(path);
    if (found.kind === 'refused') template.place.refuse(`${path} ${found.reason}`);
    if (found.kind === 'file') template.place.refuse(`${path.slice(0, -1)} is a file, but "from" takes directories`);
    exists ||= found.kind !== 'missing';
  }
  // A path that matches no directory for this entry's targets is still spelled correctly if it matches for other values.
  if (exists || (canBind(template) && bindVariables(template, checkout)?.length !== 0)) return;
  template.place.refuse(`${template.text} matches no directory; ${remedyFor(template, checkout)}`);
}

function remedyFor({ text, place }: Template, checkout: Checkout): string {
  if (text.includes('*')) return 'paths have no wildcards, so use a variable such as {service}';
  if (text.includes(',')) return 'write several paths as a list, in [brackets]';
  const segments = text.split('/');
  const absent = segments.findIndex(
    (_, at) => checkout.resolve(segments.slice(0, at + 1).join('/')).kind === 'missing',
  );
  const parent = checkout.resolve(nodePath().posix.join(...segments.slice(0, absent)));
  const names = parent.kind === 'directory' ? checkout.subdirectories(parent.path) : [];
  const name = segments[absent] ?? '{';
  const suggestion = typeof names === 'string' || name.includes('{') ? null : place.suggest(name, names);
  if (suggestion !== null) return `did you mean ${segments.with(absent, suggestion).join('/')}?`;
  return (
    'paths are relative to the manifest, and git keeps an empty directory only if it has a .gitkeep file. ' +
    'If you have deleted the last service, run skerry apply --remove PREFIX, and then delete its entry'
  );
}
