import type { RolloutOutcome, TargetResult, TargetState } from '@skerry/delivery';
import { phrasesOf } from '../../shared/plan/plan-wording.ts';
import { countOf, visible } from '../../../shared/output/format.ts';
import { markupOf, type Markup } from '../../shared/report/markup.ts';
import { fixedPart, tablePart } from '../../shared/report/parts.ts';
import { groupsOf, listChapter, reportText, type Chapter } from '../../shared/report/report.ts';
import { failureText, outcomeLines, shellWord } from '../../shared/rollout/outcome-text.ts';
import { outcomeOf, stateText, writtenText } from './result-text.ts';

/** The order of the table's rows. The most urgent states come first, so that a truncated table still shows them. */
const states: readonly TargetState[] = ['failed', 'skipped', 'held', 'promoted', 'applied', 'not-started', 'unchanged'];
/** If more targets than this have the same result, they are grouped into rows of this many targets. */
const targetsPerRow = 8;

/** Says what happened to each target, and what to do next. In Markdown, the text fits a pull request comment. */
export function applySummaryText(results: readonly TargetResult[], format: string): string {
  const markup = markupOf(format);
  const listed = states.flatMap((state) => results.filter((result) => result.state === state && state !== 'unchanged'));
  const rows = rowsOf(listed, markup);
  const headings = ['Target', 'Result', 'Details'];
  const table = rows.length === 0 ? [] : [tablePart(markup, [headings, ...rows], { noun: 'row', bytesMin: 30_000 })];
  const totals = fixedPart([totalsText(results), ...adviceSentences(results, markup)].map(markup.paragraph).join(''));
  const report = {
    summary: format === 'markdown' ? [totals, ...table] : [...table, ...table.map(() => fixedPart('\n')), totals],
    chapters: [abortChapter(results, markup), heldChapter(results, markup)],
    remedy: 'The log of the run names each target that started, and `skerry plan` shows the remaining changes.',
  };
  return reportText(report, format);
}

function rowsOf(results: readonly TargetResult[], markup: Markup): string[][] {
  const rows = results.map((result) => ({
    name: markup.quote(result.prefix),
    state: stateText(result),
    details: detailsText(result, markup),
  }));
  return groupsOf(rows, ({ state, details }) => `${state} ${details}`).flatMap((group) => {
    if (group.length <= targetsPerRow) return group.map(({ name, state, details }) => [name, state, details]);
    const [{ state, details }] = group;
    return Array.from({ length: Math.ceil(group.length / targetsPerRow) }, (_, row) => {
      const names = group.slice(row * targetsPerRow, (row + 1) * targetsPerRow).map(({ name }) => name);
      return [countOf(names.length, 'target'), state, `${details}${details === '' ? '' : ': '}${names.join(', ')}`];
    });
  });
}

function detailsText(result: TargetResult, { quote }: Markup): string {
  const outcome = outcomeOf(result);
  const cause = result.message ?? (outcome === null ? result.reason : abortCause(outcome));
  const facts = [writtenText(result), outcome && proofText(outcome), cause === null ? null : quote(cause)];
  return facts.filter((fact) => fact !== null).join('; ');
}

function abortCause({ failure, abort }: RolloutOutcome): string | null {
  return failure === null ? (abort?.reason ?? null) : failureText(failure);
}

function proofText({ state, stage, stages, healthy, untested }: RolloutOutcome): string | null {
  if (state === 'aborted') return stage === null ? 'aborted' : `aborted in stage ${stage} of ${stages.length}`;
  const facts = [
    ...(state === 'undone' ? ['undone'] : []),
    ...(healthy === 0 ? [] : [`${countOf(healthy, 'instance')} ran the change`]),
    ...(untested.length === 0 ? [] : [`${countOf(untested.length, 'key')} untested`]),
  ];
  return facts.length === 0 ? null : facts.join('; ');
}

function totalsText(results: readonly TargetResult[]): string {
  const counts = states.map(
    (state) => [stateText({ state }), results.filter((each) => each.state === state).length] as const,
  );
  const phrases = phrasesOf(Object.fromEntries(counts));
  return `Result for ${countOf(results.length, 'target')}: ${phrases.join(', ') || 'nothing to apply'}`;
}

function adviceSentences(results: readonly TargetResult[], { quote }: Markup): string[] {
  const has = (...some: TargetState[]): boolean => results.some(({ state }) => some.includes(state));
  const again = `${quote('skerry apply')} again to continue.`;
  if (results.some(({ reason }) => reason === 'interrupted')) return [`The run was interrupted. Run ${again}`];
  if (results.some(({ reason }) => reason === 'older-commit'))
    return [`A newer commit has overtaken this run. On that commit, run ${again}`];
  if (has('failed', 'skipped')) return [`Resolve the causes, and run ${again}`];
  if (!has('not-started')) return [];
  return [has('held') ? `Promote the held rollouts, and run ${again}` : `Run ${again}`];
}

/** Says what became of the instances of each aborted rollout. */
function abortChapter(results: readonly TargetResult[], markup: Markup): Chapter {
  const items = results.flatMap(({ prefix, rollout }) =>
    rollout?.state === 'aborted'
      ? [[visible(prefix), ...outcomeLines(rollout).map((line) => `  ${line.trimStart()}`)].join('\n')]
      : [],
  );
  return listChapter(markup, items, { heading: 'aborted rollouts', noun: 'rollout', bytesMin: 8_000 });
}

function heldChapter(results: readonly TargetResult[], markup: Markup): Chapter {
  const commands = results.flatMap(({ prefix, state }) =>
    state === 'held' ? [`skerry rollout promote ${shellWord(prefix)}`] : [],
  );
  const options = { heading: 'held rollouts', advice: 'To finish them, run:', noun: 'command', bytesMin: 4_000 };
  return listChapter(markup, commands, options);
}
