import { utf8Decode, utf8Encode } from '@skerry/base';
import type { Page } from '@skerry/client';
import {
  coversSomeUnder,
  decodeRuleLogEntry,
  isRuleLogMarker,
  ruleLogEntriesMax,
  ruleLogPrefix,
  ruleLogTime,
  safeguardText,
  scopeText,
  timeOfVersion,
  weakeningsOf,
  type Safeguard,
  type SafeguardChange,
} from '@skerry/delivery-records';
import { hashOf } from '../record.ts';
import { emptyLine, gapLine, type ChangedRule, type ChangeLine } from './lines.ts';
import type { RolloutEvent } from './rollout-position.ts';
import { timedOut, type Source } from './source.ts';

/* Reads the changes of protections, freezes and schemas. Like the records of rollouts, they have timestamps but no revisions. */

export interface RuleEvent extends RolloutEvent {
  /** Null unless the event was wanted. */
  readonly line: ChangeLine | null;
}

export interface RuleEvents {
  readonly events: readonly RuleEvent[];
  /** The time of the newest record that was read, even if it concerns another prefix, or 0. */
  readonly newestMs: number;
}

/** Returns the changes of the rules that cover a key under the prefix, or did so before. Only wanted events get lines. */
export async function readRuleEvents(
  { db, prefix, call }: Source,
  isWanted: (event: Pick<RolloutEvent, 'id' | 'timeMs'>) => boolean,
): Promise<RuleEvents> {
  const events: RuleEvent[] = [];
  let newestMs = 0;
  for (let after: string | null = ''; after !== null;) {
    const page: Page<Uint8Array> = await db.list(ruleLogPrefix, { ...call, after, as: 'bytes' });
    if (page.timeout) throw timedOut('the changes of rules');
    for (const { key, value, version } of page.entries) {
      newestMs = Math.max(newestMs, timeOfVersion(version));
      if (value === undefined) continue;
      if (isRuleLogMarker(key)) {
        const event = eventOf(utf8Decode(value) ?? '', 'dropped');
        if (isWanted(event)) events.push({ ...event, line: trimmedLine(event.timeMs) });
        continue;
      }
      const entry = decodeRuleLogEntry(value);
      const changes = entry?.changes.filter((one) => [one.before, one.after].some((it) => coversSomeUnder(it, prefix)));
      if (entry === null || changes === undefined || changes.length === 0) continue;
      const event = eventOf(key, 'change');
      const { timeMs } = event;
      const rules = isWanted(event) ? changes.map((change) => changedRule(change, timeMs)) : null;
      const line = rules && { ...emptyLine('write'), timeMs, region: entry.region, author: entry.author, rules };
      events.push({ ...event, line });
    }
    after = page.next;
  }
  return { events, newestMs };
}

function eventOf(key: string, kind: 'change' | 'dropped'): RolloutEvent {
  const timeMs = ruleLogTime(key);
  return { id: hashOf(utf8Encode(`${kind}${key}`)).slice(0, 8), timeMs, orderMs: timeMs };
}

export function changedRule(change: SafeguardChange, timeMs: number): ChangedRule {
  const rule = (change.after ?? change.before) as Safeguard;
  const deleted = change.after === null;
  const text = deleted ? scopeText(rule) : safeguardText(rule);
  return { kind: rule.kind, name: rule.name, deleted, text, weakenings: weakeningsOf(change, timeMs) };
}

function trimmedLine(timeMs: number): ChangeLine {
  const cause = `only the last ${ruleLogEntriesMax} are kept`;
  const detail = `changes of rules until ${new Date(timeMs).toISOString()} may be missing, because ${cause}`;
  return gapLine('history-trimmed', detail, timeMs);
}
