import { placeAt, type TextPlace } from './text.ts';

/** No object of a fixed shape comes near these limits. They bound the work that one wrong object can cause. */
const membersMax = 1_000;
const depthMax = 100;

/** An object or array whose end has not been reached. */
interface Level {
  /** The names that an object has had so far. Null for an array. */
  readonly names: Set<string> | null;
  /** The name or the index of the current member. */
  step: string | number;
}

/**
 * Finds what `JSON.parse` accepts but a request with a fixed shape must not have. Of two members with one name, the parser keeps
 * only the last, so a transaction would silently lose a condition. `text` must be valid JSON. The members in `storedNames`
 * hold values that are stored, which have rules of their own, so their content is skipped.
 */
export function fixedShapeProblem(text: string, storedNames: readonly string[] = []): string | null {
  const levels: Level[] = [];
  let storedDepth = 0;
  let expectsName = false;
  for (let at = 0; at < text.length; at++) {
    const [character, start, level] = [text[at], at, levels.at(-1)];
    if (character === '"') {
      at = endOfJsonString(text, start);
      if (!expectsName || level?.names == null) continue;
      expectsName = false;
      level.step = JSON.parse(text.slice(start, at + 1)) as string;
      if (level.names.has(level.step))
        return problemIn(levels, `${JSON.stringify(shortened(level.step))} must occur only once`);
      if (level.names.add(level.step).size > membersMax)
        return problemIn(levels, `an object can have at most ${membersMax} members`);
    } else if (character === '{' || character === '[') {
      if (storedDepth > 0 || (typeof level?.step === 'string' && storedNames.includes(level.step))) storedDepth++;
      else if (levels.push({ names: character === '{' ? new Set() : null, step: 0 }) > depthMax)
        return `the JSON is nested more than ${depthMax} levels deep`;
      expectsName = storedDepth === 0;
    } else if (character === '}' || character === ']') {
      if (storedDepth > 0) storedDepth--;
      else levels.pop();
    } else if (character === ',' && storedDepth === 0) {
      if (typeof level?.step === 'number') level.step++;
      expectsName = true;
    }
  }
  return null;
}

function problemIn(levels: readonly Level[], problem: string): string {
  const path = levels.slice(0, -1).map(({ step }) => `${step}: `);
  return shortened(path.join('')) + problem;
}

/** Shortens a part of a request, so that an error message does not grow with the request. */
export function shortened(text: string): string {
  return text.length > 200 ? `${text.slice(0, 200)}... ` : text;
}

/** The offset of the quote that closes the string at `start`, or an offset beyond the text if there is none. */
export function endOfJsonString(text: string, start: number): number {
  let at = start + 1;
  while (at < text.length && text[at] !== '"') at += text[at] === '\\' ? 2 : 1;
  return at;
}

/**
 * Splits an error of lossless-json into its reason, which may quote the text, and its place. Returns null if it has no place.
 * `JSON.parse` cannot serve here: it omits the position of some errors, and its messages differ between versions of Node.js.
 */
export function locateJsonError(error: unknown, text: string): (TextPlace & { readonly reason: string }) | null {
  const [, reason, offset] = /^(.*) at position (\d+)$/s.exec((error as Error).message) ?? [];
  return reason === undefined ? null : { reason, ...placeAt(text, Number(offset)) };
}
