import { safeguardLabel, safeguardValueText } from '@skerry/delivery-records';
import type { ConflictRecord } from '../../shared/cluster/results.ts';
import { encryptedValueText } from '../../shared/output/encrypted-values.ts';
import { hiddenText } from '../../shared/history/secrets.ts';
import { visible } from '../../shared/output/format.ts';
import { shownTextOrError, type Shown } from '../../shared/output/shown.ts';

/** `hidden` is set if the key's values are secret. */
export type ShownRecord = ConflictRecord & { readonly hidden?: true };

type Subject = Pick<ShownRecord, 'key' | 'hidden'>;

/** A conflict record in plain words: one line each for the losing write, the winning write and the reason. */
export interface ConflictExplanation {
  readonly lost: string;
  readonly to: string;
  readonly why: string;
}

export async function explainConflict(record: ShownRecord): Promise<ConflictExplanation> {
  const { loserRegion, loserStamp, loserVersion, winnerRegion, winnerStamp, winnerVersion } = record;
  return {
    lost: `${await loserText(record)}, ${written(loserStamp?.wallMs, loserRegion)} (version ${loserVersion})`,
    // For a deleted document, the ledger has only the change's own timestamp, not the time or region of the deletion.
    to:
      record.reason === 'documentDeleted'
        ? 'the deletion of the document'
        : `${await winnerText(record)}, ${written(winnerStamp?.wallMs, winnerRegion)} (version ${winnerVersion})`,
    why: whyText(record),
  };
}

/**
 * Describes a discarded document change, which cannot be displayed because it depends on other changes. Returns null
 * for any other loser.
 */
export function changeText({ loser, reason }: ConflictRecord): string | null {
  if (loser?.type !== 'document' || reason === 'otherType') return null;
  return `a document change (${loser.operations} operations)`;
}

/** A value in one line, with control characters escaped. An encrypted file is described instead. */
export async function valueText(subject: Subject, shown: Shown): Promise<string> {
  return ruleText(subject.key, shown) ?? concealedText(subject, shown) ?? shownTextOrError(shown);
}

/** Describes the value if the key is that of a protection, a freeze or a schema. */
export function ruleText(key: string, shown: Shown): string | null {
  const isRule = shown.type === 'register' && safeguardLabel(key) !== null;
  return isRule ? visible(safeguardValueText(key, shown.value)) : null;
}

function concealedText({ key, hidden }: Subject, shown: Shown): string | null {
  const text = shown.type === 'register' ? encryptedValueText(key, shown.value) : null;
  if (text !== null) return `(${text})`;
  return hidden === true ? hiddenText : null;
}

async function loserText(record: ShownRecord): Promise<string> {
  const { loser } = record;
  if (loser === null) return 'a delete';
  return changeText(record) ?? sideText(record, loser);
}

/** The ledger has no winning value if the winner is a document or a delete, or if there is no winner. */
async function winnerText(record: ShownRecord): Promise<string> {
  const { reason, winner, winnerRegion } = record;
  if (winner !== null) return sideText(record, winner);
  if (reason === 'otherType' || winnerRegion === null) return "the key's value at that time";
  return 'a delete';
}

async function sideText(subject: Subject, shown: Shown): Promise<string> {
  const rule = ruleText(subject.key, shown);
  if (rule !== null) return rule;
  return `the ${typeNames[shown.type]} ${concealedText(subject, shown) ?? quoted(shown, await shownTextOrError(shown))}`;
}

function quoted(shown: Shown, text: string): string {
  return shown.type === 'register' ? JSON.stringify(text) : text;
}

const typeNames: Readonly<Record<Shown['type'], string>> = {
  register: 'value',
  multiRegister: 'concurrent value',
  boundedCounter: 'bounded counter',
  counter: 'counter',
  set: 'set',
  flag: 'flag',
  document: 'document',
  map: 'fields',
};

function written(wallMs: number | undefined, region: string | null): string {
  const when = wallMs === undefined ? 'written at an unknown time' : `written ${new Date(wallMs).toISOString()}`;
  return `${when} in ${region ?? 'an unknown region'}`;
}

function whyText(record: ConflictRecord): string {
  switch (record.reason) {
    case 'superseded':
      return `superseded on arrival by a concurrent write ${laterWins(record)}`;
    case 'overwrote':
      return `overwritten by a concurrent write ${laterWins(record)}`;
    case 'otherType':
      return 'the key was written concurrently with two different types; the type written later is visible';
    case 'siblingLimit':
      return 'the register reached its limit of concurrent values, so the oldest value was discarded';
    case 'documentDeleted':
      return 'the document was deleted before this change arrived';
    case 'rejected':
      return 'the write was accepted without a quorum, and could not be applied when the quorum returned';
  }
}

function laterWins({ loserStamp, winnerStamp }: ConflictRecord): string {
  if (loserStamp === null || winnerStamp === null) return 'with a later timestamp (last writer wins)';
  const laterMs = winnerStamp.wallMs - loserStamp.wallMs;
  if (laterMs === 0)
    return 'in the same millisecond (last writer wins; the logical counter and then the replica ID break the tie)';
  return `with a timestamp ${laterMs} ms later (last writer wins)`;
}
