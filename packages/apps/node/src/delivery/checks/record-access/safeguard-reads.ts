import { jsonOrNull, utf8Encode, withoutNested } from '@skerry/base';
import {
  changeRulesPrefix,
  coversSomeUnder,
  decodeRuleLogEntry,
  encodeChangeRule,
  encodeRuleLogEntry,
  isRuleLogMarker,
  operatorSchemasPrefix,
  recordsUnder,
  ruleLogPrefix,
  safeguardLabel,
  safeguardsIn,
  schemaPrefixOf,
  type Safeguard,
  type SafeguardChange,
} from '@skerry/delivery-records';
import type { ConflictEntry } from '@skerry/protocol';
import type { ClientRequest, Narrowed, NodeAnswer } from '@skerry/replica';
import type { Rights } from '../../../callers/rights.ts';

/* How a caller reads the past of protections, freezes and schemas: in the rule log, and in the conflict ledger. */

type Operation = ClientRequest['operation'];

export function listsRuleLog(operation: Operation): boolean {
  return operation.kind === 'list' && operation.prefix === ruleLogPrefix;
}

/** Reduces a safeguard to the patterns that its own listing would show to the caller, which may be none. */
function visiblePart(safeguard: Safeguard, rights: Rights): Safeguard {
  if (safeguard.kind !== 'schema') {
    const visible = (patterns: readonly string[]): readonly string[] =>
      rights.visiblePatterns(patterns, ['read', 'write']);
    return { ...safeguard, keys: visible(safeguard.keys), except: visible(safeguard.except) };
  }
  if (safeguard.prefix === undefined) return { ...safeguard, keys: rights.visiblePatterns(safeguard.keys, ['read']) };
  return rights.may('read', safeguard.prefix) ? safeguard : { ...safeguard, keys: [] };
}

/** Reduces a listing of the rule log to the safeguards that the caller may see. */
export function filterRuleLog(answer: NodeAnswer, rights: Rights): NodeAnswer {
  if (answer.kind !== 'list') return answer;
  const visibleChange = (change: SafeguardChange): SafeguardChange[] => {
    const [before = null, after = null] = [change.before, change.after].map((one) => one && visiblePart(one, rights));
    const isShown = (one: Safeguard | null): boolean => one !== null && one.keys.length > 0;
    // The message of a rule that now covers only other keys is not for this caller.
    const muted = (one: Safeguard | null): Safeguard | null =>
      one === null || isShown(one) || one.kind === 'schema' ? one : { ...one, message: null };
    return isShown(before) || isShown(after) ? [{ before: muted(before), after: muted(after) }] : [];
  };
  const entries = answer.entries.flatMap((stored) => {
    if (isRuleLogMarker(stored.key)) return stored;
    const entry = stored.value && decodeRuleLogEntry(stored.value);
    const changes = entry?.changes.flatMap(visibleChange) ?? [];
    return entry === null || changes.length === 0
      ? []
      : { ...stored, value: encodeRuleLogEntry({ ...entry, changes }) };
  });
  return { ...answer, entries };
}

/**
 * Extends a query of the conflict ledger to the safeguards, unless it names a single key. `readable` are the parts of its prefix that
 * the caller may read. Returns null if the query stays as it is.
 */
export function withSafeguardConflicts(
  request: ClientRequest,
  readable: readonly string[],
  rights: Rights,
): {
  readonly request: ClientRequest;
  readonly responseFilter: (answer: NodeAnswer, rights: Rights) => NodeAnswer;
} | null {
  const { operation } = request;
  if (operation.kind !== 'conflicts' || !/^$|\/$/.test(operation.prefix) || readable.length === 0) return null;
  const records = rights.allowedPrefixes('read', '').map((prefix) => recordsUnder('schema', prefix));
  const within = withoutNested([...readable, changeRulesPrefix, operatorSchemasPrefix, ...records]);
  const extended: typeof operation & Narrowed = { ...operation, prefix: '', ...(within[0] !== '' && { within }) };
  const responseFilter = (answer: NodeAnswer, current: Rights): NodeAnswer => {
    if (answer.kind !== 'conflicts') return answer;
    const entries = answer.entries.flatMap((entry) => {
      if (safeguardLabel(entry.key) !== null) return visibleConflict(entry, operation.prefix, current);
      return current.may('read', entry.key) ? entry : [];
    });
    return { ...answer, entries };
  };
  return { request: { ...request, operation: extended }, responseFilter };
}

/** Returns the conflict if one of its sides covers a key under the prefix, reduced to the patterns that the caller may see. */
function visibleConflict(entry: ConflictEntry, prefix: string, rights: Rights): ConflictEntry[] {
  const { key } = entry;
  let isShown = false;
  const [loser = null, winner = null] = [entry.loser, entry.winner].map((view) => {
    if (view?.type !== 'register') return null;
    const visible = safeguardsIn(key, view.value).map((one) => visiblePart(one, rights));
    isShown ||= visible.some((one) => coversSomeUnder(one, prefix));
    const [first] = visible;
    if (first === undefined || first.keys.length === 0) return { ...view, value: utf8Encode('{}') };
    if (first.kind !== 'schema') return { ...view, value: encodeChangeRule(first) };
    if (schemaPrefixOf(key) !== null) return view;
    return { ...view, value: utf8Encode(JSON.stringify({ ...(jsonOrNull(view.value) as object), keys: first.keys })) };
  });
  return isShown ? [{ ...entry, loser, winner }] : [];
}
