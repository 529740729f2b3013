import { structuredPatch } from 'diff';
import { commonLength, excerptOf } from './text.ts';
import { contentOf } from './value.ts';

export interface DiffLine {
  /** A `note` is not part of either value. */
  readonly kind: 'same' | 'removed' | 'added' | 'note';
  readonly text: string;
}

/**
 * The time to compute a diff is quadratic in the changed lines. Above this many edits, the page shows all old and all
 * new lines instead.
 */
const editsMax = 1_000;
const linesMax = 400;
const lineLengthMax = 2_000;
const kinds: Readonly<Record<string, DiffLine['kind']>> = { ' ': 'same', '-': 'removed', '+': 'added' };

/**
 * Returns the changed lines with their context. A null value means that the key does not exist. JSON is indented before
 * it is compared.
 */
export function diffOf(
  from: Uint8Array | null,
  to: Uint8Array | null,
  { isInHistory = true }: { readonly isInHistory?: boolean } = {},
): DiffLine[] {
  const [before, after] = [from && contentOf(from), to && contentOf(to)];
  if (before?.kind === 'binary' || after?.kind === 'binary')
    return [{ kind: 'note', text: `Binary data: ${from?.length ?? 0} bytes before, ${to?.length ?? 0} bytes after` }];
  // If only the formatting has changed, indenting would hide that.
  const isJson = before?.kind === 'json' && after?.kind === 'json' && before.pretty !== after.pretty;
  const lines = isJson ? compare(before.pretty, after.pretty) : compare(before?.text ?? null, after?.text ?? null);
  if (lines.length === 0) return [{ kind: 'note', text: 'The value is unchanged' }];
  const shown = lines.slice(0, linesMax).map((line, _, all) => shorten(line, all));
  if (lines.length <= linesMax) return shown;
  const advice = isInHistory ? '. To see all, run: skerry kv diff' : ' are not shown';
  return [...shown, { kind: 'note', text: `${lines.length - linesMax} more lines${advice}` }];
}

/** A long line is cut where it differs from the most similar line of the other value. */
function shorten({ kind, text }: DiffLine, all: readonly DiffLine[]): DiffLine {
  if (text.length < lineLengthMax) return { kind, text };
  const otherKind = kind === 'removed' ? 'added' : kind === 'added' ? 'removed' : null;
  const [closest] = all
    .filter((line) => line.kind === otherKind)
    .map((line) => ({ ...line, common: commonLength(text, line.text) }))
    .toSorted((a, b) => b.common - a.common);
  return { kind, text: excerptOf(text, closest?.text ?? '', lineLengthMax) };
}

function compare(before: string | null, after: string | null): DiffLine[] {
  // With a newline appended to both, a value's own final newline shows as an empty line.
  const [left = '', right = ''] = [before, after].map((text) => (text === null ? '' : `${text}\n`));
  const patch = structuredPatch('', '', left, right, '', '', { context: 3, maxEditLength: editsMax });
  if (patch === undefined) return [...allLines('removed', before), ...allLines('added', after)];
  return patch.hunks.flatMap(({ lines, newStart }) => [
    ...(newStart > 1 ? [{ kind: 'note' as const, text: `Line ${newStart}` }] : []),
    ...lines.map((line) => ({ kind: kinds[line.charAt(0)] ?? 'note', text: line.slice(1) })),
  ]);
}

function allLines(kind: DiffLine['kind'], text: string | null): DiffLine[] {
  return text === null ? [] : text.split('\n').map((line) => ({ kind, text: line }));
}
