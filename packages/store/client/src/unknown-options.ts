/*
 * Warns about options that no call reads, which JavaScript would otherwise ignore silently. It never throws, because
 * released applications may pass extra properties.
 */
import { nearest, spellingOf } from '@skerry/base';
import { getNames, setNames, type OptionNames } from './option-names.ts';
import { problemsReportedTo, warningListener, warnOfUnknownOption, type Warn } from './warnings.ts';

/** Checks the names in `given`. `place` is the subject of the warning, such as `set()`. */
export type CheckOptions = (place: string, given: unknown, known: OptionNames) => void;

/** The limits keep an application that passes its data as options from filling the memory and the log. */
const warningsMax = 100;
const nameLengthMax = 64;

/** The names that other stores use for an option, as {@link spellingOf} returns them. The first that the call knows wins. */
const synonyms: readonly (readonly [RegExp, string])[] = [
  [/^([ep]xat|expir(es?|y)at.*)$/, 'expiresAtMs'],
  [/^(ttl.*|[ep]x|expir(e|es|y|ation)((in|after|ttl|ms|sec).*)?|maxage.*|timetolive.*)$/, 'expiresInMs'],
  [/^(timeout|deadline)(ms)?$/, 'timeoutMs'],
  [/^(dial)?timeout(ms)?$/, 'connectTimeoutMs'],
  [/^(url|host|server|node)s?$/, 'endpoints'],
  [/^(auth|authtoken|password|apikey)$/, 'accessToken'],
  [/^(stale|local|linearizable|serializable)$/, 'consistent'],
  [/^recurs(e|ive)$/, 'prefix'],
  [/^(compares?|conditions?|checks?|guards?|when|where)$/, 'if'],
  [/^success$/, 'then'],
  [/^(otherwise|failure)$/, 'else'],
];

/** Returns a check that reports each unknown option of each call once, by default as a process warning. */
export function optionChecker(onWarning: Warn | undefined): CheckOptions {
  const warn = warningListener(onWarning, warnOfUnknownOption);
  const warned = problemsReportedTo(warn);
  return (place, given, known) => {
    if (typeof given !== 'object') return;
    for (const name in given) {
      if (known.has(name) || warned.size >= warningsMax || isHarmless(name, given[name as keyof object], known))
        continue;
      const shortName = name.slice(0, nameLengthMax);
      const problem = `${place} ignores the unknown option ${JSON.stringify(shortName)}.`;
      if (warned.has(problem)) continue;
      warned.add(problem);
      warn(`${problem} ${adviceFor(shortName, known)}`);
    }
  };
}

/** True if the call does what its caller expects, although it ignores the option. */
function isHarmless(name: string, value: unknown, known: OptionNames): boolean {
  if (value === undefined || (name === 'consistent' && value === true)) return true;
  // Applications, and the CLI, pass the options of a write to the reads that precede it.
  return known.has('blocking') && ['w', 'message', 'skipSchema', 'bypass'].includes(name);
}

function adviceFor(name: string, known: OptionNames): string {
  if (['global', 'scope'].includes(name) && known.has('regions')) return `For a global call, pass regions: 'global'.`;
  const meanings = synonyms.filter(([pattern]) => pattern.test(spellingOf(name))).map(([, meant]) => meant);
  const synonym = meanings.find((meant) => known.has(meant));
  if (synonym !== undefined) return suggestion(synonym);
  const [meant = name] = meanings;
  if (meant === 'expiresInMs' || meant === 'expiresAtMs')
    return `To let a value expire, pass "${meant}", in milliseconds, to the call or the transaction step that writes it.`;
  if (getNames.has(name) || setNames.has(name))
    return `Pass it to each call that supports it, such as ${getNames.has(name) ? 'get()' : 'set()'}.`;
  const similar = nearest(name, known);
  if (similar !== null) return suggestion(similar);
  return known.size === 0 ? 'It has no options.' : `It accepts ${[...known].join(', ')}.`;
}

/** Other stores count a TTL in seconds, so a caller that only renames the option would lose its keys early. */
function suggestion(name: string): string {
  return `Did you mean "${name}"?${name === 'expiresInMs' ? ' It is in milliseconds.' : ''}`;
}
