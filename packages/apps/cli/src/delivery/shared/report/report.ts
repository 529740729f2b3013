import { countOf, visible } from '../../../shared/output/format.ts';
import { briefMarkdown, withoutLogCommands, type Markup } from './markup.ts';
import { blockPart, fixedPart, type ListOptions, type Part } from './parts.ts';

/** GitHub accepts 65,536 characters. No way of counting them exceeds the UTF-8 bytes, and the rest is for a workflow's own header. */
export const commentBytesMax = 64_500;

/** A piece of a report that a comment shows, shortens, or only names. */
export interface Section {
  /** Names the section if it is left out. It is not marked up. */
  readonly label: string;
  /** The section is about `count` things of this kind, such as 3 of `update`. */
  readonly noun: string;
  readonly count: number;
  /** Called at most once, and only if there is room, because a diff is expensive. */
  readonly parts: () => readonly Part[];
}

/** Sections of one kind, the most important first. */
export interface Chapter {
  readonly sections: readonly Section[];
  /** True if the reader has to decide or repair something. */
  readonly needsDecision: boolean;
}

export interface Report {
  /** It is always shown, so the least sizes of its parts must be a small share of a comment. */
  readonly summary: readonly Part[];
  readonly chapters: readonly Chapter[];
  /** A sentence in Markdown that says how to see the text that a comment leaves out. */
  readonly remedy: string;
}

/** A heading and a code block of items, or nothing if there are none. */
export function listChapter(
  markup: Markup,
  items: readonly string[],
  options: ListOptions & { readonly heading: string; readonly advice?: string; readonly needsDecision?: boolean },
): Chapter {
  const { heading, advice, noun, needsDecision = true } = options;
  const head = markup.heading(heading) + (advice === undefined ? '' : markup.paragraph(advice));
  const parts = (): Part[] => [fixedPart(head), blockPart(markup, items, options)];
  return { needsDecision, sections: items.length === 0 ? [] : [{ label: heading, noun, count: items.length, parts }] };
}

/** The report in a format. Its parts must have the markup of that format. */
export function reportText(report: Report, format: string): string {
  return format === 'markdown' ? commentText(report) : terminalText(report);
}

function sectionsOf({ chapters }: Report, needsDecision: boolean): Section[] {
  return chapters.flatMap((chapter) => (chapter.needsDecision === needsDecision ? chapter.sections : []));
}

/** The whole report. The most important text is last, where it stays on the screen. */
function terminalText(report: Report): string {
  const sections = [...sectionsOf(report, false), ...sectionsOf(report, true)].map(({ parts }) => parts());
  const texts = [...sections, report.summary].map((parts) => parts.map(({ whole }) => whole).join(''));
  return withoutLogCommands(texts.join('\n'));
}

/** Room for the notice that the comment is shortened, and for the least form of the list of omitted sections. */
const noticeBytesMax = 1_500;
/** No section is added once less room is left. It exceeds the least size of a diff's section, and the rest names omitted sections. */
const reserveBytes = 5_000;
/** A chapter that needs a decision gets this many times the room of another one. */
const decisionWeight = 4;

/** At most `commentBytesMax` bytes of Markdown, with the most important text first. */
function commentText(report: Report): string {
  const { heading, paragraph } = briefMarkdown;
  const bytesMax = commentBytesMax - noticeBytesMax;
  const chosen = chooseSections(report.chapters, bytesMax - bytesMinOf(report.summary));
  const sections = [...sectionsOf(report, true), ...sectionsOf(report, false)];
  const omitted = sections.filter((section) => !chosen.has(section));
  const labels = omitted.map(({ label }) => visible(label));
  const list = [
    fixedPart(`\n${heading('left out')}`),
    blockPart(briefMarkdown, labels, { noun: 'name', bytesMin: 500 }),
  ];
  const body = [...sections.flatMap((section) => chosen.get(section) ?? []), ...(omitted.length === 0 ? [] : list)];

  const parts = [...report.summary, ...body];
  const texts = shareRoom(parts, bytesMax);
  const join = (some: readonly Part[]): string => some.map((part) => texts.get(part)).join('');
  const isWhole = omitted.length === 0 && parts.every((part) => texts.get(part) === part.whole);
  const notice = isWhole ? '' : paragraph(`**Shortened to fit a comment.** ${omittedText(omitted)}${report.remedy}`);
  return join(report.summary) + notice + join(body);
}

function bytesMinOf(parts: readonly Part[]): number {
  return parts.reduce((sum, { bytesMin }) => sum + bytesMin, 0);
}

/** Takes sections while their least forms fit. The chapter that has had the least room is next, so that none crowds out another. */
function chooseSections(chapters: readonly Chapter[], bytesMax: number): Map<Section, readonly Part[]> {
  const chosen = new Map<Section, readonly Part[]>();
  const queues = chapters.map((chapter) => ({ ...chapter, next: 0, used: 0 }));
  for (let room = bytesMax; room >= reserveBytes;) {
    const [queue] = queues.filter(({ sections, next }) => next < sections.length).toSorted((a, b) => a.used - b.used);
    const section = queue?.sections[queue.next++];
    if (queue === undefined || section === undefined) break;
    const parts = [fixedPart('\n'), ...section.parts()];
    const bytes = bytesMinOf(parts);
    if (bytes > room) continue;
    chosen.set(section, parts);
    room -= bytes;
    queue.used += queue.needsDecision ? bytes / decisionWeight : bytes;
  }
  return chosen;
}

/** Gives each part its least size and an equal share of the rest. The smallest choose first, and leave their surplus to the others. */
function shareRoom(parts: readonly Part[], bytesMax: number): Map<Part, string> {
  const needs = parts.map((part) => ({ part, need: Buffer.byteLength(part.whole) - part.bytesMin }));
  const texts = new Map<Part, string>();
  let spare = Math.max(0, bytesMax - bytesMinOf(parts));
  for (const [at, { part }] of needs.toSorted((a, b) => a.need - b.need).entries()) {
    const text = part.within(part.bytesMin + Math.floor(spare / (parts.length - at)));
    spare -= Buffer.byteLength(text) - part.bytesMin;
    texts.set(part, text);
  }
  return texts;
}

function omittedText(omitted: readonly Section[]): string {
  const counts = new Map<string, number>();
  for (const { noun, count } of omitted) counts.set(noun, (counts.get(noun) ?? 0) + count);
  const texts = [...counts].map(([noun, count]) => countOf(count, noun));
  return texts.length === 0 ? '' : `Left out, and listed at the end: ${texts.join(', ')}. `;
}

/** Groups items by a key, in the order of their first appearance. */
export function groupsOf<Item>(items: readonly Item[], keyOf: (item: Item) => string): (readonly [Item, ...Item[]])[] {
  const groups = new Map<string, [Item, ...Item[]]>();
  for (const item of items) {
    const key = keyOf(item);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [item]);
    else group.push(item);
  }
  return [...groups.values()];
}
