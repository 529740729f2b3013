import { createHash } from 'node:crypto';
import { hasPlaintext, type Action, type Plan, type PlanEntry, type Problem } from '@skerry/delivery';
import { countOf, visible } from '../../../shared/output/format.ts';
import type { Markup } from '../report/markup.ts';
import { blockPart, fixedPart, namesPart, paragraphsPart, type Part } from '../report/parts.ts';
import { groupsOf, listChapter, type Chapter, type Section } from '../report/report.ts';
import {
  diffOf,
  driftText,
  encryptedChangeOf,
  hiddenText,
  isHidden,
  orphanText,
  type OutputOptions,
} from './plan-wording.ts';

/* The chapters about the keys of one or more prefixes. A diff or a problem that several prefixes share appears once. */

/** The file that each path of a prefix came from. */
type Sources = ReadonlyMap<string, string>;

/** The place of a change. */
export interface Origin {
  readonly prefix: string;
  readonly source: string | undefined;
}

interface Change extends Origin {
  readonly path: string;
  readonly entry: PlanEntry;
}

export interface ChapterOptions extends OutputOptions {
  readonly markup: Markup;
}

export function keyChapters(
  plans: readonly { readonly plan: Plan; readonly sources?: Sources }[],
  options: ChapterOptions,
): Record<'drift' | 'deletes' | 'writes' | 'orphans', Chapter> {
  const changes = plans.flatMap(({ plan: { prefix, entries }, sources }) =>
    entries.map((entry): Change => {
      const path = entry.key.slice(prefix.length);
      return { prefix, path, entry, source: sources?.get(path) };
    }),
  );
  const having = (...actions: Action[]): Change[] => changes.filter(({ entry }) => actions.includes(entry.action));
  const sectionsOf = (...actions: Action[]): Section[] =>
    groupsOf(having(...actions), (change) => identityOf(change, options))
      .toSorted((a, b) => b.length - a.length)
      .map((group) => changeSection(group, options));
  const orphans = having('orphan').map(({ entry }) => visible(entry.key));
  const orphanList = { heading: 'not pruned', advice: orphanText, noun: 'key', bytesMin: 1_500, needsDecision: false };
  return {
    drift: { needsDecision: true, sections: sectionsOf('drift') },
    deletes: { needsDecision: true, sections: sectionsOf('delete') },
    writes: { needsDecision: false, sections: sectionsOf('create', 'update') },
    orphans: listChapter(options.markup, orphans, orphanList),
  };
}

/** Hidden values have no part in the identity, so that a group does not reveal whether they are equal. */
function identityOf({ path, entry }: Change, options: OutputOptions): string {
  const { action, stored, file } = entry;
  const encrypted = encryptedChangeOf(entry);
  if (encrypted !== null && hasPlaintext(encrypted)) return JSON.stringify([action, path, encrypted]);
  const values = isHidden(entry, options)
    ? []
    : [stored === null, stored?.expiresAtMs, digestOf(stored?.value ?? null), digestOf(file)];
  return JSON.stringify([action, path, encrypted?.format, entry.generated, values]);
}

export function digestOf(value: Uint8Array | string | null): string | null {
  return value === null ? null : createHash('sha256').update(value).digest('base64');
}

function changeSection(group: readonly [Change, ...Change[]], options: ChapterOptions): Section {
  const { markup } = options;
  const [{ entry, path }] = group;
  const { action } = entry;
  const isShared = group.length > 1;
  const [name, scope] = isShared ? [path, ` in ${countOf(group.length, 'target')}`] : [entry.key, ''];
  const driftOf = (change: Change): string =>
    (isShared ? `In ${markup.quote(change.prefix)}: ` : '') + driftText(change.entry, markup);
  const parts = (): Part[] => [
    fixedPart(markup.heading(`${action} ${markup.quote(name)}${scope}`)),
    ...originParts(markup, group),
    ...(action === 'drift' ? [paragraphsPart(markup, group.map(driftOf), { noun: 'author', bytesMin: 1_000 })] : []),
    isHidden(entry, options)
      ? fixedPart(markup.paragraph(hiddenText(entry)))
      : diffPart(markup, diffOf(isShared ? { ...entry, key: path } : entry)),
  ];
  const noun = action === 'drift' ? 'drifted key' : action;
  return { label: `${action} ${name}${scope}`, noun, count: group.length, parts };
}

/** Names the targets of a shared change, and its source files. */
export function originParts(markup: Markup, origins: readonly Origin[]): Part[] {
  const prefixes = origins.map(({ prefix }) => prefix);
  const sources = [...new Set(origins.flatMap(({ source }) => source ?? []))];
  return [
    ...(prefixes.length > 1 ? [namesPart(markup, 'Targets:', prefixes)] : []),
    ...(sources.length > 0 ? [namesPart(markup, 'From:', sources)] : []),
  ];
}

export function diffPart(markup: Markup, diff: string): Part {
  return blockPart(markup, diff.slice(0, -1).split('\n'), { noun: 'line', bytesMin: 700, language: 'diff' });
}

export function problemChapter(
  checks: readonly { readonly prefix: string; readonly problems: readonly Problem[]; readonly sources?: Sources }[],
  markup: Markup,
): Chapter {
  const found = checks.flatMap(({ prefix, problems, sources }) =>
    problems.map(({ key, message }) => ({ prefix, message, source: sources?.get(key.slice(prefix.length)) })),
  );
  return listChapter(markup, sharedMessages(found), { heading: 'invalid files', noun: 'problem', bytesMin: 8_000 });
}

export function warningChapter(items: readonly string[], markup: Markup): Chapter {
  return listChapter(markup, items, { heading: 'warnings', noun: 'warning', bytesMin: 4_000 });
}

/** One item of a code block for all messages that differ only in their own prefixes. */
export function sharedMessages(messages: readonly (Origin & { readonly message: string })[]): string[] {
  const groups = groupsOf(messages, ({ prefix, message }) => JSON.stringify(message.split(prefix)));
  return groups.map((group) => {
    const sources = [...new Set(group.flatMap(({ source }) => source ?? []))].filter(
      (source) => !group[0].message.startsWith(source),
    );
    const others = [...new Set(group.map(({ prefix }) => prefix))].slice(1);
    const lines = [
      group[0].message,
      ...(sources.length === 0 ? [] : [`  from ${sources.join(', ')}`]),
      ...(others.length === 0 ? [] : [`  also in ${countOf(others.length, 'other target')}: ${others.join(', ')}`]),
    ];
    return lines.map(visible).join('\n');
  });
}
