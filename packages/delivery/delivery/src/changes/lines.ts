import type { ConflictReason } from '@skerry/protocol';
import { listText } from '../rollout/records/reasons.ts';

/* The model that `skerry changes` and the console show. Names and messages in it are untrusted text. It never has a value. */

export type ChangeLineKind = 'write' | 'rollout-started' | 'rollout-promoted' | 'rollout-aborted' | 'gap';

/** Says that changes may be missing before the lines that follow. */
export interface ChangeGap {
  /**
   * - `history-off`: the region records no history, so only rollouts are listed.
   * - `history-trimmed`: the history of writes, or that of rules, does not reach back far enough.
   * - `too-many`: only the newest writes were read.
   * - `rollouts-trimmed`: a prefix has had more rollouts than it keeps.
   * - `rollouts-late`: records have appeared with times that the cursor had passed.
   */
  readonly reason: 'history-off' | 'history-trimmed' | 'too-many' | 'rollouts-trimmed' | 'rollouts-late';
  /** The same as a sentence. */
  readonly detail: string;
}

/** A protection, a freeze or a schema that was set or deleted. */
export interface ChangedRule {
  readonly kind: 'protection' | 'global' | 'freeze' | 'schema';
  readonly name: string;
  readonly deleted: boolean;
  /** Says what the rule covers and does. */
  readonly text: string;
  /** A sentence for each way in which the change ended or narrowed the rule. If the change has lost, they describe the winner. */
  readonly weakenings: readonly string[];
}

/**
 * Adjacent writes with the same region, author and message, the start or end of a rollout, or a gap. A change of rules and a write that
 * lost a merge have the kind `write` too, and the fields `rules` and `lost`.
 */
export interface ChangeLine {
  readonly kind: ChangeLineKind;
  /**
   * In milliseconds since the Unix epoch. For writes, it is when the queried region committed the last one. For a gap, it is when
   * the kept changes begin, or null if that is unknown.
   */
  readonly timeMs: number | null;
  /** The region where the change was made, or null if it is unknown. */
  readonly region: string | null;
  /** The name of the access token. */
  readonly author: string | null;
  /** The message, without the part that names a bypass. */
  readonly message: string | null;
  /** The hash of a git commit. A message has only its first digits. */
  readonly commit: string | null;
  /** The reason that was given for bypassing a protection or a freeze. */
  readonly bypass: string | null;
  /** The keys that changed, or that a rollout's candidate changes, in order. The records of 0.5 lack the latter. */
  readonly keys: readonly string[];
  /** The keys among `keys` that were deleted. */
  readonly deleted: readonly string[];
  /** Set if the keys were deleted because they reached their deadlines. */
  readonly expired?: true;
  /** The deadline of each written key that has one, in milliseconds since the Unix epoch. Absent if none has. */
  readonly deadlines?: readonly { readonly key: string; readonly expiresAtMs: number }[];
  /** Set if rules changed instead of keys. */
  readonly rules?: readonly ChangedRule[];
  /** Set if the write was discarded. The line then has the time at which this region recorded that. */
  readonly lost?: {
    /** The record in the conflict ledger. */
    readonly id: string;
    /** The argument for `skerry conflicts explain`. */
    readonly key: string;
    readonly reason: ConflictReason;
    readonly writtenMs: number;
    readonly winnerRegion: string | null;
  };
  readonly rollout: {
    readonly id: string;
    readonly prefix: string;
    /** Why it ended, such as `passed`, `forced`, `operator` or `instance-failed`. It is null for a start. */
    readonly reason: string | null;
    /** The instance whose failure ended it. */
    readonly instance: string | null;
  } | null;
  readonly gap: ChangeGap | null;
}

const rulesShownMax = 10;

/** A line of this kind, whose other fields are empty. */
export function emptyLine(kind: ChangeLineKind): ChangeLine {
  const attribution = { region: null, author: null, message: null, commit: null, bypass: null };
  return { kind, timeMs: null, ...attribution, keys: [], deleted: [], rollout: null, gap: null };
}

export function gapLine(reason: ChangeGap['reason'], detail: string, timeMs: number | null = null): ChangeLine {
  return { ...emptyLine('gap'), timeMs, gap: { reason, detail } };
}

/** The hash at the start of a message, where `apply` puts it. A longer number, such as a date, is not taken for one. */
export function commitIn(message: string | null): string | null {
  return /^(?:\d{7}|(?!\d+\b)[0-9a-f]{7,64})(?= |$)/.exec(message ?? '')?.[0] ?? null;
}

/** Describes a line in one sentence, without its time and region. Escape the result before you show it. */
export function changeText(line: ChangeLine): string {
  const { author, message, commit, bypass, gap } = line;
  if (gap !== null) return `Gap: ${gap.detail}`;
  if (line.expired) return `${listText(line.keys)} expired`;
  const notes = [
    ...(line.rules ?? []).slice(0, rulesShownMax).flatMap((rule) => (isPlainEnd(rule, line) ? [] : rule.weakenings)),
    ...deadlineNotes(line),
    ...(commit === null || message?.startsWith(commit.slice(0, 7)) === true ? [] : [`commit ${commit.slice(0, 7)}`]),
    ...(bypass === null ? [] : [`bypass: ${bypass}`]),
  ];
  // The notes precede the message, so that a long message cannot push them out of sight.
  const action = line.lost === undefined ? `${author ?? '(no author)'} ${actionText(line)}` : lostText(line, line.lost);
  const head = `${action}${notes.length > 0 ? ` (${notes.join('; ')})` : ''}`;
  return message ? `${head}: ${message}` : head;
}

/** The deletion of a protection or a schema says it all. That of a freeze does not say whether it was in force. */
function isPlainEnd({ kind, deleted }: ChangedRule, { lost }: ChangeLine): boolean {
  return deleted && kind !== 'freeze' && lost === undefined;
}

function lostText(line: ChangeLine, { id, reason, writtenMs, winnerRegion }: NonNullable<ChangeLine['lost']>): string {
  const write = `a write${line.author === null ? '' : ` by ${line.author}`} of ${new Date(writtenMs).toISOString()}`;
  const against = winnerRegion === null ? '' : ` against ${winnerRegion}`;
  const fate = reason === 'rejected' ? 'was rejected' : `lost a merge${against}`;
  return `${write} ${fate} [conflict ${id}]; it had ${actionText(line)}`;
}

function deadlineNotes({ keys, deadlines = [] }: ChangeLine): string[] {
  if (deadlines.length === 0) return [];
  const first = new Date(
    deadlines.reduce((min, { expiresAtMs }) => Math.min(min, expiresAtMs), Infinity),
  ).toISOString();
  return [keys.length === 1 ? `expires ${first}` : `${deadlines.length} with a deadline, the first at ${first}`];
}

function actionText({ kind, keys, deleted, rollout, rules }: ChangeLine): string {
  if (rules !== undefined) {
    const shown = rules.slice(0, rulesShownMax).map((rule) => `${rule.deleted ? 'deleted' : 'set'} ${rule.text}`);
    const more = rules.length > rulesShownMax ? [`changed ${rules.length - rulesShownMax} more`] : [];
    return [...shown, ...more].join(', and ') || 'set a rule as the winner did';
  }
  if (rollout === null) {
    const gone = new Set(deleted);
    const written = keys.filter((key) => !gone.has(key));
    const changes = written.length > 0 ? [`changed ${listText(written)}`] : [];
    return [...changes, ...(gone.size > 0 ? [`deleted ${listText(deleted)}`] : [])].join(', and ');
  }
  const name = `the rollout ${rollout.id} of ${rollout.prefix}`;
  if (kind === 'rollout-started') return `started ${name}${keys.length > 0 ? ` for ${listText(keys)}` : ''}`;
  if (kind === 'rollout-promoted') return `promoted ${name}${rollout.reason === 'forced' ? ' by force' : ''}`;
  return `aborted ${name} [${rollout.reason}${rollout.instance === null ? '' : ` on ${rollout.instance}`}]`;
}
