/*
 * Matches the regular expressions of SOPS, which have Go's syntax. A file supplies its own pattern, and JavaScript's engine both reads
 * that syntax differently and can backtrack for hours (I18). This is Thompson's construction, whose work is linear in the text.
 */

/** The pattern is invalid, uses syntax that this module lacks, or needs more steps than its budget has left. */
export class PatternError extends Error {}

/** The work that all patterns of one file may do together. It counts steps, so that every node reaches the same verdict. */
export class StepBudget {
  #left = 5_000_000;

  spend(steps: number): void {
    this.#left -= steps;
    if (this.#left < 0) throw new PatternError();
  }
}

interface State {
  /** Present if the state consumes one character. */
  readonly accepts?: (character: string) => boolean;
  /** Present if the state tests a position. A neighbor is empty at the start and the end of the text. */
  readonly holds?: (before: string, after: string) => boolean;
  readonly next: State[];
}

/** Builds the states of a part of the pattern in front of the states that follow it. */
type Part = (next: State) => State;

const patternLengthMax = 2_000;
const repeatsMax = 1_000;
/** Creating a state or a character class costs about as much as this many steps of matching. */
const stepsPerState = 100;

const isWord = (character: string): boolean => /\w/.test(character);
const assertions: Readonly<Record<string, NonNullable<State['holds']>>> = {
  '\\A': (before) => before === '',
  '\\z': (_, after) => after === '',
  '\\b': (before, after) => isWord(before) !== isWord(after),
  '\\B': (before, after) => isWord(before) === isWord(after),
};
const posixClasses: ReadonlyMap<string, string> = new Map([
  ['alnum', '0-9A-Za-z'],
  ['alpha', 'A-Za-z'],
  ['blank', ' \\t'],
  ['digit', '0-9'],
  ['lower', 'a-z'],
  ['punct', '!-\\/:-@\\[-`{-~'],
  ['space', ' \\t-\\r'],
  ['upper', 'A-Z'],
  ['word', '\\w'],
  ['xdigit', '0-9A-Fa-f'],
]);

/** Returns a test of whether a text contains a match. Both functions throw {@link PatternError}. */
export function compileGoPattern(pattern: string, budget: StepBudget): (text: string) => boolean {
  if (pattern.length > patternLengthMax) throw new PatternError();
  const end: State = { next: [] };
  const start = new PatternParser(pattern, budget).parse()(end);
  return (text) => {
    let pending: State[] = [];
    let before = '';
    for (const character of [...Array.from(text), '']) {
      const reached = new Set([start, ...pending]);
      pending = [];
      for (const state of reached) {
        if (state === end) return true;
        budget.spend(1 + state.next.length);
        if (state.accepts !== undefined) {
          if (character !== '' && state.accepts(character)) pending.push(...state.next);
        } else if (state.holds?.(before, character) !== false) for (const next of state.next) reached.add(next);
      }
      before = character;
    }
    return false;
  };
}

class PatternParser {
  readonly #budget: StepBudget;
  /** The text that is not parsed yet. */
  #rest: string;
  /** The letters of the flags in force, such as `i`. */
  #flags = '';

  constructor(pattern: string, budget: StepBudget) {
    this.#rest = pattern;
    this.#budget = budget;
  }

  parse(): Part {
    const part = this.#alternatives();
    if (this.#rest !== '') throw new PatternError();
    return part;
  }

  #alternatives(): Part {
    const choices = [this.#sequence()];
    while (this.#take(/^\|/)) choices.push(this.#sequence());
    return (next) => this.#state({ next: choices.map((choice) => choice(next)) });
  }

  #sequence(): Part {
    const parts: Part[] = [];
    while (!/^(?:$|[|)])/.test(this.#rest)) {
      const flags = this.#take(/^\(\?([imsU]*)(?:-([imsU]+))?\)/);
      if (flags === null) parts.push(this.#repeated(this.#atom()));
      else this.#setFlags(flags);
    }
    return (next) => parts.reduceRight((rest, part) => part(rest), next);
  }

  #repeated(part: Part): Part {
    const found = this.#take(/^(?:([*+?])|\{(\d+)(,(\d*))?\})\??/);
    if (found === null) return part;
    const [, sign, from, comma, to] = found;
    const min = Number(from ?? sign === '+');
    const max = sign === '?' ? 1 : sign !== undefined || to === '' ? Infinity : Number(comma === undefined ? from : to);
    if (min > max || (max === Infinity ? min : max) > repeatsMax) throw new PatternError();
    return (next) => {
      let first = next;
      if (max === Infinity) {
        first = this.#state({ next: [next] });
        first.next.push(part(first));
      } else for (let count = min; count < max; count++) first = this.#state({ next: [part(first), next] });
      for (let count = 0; count < min; count++) first = part(first);
      return first;
    };
  }

  #atom(): Part {
    const group = this.#take(/^\((?:\?([imsU]*)(?:-([imsU]+))?:|\?P?<\w+>|(?!\?))/);
    if (group !== null) return this.#group(group);
    const assertion = this.#take(/^(?:[$^]|\\[AzbB])/)?.[0];
    if (assertion !== undefined) {
      const holds = assertions[assertion] ?? anchorOf(assertion, this.#flags.includes('m'));
      return (next) => this.#state({ holds, next: [next] });
    }
    if (/^(?:[(*+?]|\{\d+(?:,\d*)?\})/.test(this.#rest)) throw new PatternError();
    const accepts = this.#characterTest();
    return (next) => this.#state({ accepts, next: [next] });
  }

  #group(opening: RegExpExecArray): Part {
    const outer = this.#flags;
    this.#setFlags(opening);
    const part = this.#alternatives();
    if (!this.#take(/^\)/)) throw new PatternError();
    this.#flags = outer;
    return part;
  }

  #setFlags([, on = '', off = '']: RegExpExecArray): void {
    this.#flags = [...new Set(this.#flags + on)].filter((flag) => !off.includes(flag)).join('');
  }

  /** JavaScript's engine tests single characters, which cannot backtrack. */
  #characterTest(): (character: string) => boolean {
    this.#budget.spend(stepsPerState);
    let members: string;
    if (this.#take(/^\./)) members = this.#flags.includes('s') ? '^' : '^\\n';
    else members = this.#take(/^\[/) ? this.#bracket() : (this.#namedClass() ?? this.#character());
    try {
      const test = new RegExp(`[${members}]`, this.#flags.includes('i') ? 'iu' : 'u');
      return (character) => test.test(character);
    } catch {
      throw new PatternError();
    }
  }

  /** The first member may be a literal `]`. */
  #bracket(): string {
    let members = this.#take(/^\^/)?.[0] ?? '';
    do {
      const posix = this.#take(/^\[:(\^?\w+):\]/)?.[1];
      const named = posix === undefined ? this.#namedClass() : posixClasses.get(posix);
      if (named === undefined) throw new PatternError();
      members += named ?? this.#character() + (this.#take(/^-(?!\])/) ? `-${this.#character()}` : '');
    } while (!this.#take(/^\]/));
    return members;
  }

  #namedClass(): string | null {
    const found = this.#take(/^\\(?:[dDsSwW]|([pP])(?:(\w)|\{(\w+)\}))/);
    if (found === null) return null;
    return found[1] === undefined ? found[0] : `\\${found[1]}{${found[2] ?? found[3]}}`;
  }

  /** Returns one character as an escape of JavaScript. */
  #character(): string {
    const found = this.#take(/^(?:(\\[fnrtv]|\\x[\da-fA-F]{2})|\\x(\{[\da-fA-F]+\})|\\([ -/:-@[-`{-~])|([^\\]))/u);
    if (found === null) throw new PatternError();
    const [, escape, code, escaped, literal] = found;
    return escape ?? `\\u${code ?? `{${(escaped ?? literal)?.codePointAt(0)?.toString(16)}}`}`;
  }

  #state(state: State): State {
    this.#budget.spend(stepsPerState);
    return state;
  }

  #take(start: RegExp): RegExpExecArray | null {
    const found = start.exec(this.#rest);
    this.#rest = this.#rest.slice(found?.[0].length ?? 0);
    return found;
  }
}

function anchorOf(sign: string, isMultiline: boolean): NonNullable<State['holds']> {
  const isEdge = (neighbor: string): boolean => neighbor === '' || (isMultiline && neighbor === '\n');
  return (before, after) => isEdge(sign === '^' ? before : after);
}
