import type { TargetPlan } from '@skerry/delivery';
import type { PrefixSchema } from '@skerry/delivery-records';
import { diffPart, digestOf, originParts, type Origin } from '../../plan/plan-chapters.ts';
import { patchOf } from '../../../../shared/history/patch.ts';
import { countOf } from '../../../../shared/output/format.ts';
import type { Markup } from '../../report/markup.ts';
import { fixedPart, type Part } from '../../report/parts.ts';
import { groupsOf, type Chapter, type Section } from '../../report/report.ts';

/** The change of the schema that a target has for one pattern. */
export interface PatternChange extends Origin {
  readonly pattern: string;
  readonly action: 'create' | 'update' | 'delete';
  readonly from: PrefixSchema | null;
  readonly to: PrefixSchema | null;
}

export function schemaChangesOf({ target, plan: { prefix, schemas } }: TargetPlan): PatternChange[] {
  if (schemas === undefined) return [];
  const [stored, wanted, files] = [byPattern(schemas.stored), byPattern(schemas.wanted), byPattern(target.schemas)];
  return [...new Set([...stored.keys(), ...wanted.keys()])].toSorted().flatMap((pattern): PatternChange[] => {
    const [from, to] = [stored.get(pattern) ?? null, wanted.get(pattern) ?? null];
    if (from?.schema === to?.schema && from?.format === to?.format && from?.secret === to?.secret) return [];
    const action = from === null ? 'create' : to === null ? 'delete' : 'update';
    return [{ prefix, pattern, action, from, to, source: files.get(pattern)?.file ?? undefined }];
  });
}

function byPattern<Schema extends PrefixSchema>(schemas: readonly Schema[]): Map<string, Schema> {
  return new Map(schemas.map((schema) => [schema.pattern, schema]));
}

export function schemaChapter(targets: readonly TargetPlan[], markup: Markup): Chapter {
  const groups = groupsOf(targets.flatMap(schemaChangesOf), ({ pattern, from, to }) =>
    JSON.stringify([pattern, ...[from, to].map((side) => side && [side.format, side.secret, digestOf(side.schema)])]),
  );
  const sections = groups.toSorted((a, b) => b.length - a.length).map((group) => schemaSection(group, markup));
  return { needsDecision: false, sections };
}

function schemaSection(group: readonly [PatternChange, ...PatternChange[]], markup: Markup): Section {
  const [{ prefix, pattern, action, from, to }] = group;
  const [name, scope] = group.length > 1 ? [pattern, ` in ${countOf(group.length, 'target')}`] : [prefix + pattern, ''];
  const parts = (): Part[] => {
    const [before, after] = [from?.schema ?? null, to?.schema ?? null];
    const difference = { key: name, from: bytesOf(before), to: bytesOf(after), version: null };
    return [
      fixedPart(markup.heading(`${action} schema ${markup.quote(name)}${scope}`)),
      ...originParts(markup, group),
      fixedPart(settingsSentences(group[0], markup).map(markup.paragraph).join('')),
      ...(before === after
        ? []
        : [diffPart(markup, patchOf(difference, { from: 'stored', to: 'file' }, { encrypted: null }))]),
    ];
  };
  return { label: `${action} schema ${name}${scope}`, noun: 'schema change', count: group.length, parts };
}

function bytesOf(text: string | null): Uint8Array | null {
  return text === null ? null : Buffer.from(text);
}

/** The changes that the diff of the schema's text does not show. */
function settingsSentences({ from, to }: PatternChange, { quote }: Markup): string[] {
  const sentences: string[] = [];
  if (to?.secret === true && from?.secret !== true) sentences.push('It marks the values as secret.');
  if (from?.secret === true && to?.secret !== true) sentences.push('It no longer marks the values as secret.');
  if (to === null) return sentences;
  if (to.format !== (from?.format ?? null))
    sentences.push(to.format === null ? 'The extension determines the format.' : `The format is ${quote(to.format)}.`);
  if (to.schema === null && from?.schema !== null) sentences.push('It checks only the syntax.');
  return sentences;
}
