import { markEncrypted, planWarnings, type Attribution, type Plan, type PlanEntry } from '@skerry/delivery';
import { reviewJson } from '../../../shared/history/patch.ts';
import { visible } from '../../../shared/output/format.ts';
import { briefMarkdown, markdown, plain, type Markup } from '../report/markup.ts';
import { fixedPart } from '../report/parts.ts';
import { commentBytesMax, reportText } from '../report/report.ts';
import { keyChapters, problemChapter, warningChapter } from './plan-chapters.ts';
import { ruleAdvice, ruleChapter, ruleLines, rulesJson } from './plan-rules.ts';
import {
  attentionPhrases,
  attributionText,
  countsOf,
  diffOf,
  driftText,
  encryptedChangeOf,
  hasChanges,
  hiddenText,
  hidesValues,
  isHidden,
  orphanText,
  phrasesOf,
  timeOf,
  type OutputOptions,
} from './plan-wording.ts';

export { hasChanges, type OutputOptions };

/** The plan of one prefix. In Markdown, it is shortened if it does not fit a comment. */
export function planText(planned: Plan, format: string, options: OutputOptions): string {
  const plan = markEncrypted(planned);
  if (format !== 'markdown') return [...sectionTexts(plan, plain, options)].join('\n');
  const texts: string[] = [];
  let bytes = 0;
  for (const text of sectionTexts(plan, markdown, options)) {
    bytes += Buffer.byteLength(text);
    if (bytes + texts.length > commentBytesMax) return shortenedText(plan, options);
    texts.push(text);
  }
  return texts.join('\n');
}

function* sectionTexts(plan: Plan, markup: Markup, options: OutputOptions): Generator<string> {
  for (const entry of plan.entries) yield entryText(entry, markup, options);
  if (plan.rules !== undefined)
    yield (
      markup.heading('rules') +
      markup.paragraph(ruleAdvice([plan], markup)) +
      markup.block(`${ruleLines([plan]).join('\n')}\n`, 'text')
    );
  const warnings = planWarnings(plan, { showSecrets: options.showSecrets });
  if (warnings.length > 0)
    yield (
      markup.heading('warnings') + markup.block(warnings.map((warning) => `${visible(warning)}\n`).join(''), 'text')
    );
  if (plan.problems.length > 0) {
    const lines = plan.problems.map(({ message }) => `${visible(message)}\n`).join('');
    yield markup.heading('invalid files') + markup.block(lines, 'text');
  }
  yield lastApplyText(plan, markup) + summaryText(plan, markup);
}

function shortenedText(plan: Plan, options: OutputOptions): string {
  const markup = briefMarkdown;
  const { drift, deletes, writes, orphans } = keyChapters([{ plan }], { ...options, markup });
  const report = {
    summary: [fixedPart(summaryText(plan, markup) + lastApplyText(plan, markup))],
    chapters: [
      problemChapter([plan], markup),
      warningChapter(planWarnings(plan, { showSecrets: options.showSecrets }).map(visible), markup),
      ruleChapter([plan], markup),
      drift,
      deletes,
      writes,
      orphans,
    ],
    remedy: 'Run `skerry plan` without `-o markdown` to see everything.',
  };
  return reportText(report, 'markdown');
}

function entryText(entry: PlanEntry, markup: Markup, options: OutputOptions): string {
  const { key, action } = entry;
  const heading = markup.heading(`${action} ${markup.quote(key)}`);
  if (action === 'orphan') return heading + markup.paragraph(orphanText);
  const head = heading + (action === 'drift' ? markup.paragraph(driftText(entry, markup)) : '');
  return head + (isHidden(entry, options) ? markup.paragraph(hiddenText(entry)) : markup.block(diffOf(entry), 'diff'));
}

function lastApplyText({ record }: Plan, markup: Markup): string {
  return record === null ? '' : markup.paragraph(`Last applied ${attributionText(record, markup)}`);
}

function summaryText(plan: Plan, markup: Markup): string {
  const phrases = [
    ...(hasChanges(plan) ? [] : ['no changes']),
    ...attentionPhrases([plan]),
    ...phrasesOf({ unchanged: plan.unchanged.size, 'not managed': plan.unmanaged }),
  ];
  return markup.paragraph(`Plan for ${markup.quote(plan.prefix)}: ${phrases.join(', ')}`);
}

export function planJson(planned: Plan, options: OutputOptions): object {
  const plan = markEncrypted(planned);
  const warnings = planWarnings(plan, { showSecrets: options.showSecrets });
  return { ...markedPlanJson(plan, options), ...(warnings.length > 0 && { warnings }) };
}

/** A plan that has passed through `markEncrypted`, without its warnings. `fieldsOf` returns further fields of an entry. */
export function markedPlanJson(plan: Plan, options: OutputOptions, fieldsOf?: (entry: PlanEntry) => object): object {
  const { prefix, region, behind, record, problems } = plan;
  const entries = plan.entries.map((entry) => ({ ...entryJson(entry, options), ...fieldsOf?.(entry) }));
  const lastApply = record && attributionJson(record);
  return {
    prefix,
    region,
    ...(behind && { behind }),
    counts: countsOf([plan]),
    entries,
    problems,
    ...rulesJson(plan),
    lastApply,
  };
}

function entryJson(entry: PlanEntry, options: OutputOptions): object {
  const { key, action, stored, file, secret, changedBy } = entry;
  const values = { key, from: stored?.value ?? null, to: file };
  return {
    key,
    action,
    secret,
    ...(entry.generated && { generated: true }),
    ...(entry.hasPrivateKey && { hasPrivateKey: true }),
    ...reviewJson(values, encryptedChangeOf(entry), hidesValues(entry, options)),
    ...(stored?.value === null && { otherType: true }),
    ...(stored?.expiresAtMs !== undefined && { expiresAtMs: stored.expiresAtMs }),
    ...(entry.expired && { expired: true }),
    ...(action === 'drift' && { changedBy: changedBy && attributionJson(changedBy) }),
  };
}

function attributionJson({ author, message, timeMs }: Attribution): object {
  return { author, message, time: timeOf(timeMs) };
}
