/* Refuses the options that a call does not know, and suggests the option that users of other stores mean. */
import { adviceOnOption, spellingOf, unknownOptionError, unknownOptionOf, type OptionNames } from '@skerry/base';
import { getNames, setNames } from './option-names.ts';

/** The options that any call accepts with the value that describes what a call without that option does. */
const neutralValues: Readonly<Record<string, unknown>> = { consistent: true, regions: 1, failover: false };

/** The names that other stores use for an option, as {@link spellingOf} returns them. The first that the call knows wins. */
const synonyms: readonly (readonly [RegExp, string])[] = [
  [/^([ep]xat|expir(es?|y)at.*)$/, 'expiresAtMs'],
  [/^(ttl.*|[ep]x|expir(e|es|y|ation)((in|after|ttl|ms|sec).*)?|maxage.*|timetolive.*)$/, 'expiresInMs'],
  [/^(timeout|deadline)(ms)?$/, 'timeoutMs'],
  [/^(dial)?timeout(ms)?$/, 'connectTimeoutMs'],
  [/^(url|host|server|node)s?$/, 'endpoints'],
  [/^(auth|authtoken|password|apikey)$/, 'accessToken'],
  [/^(stale|local|linearizable|serializable)$/, 'consistent'],
  [/^(nx|xx|ifnotexists|ifexists|onlyif.*|prevexist)$/, 'swap'],
  [/^recurs(e|ive)$/, 'prefix'],
  [/^(compares?|conditions?|checks?|guards?|when|where)$/, 'if'],
  [/^success$/, 'then'],
  [/^(otherwise|failure)$/, 'else'],
];

/** Throws a `TypeError` for an unknown option in `given`. `place` is the subject of the message, such as `set()`. */
export function checkOptions(place: string, given: unknown, known: OptionNames): void {
  const name = unknownOptionOf(given, known);
  if (name === null) return;
  const { [name]: value, ...others } = given as Record<string, unknown>;
  if (!known.has('endpoints') && value !== undefined && value === neutralValues[name])
    return checkOptions(place, others, known);
  throw unknownOptionError(place, name, adviceFor(name, known));
}

function adviceFor(name: string, known: OptionNames): string {
  if (['global', 'scope'].includes(name) && known.has('regions')) return `For a global call, pass regions: 'global'.`;
  const meanings = synonyms.filter(([pattern]) => pattern.test(spellingOf(name))).map(([, meant]) => meant);
  const synonym = meanings.find((meant) => known.has(meant));
  if (synonym !== undefined) return suggestion(synonym);
  const [meant = name] = meanings;
  if (meant === 'expiresInMs' || meant === 'expiresAtMs')
    return `To let a value expire, pass "${meant}", in milliseconds, to the call or the transaction step that writes it.`;
  if (meant === 'swap') return 'For a conditional write, call swap(). It creates a key if the old value is null.';
  if (known.has('endpoints') && (getNames.has(name) || setNames.has(name)))
    return `Pass it to each call that supports it, such as ${getNames.has(name) ? 'get()' : 'set()'}.`;
  const advice = adviceOnOption(name, known);
  return advice.endsWith('"expiresInMs"?') ? suggestion('expiresInMs') : advice;
}

/** Other stores count a TTL in seconds, so a caller that only renames the option would lose its keys early. */
function suggestion(name: string): string {
  return `Did you mean "${name}"?${name === 'expiresInMs' ? ' It is in milliseconds.' : ''}`;
}
