import type { Action, Attribution, Plan, PlanEntry } from '@skerry/delivery';
import { differenceJson, patchOf } from '../history/patch.ts';
import { visible } from '../output.ts';

export interface OutputOptions {
  readonly showSecrets?: boolean;
}

/** The markup of an output format. All text from files, keys and the history passes through `quote` or `block`. */
interface Markup {
  readonly heading: (text: string) => string;
  readonly quote: (text: string) => string;
  /** Takes complete lines whose control characters are escaped. */
  readonly block: (lines: string, language: string) => string;
  readonly paragraph: (text: string) => string;
}

const plain: Markup = {
  heading: (text) => `${text}\n`,
  quote: visible,
  block: (lines) => lines,
  paragraph: (text) => `${text}\n`,
};

const markdown: Markup = {
  heading: (text) => `#### ${text}\n\n`,
  quote: (text) => {
    const ticks = ticksAround(text, 1);
    const padding = /^[` ]|[` ]$/.test(text) ? ' ' : '';
    return ticks + padding + visible(text) + padding + ticks;
  },
  block: (lines, language) => {
    const fence = ticksAround(lines, 3);
    return `${fence}${language}\n${lines}${fence}\n`;
  },
  paragraph: (text) => `${text}\n\n`,
};

/** A run of backticks that is longer than any in the text, so that the text cannot end it. */
function ticksAround(text: string, lengthMin: number): string {
  return '`'.repeat((text.match(/`+/g) ?? []).reduce((length, run) => Math.max(length, run.length + 1), lengthMin));
}

export function planText(plan: Plan, format: string, options: OutputOptions): string {
  const markup = format === 'markdown' ? markdown : plain;
  const sections = plan.entries.map((entry) => entryText(entry, markup, options));
  if (plan.problems.length > 0) {
    const lines = plan.problems.map(({ message }) => `${visible(message)}\n`).join('');
    sections.push(markup.heading('invalid files') + markup.block(lines, 'text'));
  }
  const last = plan.record === null ? '' : markup.paragraph(`Last applied ${attributionText(plan.record, markup)}`);
  return [...sections, last + markup.paragraph(`Plan for ${markup.quote(plan.prefix)}: ${summaryText(plan)}`)].join(
    '\n',
  );
}

function entryText(entry: PlanEntry, markup: Markup, { showSecrets }: OutputOptions): string {
  const { key, action, stored, file, secret } = entry;
  const heading = markup.heading(`${action} ${markup.quote(key)}`);
  if (action === 'orphan')
    return heading + markup.paragraph('The file is gone or excluded. --prune deletes the key if the file is gone.');
  const head = heading + (action === 'drift' ? markup.paragraph(driftText(entry, markup)) : '');
  if (secret && showSecrets !== true)
    return head + markup.paragraph('The values are hidden. Use --show-secrets to print them.');
  const from = stored?.value === null ? 'stored as another type' : 'stored';
  const difference = { key, from: stored?.value ?? null, to: file, version: null };
  return head + markup.block(patchOf(difference, { from, to: 'file' }), 'diff');
}

function driftText({ stored, changedBy }: PlanEntry, markup: Markup): string {
  if (stored?.value === null) return 'The key holds another type than a register.';
  const verb = stored === null ? 'Deleted' : 'Written';
  return changedBy === null
    ? `${verb} outside of apply. The history does not have this change.`
    : `${verb} outside of apply ${attributionText(changedBy, markup)}`;
}

function attributionText({ author, message, timeMs }: Attribution, { quote }: Markup): string {
  const by = author === null ? '' : `by ${quote(author)} `;
  return `${by}at ${new Date(timeMs).toISOString()}${message === null || message === '' ? '' : `: ${quote(message)}`}`;
}

function countsOf({ entries, unchanged, unmanaged }: Plan): Record<Action | 'unchanged' | 'unmanaged', number> {
  const counts = { create: 0, update: 0, delete: 0, drift: 0, orphan: 0, unchanged: unchanged.size, unmanaged };
  for (const { action } of entries) counts[action]++;
  return counts;
}

function summaryText(plan: Plan): string {
  const counts = countsOf(plan);
  const parts: readonly (readonly [number, string])[] = [
    [counts.create, 'to create'],
    [counts.update, 'to update'],
    [counts.delete, 'to delete'],
    [counts.drift, 'drifted'],
    [new Set(plan.problems.map(({ key }) => key)).size, 'invalid'],
    [counts.orphan, 'not pruned'],
    [counts.unchanged, 'unchanged'],
    [counts.unmanaged, 'not managed'],
  ];
  const shown = parts.filter(([count]) => count > 0).map(([count, what]) => `${count} ${what}`);
  return (hasChanges(plan) ? shown : ['no changes', ...shown]).join(', ');
}

/** True if there is any change or drift. */
export function hasChanges({ entries }: Plan): boolean {
  return entries.some(({ action }) => action !== 'orphan');
}

export function planJson(plan: Plan, { showSecrets }: OutputOptions): object {
  const { prefix, region, behind, record, problems } = plan;
  const entries = plan.entries.map(({ key, action, stored, file, secret, changedBy }) => ({
    key,
    action,
    secret,
    ...((!secret || showSecrets === true) &&
      differenceJson({ key, from: stored?.value ?? null, to: file, version: null })),
    ...(stored?.value === null && { otherType: true }),
    ...(action === 'drift' && { changedBy: changedBy && attributionJson(changedBy) }),
  }));
  const lastApply = record && attributionJson(record);
  return { prefix, region, ...(behind && { behind }), counts: countsOf(plan), entries, problems, lastApply };
}

function attributionJson({ author, message, timeMs }: Attribution): object {
  return { author, message, time: new Date(timeMs).toISOString() };
}
