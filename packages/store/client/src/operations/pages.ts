/* The calls that read one page of a prefix: its keys, or its entries in the conflict ledger. */
import { assertPresent } from '@skerry/base';
import { stampFromText } from '@skerry/crdt';
import { answerOf, expect } from '../answers.ts';
import { wrongKind } from '../arguments.ts';
import { SkerryError } from '../errors.ts';
import type { Conflict, ConflictPage, ConflictsOptions, Entry, Form, ListOptions, Page, ValueOf } from '../types.ts';
import { checkPrefix, toEntry, toView } from '../values.ts';
import type { CallRunner } from './call-runner.ts';
import { requireFresh } from './staleness.ts';

const listLimitDefault = 256;
/** The size of the pages that `entries` reads, which is the default limit of a node. */
const pageMax = 1_000;

/** With `toDelete`, the node refuses the listing if the prefix could contain a protected or frozen key. */
type KeyListOptions<F extends Form> = ListOptions<F> & { readonly toDelete?: boolean };

/** Implements `Client.list`. */
export async function listKeys<F extends Form>(
  calls: CallRunner,
  prefix: string,
  options: KeyListOptions<F>,
): Promise<Page<ValueOf<F>>> {
  const form = options.as ?? ('text' as F);
  const { consistent = true, after, keysOnly = false, limit = listLimitDefault } = options;
  const limitMax = calls.limits?.listLimitMax ?? limit;
  const result = await calls.ask(
    {
      kind: 'list',
      prefix: checkPrefix(prefix),
      after: checkPrefix(after ?? '', 'after'),
      limit: Math.min(limit, limitMax),
      consistent,
      keysOnly,
      ...(options.withExpired === true && { withExpired: true }),
      ...(options.toDelete === true && { toDelete: true }),
    },
    options,
  );
  if (result.settlement.kind === 'expired') return { entries: [], next: null, timeout: true, region: result.region };
  const { entries, next, timeout, stalenessMs } = expect(result.settlement.answer, 'list');
  if (!consistent && !timeout) requireFresh(stalenessMs, options);
  return {
    entries: entries.map((entry) => toEntry(entry, form)),
    next,
    timeout,
    region: result.region,
    ...(result.behind && !timeout ? { behind: true } : {}),
    ...(stalenessMs !== undefined && { stalenessMs }),
  };
}

/** Implements `Client.entries`. */
export async function* entriesOf<F extends Form>(
  calls: CallRunner,
  prefix: string,
  options: ListOptions<F>,
): AsyncGenerator<Entry<ValueOf<F>>, void, undefined> {
  let left = options.limit ?? Infinity;
  if (left !== Infinity && !(Number.isInteger(left) && left >= 0))
    throw wrongKind('limit', 'an integer, 0 or more', left);
  let after: string | null = options.after ?? '';
  while (after !== null && left > 0) {
    const page: Page<ValueOf<F>> = await listKeys(calls, prefix, { ...options, after, limit: Math.min(left, pageMax) });
    if (page.timeout)
      throw new SkerryError({ code: 'TIMEOUT', detail: `while listing the keys after ${JSON.stringify(after)}` });
    yield* page.behind === true ? page.entries.map((entry) => ({ ...entry, behind: true as const })) : page.entries;
    after = page.next;
    left -= page.entries.length;
  }
}

/** Implements `Client.conflicts`. */
export async function listConflicts<F extends Form>(
  calls: CallRunner,
  prefix: string,
  options: ConflictsOptions<F>,
): Promise<ConflictPage<ValueOf<F>>> {
  const form = options.as ?? ('text' as F);
  const { limit = listLimitDefault, before, ...call } = options;
  const result = await calls.ask(
    { kind: 'conflicts', prefix: checkPrefix(prefix), limit, ...(before == null ? {} : { before }) },
    call,
  );
  const { entries, next } = answerOf(result, 'conflicts');
  const shown = (view: (typeof entries)[number]['loser']): Conflict<ValueOf<F>>['loser'] =>
    view === null ? null : toView(view, form);
  const all = entries.map((entry) => ({
    ...entry,
    loser: shown(entry.loser),
    loserStamp: stampFromText(entry.loserVersion),
    winner: shown(entry.winner),
    winnerStamp: stampFromText(entry.winnerVersion),
  }));
  return {
    entries: all,
    next,
    region: assertPresent(result.region, 'the region of a response'),
    ...(result.behind && { behind: true }),
  };
}
