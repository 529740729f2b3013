import { equalBytes, utf8Decode } from '@skerry/base';
import type { Difference } from '@skerry/client';
import { structuredPatch } from 'diff';
import {
  describeEncrypted,
  encryptedLines,
  hasPlaintext,
  type EncryptedChange,
  type ValueChange,
} from '../output/encrypted-values.ts';
import { visible } from '../output/format.ts';
import { differenceJson } from './difference-json.ts';

/** The time of a diff grows with the square of the changed lines. Beyond this, all old and all new lines are shown. */
const editsMax = 2_000;

export interface Labels {
  readonly from: string;
  readonly to: string;
}

interface PatchOptions {
  readonly isSecret?: boolean;
  /** By default, the key's name decides whether it is encrypted. */
  readonly encrypted?: EncryptedChange | null;
}

const signs = { note: '', added: '+', removed: '-' } as const;

/** A unified diff of one key, with control characters escaped. The change of an encrypted file is described instead. */
export function patchOf(
  { key, from, to, purged, otherType, fromExpiresAtMs, toExpiresAtMs }: Difference<Uint8Array>,
  labels: Labels,
  { isSecret = false, encrypted = describeEncrypted({ key, from, to }) }: PatchOptions = {},
): string {
  const head = [
    `--- ${key} (${labels.from}${purged === true ? ', purged' : note(from, fromExpiresAtMs)})`,
    `+++ ${key} (${labels.to}${otherType === true ? ', not a register' : note(to, toExpiresAtMs)})`,
  ];
  const description = encrypted && encryptedLines(encrypted).map(({ kind, text }) => signs[kind] + text);
  const body = description ?? (isSecret ? ['Secret values differ; use --show-secrets to see them'] : hunksOf(from, to));
  const isDeadlineOnly = fromExpiresAtMs !== toExpiresAtMs && from !== null && to !== null && equalBytes(from, to);
  // A byte-order mark would be an invisible difference.
  const lines = [...head, ...(isDeadlineOnly ? ['Only the deadline differs'] : body)].map((line) =>
    line.replaceAll('\uFEFF', '\\ufeff'),
  );
  return lines.map((line) => `${line.split('\t').map(visible).join('\t')}\n`).join('');
}

function note(value: Uint8Array | null, expiresAtMs: number | undefined): string {
  if (value === null) return ', absent';
  return expiresAtMs === undefined ? '' : `, expires ${new Date(expiresAtMs).toISOString()}`;
}

function hunksOf(from: Uint8Array | null, to: Uint8Array | null): string[] {
  const [before, after] = [from, to].map((value) => (value === null ? '' : utf8Decode(value)));
  if (typeof before !== 'string' || typeof after !== 'string')
    return [`Binary values differ: ${from?.length ?? 0} bytes, then ${to?.length ?? 0} bytes`];
  // Most values lack a final newline, so that is worth a remark only where it changes.
  const isNewlineChanged = from !== null && to !== null && before.endsWith('\n') !== after.endsWith('\n');
  const [left = '', right = ''] = [before, after].map((text) =>
    isNewlineChanged || text === '' || text.endsWith('\n') ? text : `${text}\n`,
  );
  const patch =
    editsMin(left, right) > editsMax
      ? undefined
      : structuredPatch('', '', left, right, '', '', { context: 3, maxEditLength: editsMax });
  if (patch === undefined) return [...marked('-', before), ...marked('+', after)];
  return patch.hunks.flatMap(({ oldStart, oldLines, newStart, newLines, lines }) =>
    lines.length <= 2 && oldLines <= 1 && newLines <= 1
      ? lines
      : [`@@ -${oldLines === 0 ? 0 : oldStart},${oldLines} +${newLines === 0 ? 0 : newStart},${newLines} @@`, ...lines],
  );
}

/** A lower bound on the edits, in linear time: the lines that one text has more often than the other. */
function editsMin(left: string, right: string): number {
  const surplus = new Map<string, number>();
  for (const [text, step] of [
    [left, 1],
    [right, -1],
  ] as const)
    for (const line of text.match(/[^\n]+\n?|\n/g) ?? []) surplus.set(line, (surplus.get(line) ?? 0) + step);
  return [...surplus.values()].reduce((sum, count) => sum + Math.abs(count), 0);
}

function marked(sign: string, text: string): string[] {
  return text === ''
    ? []
    : text
        .replace(/\n$/, '')
        .split('\n')
        .map((line) => sign + line);
}

/** The fields of a change in a plan or a rollout. They never include a value that should have been encrypted, and is not. */
export function reviewJson(change: ValueChange, encrypted: EncryptedChange | null, isHidden: boolean): object {
  const hasValues = !isHidden && (encrypted === null || !hasPlaintext(encrypted));
  return { ...(encrypted && { encrypted }), ...(hasValues && differenceJson({ ...change, version: null })) };
}
