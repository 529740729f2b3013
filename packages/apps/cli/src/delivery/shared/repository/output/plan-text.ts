import {
  findProtection,
  modificationText,
  stagesOf,
  stageText,
  type Commit,
  type Decisions,
  type RepositoryApplyOptions,
  type RepositoryPlan,
  type TargetCheck,
  type TargetPlan,
} from '@skerry/delivery';
import { keyChapters, problemChapter, sharedMessages, warningChapter } from '../../plan/plan-chapters.ts';
import { ruleChapter } from '../../plan/plan-rules.ts';
import {
  attentionPhrases,
  countsOf,
  hasChanges,
  invalidCount,
  phrasesOf,
  type OutputOptions,
} from '../../plan/plan-wording.ts';
import { countOf, visible } from '../../../../shared/output/format.ts';
import { briefMarkdown, markupOf, type Markup } from '../../report/markup.ts';
import { blockPart, boundedPart, fixedPart, tablePart, type Part } from '../../report/parts.ts';
import { listChapter, reportText, type Chapter } from '../../report/report.ts';
import { shellWord } from '../../rollout/outcome-text.ts';
import { schemaChangesOf, schemaChapter } from './schema-changes.ts';
import { isChanged, printableTargets } from './targets.ts';

type RunDecisions = Pick<RepositoryApplyOptions, 'drift' | 'bypass' | 'noStages'>;

const remedy = 'Run `skerry plan` without `-o markdown` to see everything, or select targets with `--only PATTERN`.';

/** Lists the targets that need attention, and a summary. In Markdown, the text fits a pull request comment. */
export function repositoryPlanText(
  planned: RepositoryPlan,
  format: string,
  options: OutputOptions & RunDecisions,
): string {
  const markup = markupOf(format);
  const plan = { ...planned, targets: printableTargets(planned.targets, options) };
  const plans = plan.targets.map((each) => ({ plan: each.plan, sources: each.target.sources }));
  const { drift, deletes, writes, orphans } = keyChapters(plans, { showSecrets: options.showSecrets, markup });
  const checks = plans.map((each) => ({ ...each.plan, sources: each.sources }));
  const chapters = [
    problemChapter(checks, markup),
    warningChapter([...plan.warnings.map(visible), ...sharedWarnings(plan.targets)], markup),
    ruleChapter(checks, markup),
    drift,
    deletes,
    unknownChapter(plan, markup),
    abandonedChapter(plan, markup),
    schemaChapter(plan.targets, markup),
    writes,
    orphans,
  ];
  const [totals, table] = [
    fixedPart(totalsText(plan, markup, options.drift)),
    targetTable(plan.targets, markup, options),
  ];
  const summary = format === 'markdown' ? [totals, ...table] : [...table, ...table.map(() => fixedPart('\n')), totals];
  return reportText({ summary, chapters, remedy }, format);
}

function sharedWarnings(targets: readonly Pick<TargetCheck, 'target' | 'warnings'>[]): string[] {
  const ofTargets = targets.flatMap(({ target: { prefix }, warnings: own = [] }) =>
    own.map((warning) => ({ prefix, message: `${prefix}: ${warning}`, source: undefined })),
  );
  return sharedMessages(ofTargets);
}

function unknownChapter({ targets }: RepositoryPlan, markup: Markup): Chapter {
  const keys = targets.flatMap(({ unknownKeys }) => unknownKeys.map(visible));
  const advice = `These keys have no file, and apply leaves them. Add a file, delete the key, or match it with ${markup.quote('unmanaged')} in the manifest.`;
  return listChapter(markup, keys, { heading: 'unknown keys', advice, noun: 'key', bytesMin: 3_000 });
}

function abandonedChapter({ abandoned, abandonedUnderRules = [] }: RepositoryPlan, markup: Markup): Chapter {
  const commands = abandoned.map(
    (prefix) =>
      `skerry apply --remove ${shellWord(prefix)}${abandonedUnderRules.includes(prefix) ? ' --bypass REASON' : ''}`,
  );
  const advice = 'These prefixes were applied, but have no directory. To delete their recorded keys and schemas, run:';
  return listChapter(markup, commands, { heading: 'abandoned prefixes', advice, noun: 'command', bytesMin: 2_000 });
}

function totalsText(
  { targets, commit, checkout, abandoned, warnings }: RepositoryPlan,
  markup: Markup,
  drift: Decisions['drift'],
): string {
  const changed = targets.filter(isChanged).length;
  const counts = countsOf(targets.map(({ plan }) => plan));
  const phrases = [
    ...(changed === 0 ? ['no changes'] : []),
    ...findingPhrases(targets, warnings.length),
    ...phrasesOf({ [`abandoned ${abandoned.length === 1 ? 'prefix' : 'prefixes'}`]: abandoned.length }),
    ...phrasesOf({ unchanged: counts.unchanged }),
  ];
  const scope = `${countOf(targets.length, 'target')}${changed === 0 ? '' : ` (${changed} with changes)`}`;
  const sentences = [`Plan for ${scope}: ${phrases.join(', ')}`];
  if (commit !== null) sentences.push(commitText(commit, modificationText(checkout), markup));
  if (targets.some(({ plan }) => plan.problems.length > 0))
    sentences.push('Apply writes nothing while a file is invalid.');
  if (counts.drift > 0)
    sentences.push(
      drift === undefined
        ? `Apply skips a target with drift, unless you pass ${markup.quote('--drift keep')} or ${markup.quote('--drift overwrite')}.`
        : `Apply ${drift}s the drifted keys.`,
    );
  return sentences.map(markup.paragraph).join('');
}

function commitText({ hash, subject, modified }: Commit, modification: string, { quote }: Markup): string {
  return `Commit ${quote(hash.slice(0, 7))}${modified ? `, ${modification}` : ''}: ${quote(subject)}`;
}

/** Returns a phrase with a count for each kind of finding in the targets, such as `2 warnings`. */
function findingPhrases(targets: readonly TargetPlan[], otherWarnings = 0): string[] {
  const counts = {
    'schema change': sumOf(targets, (each) => (each.plan.schemas ? Math.max(1, schemaChangesOf(each).length) : 0)),
    'unknown key': sumOf(targets, ({ unknownKeys }) => unknownKeys.length),
    warning: otherWarnings + sumOf(targets, ({ warnings }) => warnings.length),
  };
  return [
    ...attentionPhrases(targets.map(({ plan }) => plan)),
    ...Object.entries(counts).flatMap(([noun, count]) => (count === 0 ? [] : [countOf(count, noun)])),
  ];
}

function sumOf<Item>(items: readonly Item[], countIn: (item: Item) => number): number {
  return items.reduce((sum, item) => sum + countIn(item), 0);
}

/** The targets that need a decision are first, so that a shortened table keeps them. */
function targetTable(targets: readonly TargetPlan[], markup: Markup, decisions: RunDecisions): Part[] {
  const rows = targets
    .map((each) => ({ each, urgency: urgencyOf(each), findings: findingPhrases([each]) }))
    .filter(({ findings }) => findings.length > 0)
    .toSorted((a, b) => b.urgency - a.urgency)
    .map(({ each, findings }) => [
      markup.quote(each.target.prefix),
      findings.join(', '),
      rolloutText(each, markup, decisions),
    ]);
  if (rows.length === 0) return [];
  const table = tablePart(markup, [['Target', 'Plan', 'Rollout'], ...rows], { noun: 'target', bytesMin: 8_000 });
  return [boundedPart(table, 20_000)];
}

function urgencyOf({ plan, unknownKeys, warnings }: TargetPlan): number {
  const counts = countsOf([plan]);
  return [unknownKeys.length + warnings.length, counts.delete, counts.drift, plan.problems.length].findLastIndex(
    (count) => count > 0,
  );
}

function rolloutText(each: TargetPlan, { quote }: Markup, decisions: RunDecisions): string {
  const { gate, hold } = each.target.rollout;
  const stages = stagesOf(each.plan, each.target.rollout, decisions);
  const isProtected = findProtection(each.plan, decisions) !== null;
  if (each.skip !== undefined) return 'skipped';
  if (!isChanged(each)) return '-';
  // Schemas do not reach instances, so a change of only schemas is applied without stages.
  if (stages.length === 0 || !hasChanges(each.plan)) return isProtected ? 'needs a bypass' : 'directly';
  return `in stages ${quote(stages.map(stageText).join(', '))}${gate === undefined ? '' : ', with a gate'}${hold === true ? ', then held' : ''}${isProtected ? ' (protected)' : ''}`;
}

/** The result of `plan --offline`. */
export function repositoryCheckText(checks: readonly TargetCheck[], format: string): string {
  const markup = markupOf(format);
  const files = sumOf(checks, ({ target }) => target.sources.size);
  const invalid = sumOf(checks, invalidCount);
  const warnings = sharedWarnings(checks);
  const warned = warnings.length === 0 ? '' : `, ${countOf(warnings.length, 'warning')}`;
  const sentences = [
    `Checked ${countOf(files, 'file')} of ${countOf(checks.length, 'target')} offline: ${invalid === 0 ? 'no problems' : `${invalid} invalid`}${warned}`,
    "Not checked without a cluster: changes, drift, unknown keys, the operators' schemas and access rights.",
  ];
  const found = checks.map(({ target: { prefix, sources }, problems }) => ({ prefix, sources, problems }));
  const report = {
    summary: [fixedPart(sentences.map(markup.paragraph).join(''))],
    chapters: [problemChapter(found, markup), warningChapter(warnings, markup)],
    remedy: 'Run `skerry plan --offline` without `-o markdown` to see everything.',
  };
  return reportText(report, format);
}

/** A pull request comment that says why there is no plan. */
export function refusalMarkdown(message: string, details: readonly string[]): string {
  const lines = [message, ...details].flatMap((text) => text.split(/\r?\n/)).map(visible);
  const summary = [
    fixedPart(briefMarkdown.paragraph('No plan was made:')),
    blockPart(briefMarkdown, lines, { noun: 'line', bytesMin: 1_000 }),
  ];
  return reportText({ summary, chapters: [], remedy: 'Run `skerry plan` to see everything.' }, 'markdown');
}
