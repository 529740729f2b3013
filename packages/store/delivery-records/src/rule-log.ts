import { hashText, isTextList, utf8Encode } from '@skerry/base';
import { systemPrefix } from '@skerry/api';
import { changeRuleOf, storedRuleProblem, type ChangeRule } from './change-rules.ts';
import { timeOfVersion } from './rollout-presence.ts';
import { hasSchemaFields, objectIn, schemaPrefixOf, type Safeguard, type SafeguardChange } from './safeguards.ts';

/*
 * System keys have no history, so the node that accepts a change of a safeguard stores an entry of the *rule log*. Only nodes write
 * these keys. A client lists them with a `list` of `ruleLogPrefix`.
 */

export const ruleLogPrefix: string = `${systemPrefix}rule-log/`;

/** The number of entries that each section keeps. */
export const ruleLogEntriesMax = 200;

export interface RuleLogEntry {
  /** The name of the access token. */
  readonly author: string | null;
  readonly region: string;
  /** One write of a manifest's record can change several schemas. */
  readonly changes: readonly SafeguardChange[];
}

/** The prefix of the entries about a system key. Manifests have their own section, so that a pipeline cannot push out a freeze. */
export function ruleLogSection(key: string): string {
  return `${ruleLogPrefix}${schemaPrefixOf(key) === null ? 'operators' : 'manifests'}/`;
}

/** A section is sorted by time. Two nodes that have handled attempts of the same write store the same key. */
export function ruleLogKey(key: string, version: string): string {
  return `${ruleLogSection(key)}${version}-${hashText(key).toString(16)}`;
}

/** This key holds the key of the newest entry that its section has dropped. It sorts after the entries. */
export function ruleLogMarkerKey(section: string): string {
  return `${section}trimmed`;
}

export function isRuleLogMarker(key: string): boolean {
  return key.endsWith('/trimmed');
}

/** The time of the change that the entry with this key describes. */
export function ruleLogTime(key: string): number {
  return timeOfVersion(key.slice(key.lastIndexOf('/') + 1));
}

export function encodeRuleLogEntry({ author, region, changes }: RuleLogEntry): Uint8Array {
  return utf8Encode(JSON.stringify({ author, region, changes }));
}

/** Returns null if the value is no entry. It leaves out the changes that this release cannot read. */
export function decodeRuleLogEntry(value: Uint8Array): RuleLogEntry | null {
  const { author, region, changes } = objectIn(value);
  if ((author !== null && typeof author !== 'string') || typeof region !== 'string' || !Array.isArray(changes))
    return null;
  const readable = changes.flatMap((change: Partial<Record<keyof SafeguardChange, unknown>> | null) => {
    const [before, after] = [safeguardOf(change?.before), safeguardOf(change?.after)];
    return before === undefined || after === undefined || (before ?? after) === null ? [] : { before, after };
  });
  return { author, region, changes: readable };
}

/** Returns undefined for anything but a safeguard or null. */
function safeguardOf(value: unknown): Safeguard | null | undefined {
  if (value === null) return null;
  const fields: Readonly<Record<string, unknown>> = { ...(value as object) };
  const { kind, name, prefix, digest } = fields;
  if (kind !== 'schema') {
    // A caller may see none of a rule's patterns, which a stored rule cannot lack.
    const isRule = isTextList(fields.keys) && storedRuleProblem({ ...(value as ChangeRule), keys: ['**'] }) === null;
    return isRule ? changeRuleOf(value as ChangeRule) : undefined;
  }
  if (typeof name !== 'string' || !hasSchemaFields(fields) || (digest !== null && typeof digest !== 'number'))
    return undefined;
  const { keys, format, secret } = fields;
  return { kind, name, ...(typeof prefix === 'string' && { prefix }), keys, format, secret, digest };
}
