import type { TxnAction, TxnCompare } from '@skerry/client';
import { hashOf } from '../record.ts';
import { obstacleReason, readHotfix, writeAbort, writePromotion } from './endings.ts';
import { weighEvidence } from './evidence.ts';
import { readUndo, type StartRecord } from './formats.ts';
import { conclude, requireOpen, type RolloutOutcome } from './outcome.ts';
import type { RolloutRecords } from './records.ts';
import { untestedKeys } from './selection.ts';
import { RolloutRefusal, RolloutStore, type RolloutClient, type RolloutOptions } from './store.ts';

/* An operator's commands. Each rejects with the code `ROLLOUT` if the state of the prefix does not allow it. */

export interface CommandOptions extends RolloutOptions {
  /** Refuses unless this rollout is the open one, so that a button never acts on a rollout that its user has not seen. */
  readonly id?: string;
}

function requireNamed(records: RolloutRecords, { id }: CommandOptions): StartRecord {
  const start = requireOpen(records);
  if (id !== undefined && id !== start.id)
    throw new RolloutRefusal(`the rollout ${id} has ended, and another one is open`);
  return start;
}

/** Aborts the open rollout. It needs only the caller's region. */
export async function abortRollout(
  db: RolloutClient,
  prefix: string,
  options: CommandOptions & { readonly reason?: string } = {},
): Promise<RolloutOutcome> {
  const store = new RolloutStore(db, prefix, options);
  const records = await store.read();
  const start = requireNamed(records, options);
  const verdict = weighEvidence(records, { start, isOverdue: false, reachable: null });
  await writeAbort(store, start.id, {
    reason: options.reason ?? 'an operator aborted the rollout',
    stage: records.lastStage(start)?.number ?? 0,
    ...(verdict.kind === 'failed' && { instance: verdict.instance }),
  });
  return conclude(store, start);
}

/** Promotes the open rollout if its last stage passes now. `force` skips that check, but never erases a hotfix. */
export async function promoteRollout(
  db: RolloutClient,
  prefix: string,
  options: CommandOptions & { readonly force?: boolean } = {},
): Promise<RolloutOutcome> {
  const store = new RolloutStore(db, prefix, options);
  const start = requireNamed(await store.read(), options);
  for (;;) {
    const reachable = options.force === true ? null : await store.probe();
    const records = await store.read();
    requireNamed(records, { id: start.id });
    const hotfix = await readHotfix(store, records);
    if (hotfix !== null) throw new RolloutRefusal(`${hotfix}; abort the rollout`);
    const problem = reachable && evidenceProblem(records, start, reachable);
    if (problem !== null) throw new RolloutRefusal(`${problem}; resume or abort the rollout, or pass --force`);
    const result = await writePromotion(store, records, start);
    if (result === 'promoted') return conclude(store, start, { untested: untestedKeys(records, start) });
    if (result !== 'changed') throw new RolloutRefusal(obstacleReason(result));
  }
}

function evidenceProblem(records: RolloutRecords, start: StartRecord, reachable: ReadonlySet<string>): string | null {
  const verdict = weighEvidence(records, { start, isOverdue: false, reachable });
  const { healthy, selected, gone } = verdict.tally;
  const stage = records.lastStage(start)?.number ?? 0;
  if ('instance' in verdict) return `${verdict.instance.name} failed: ${verdict.instance.reason}`;
  if (stage < start.stages.length) return `the rollout is in stage ${stage} of ${start.stages.length}`;
  if (verdict.kind !== 'passed')
    return `only ${healthy} of ${selected} selected instances are healthy${gone > 0 ? `, and ${gone} are unreachable` : ''}`;
  const isGatePending = start.hasGate && !records.stored.has(records.keys.held(start.id));
  return isGatePending ? 'the gate of the last stage has not passed' : null;
}

export interface UndoResult {
  readonly prefix: string;
  readonly id: string;
  readonly keys: readonly string[];
}

/** Restores what the last promotion replaced. The apply record stays, so the restored keys count as drift. */
export async function undoRollout(
  db: RolloutClient,
  prefix: string,
  options: RolloutOptions = {},
): Promise<UndoResult> {
  const store = new RolloutStore(db, prefix, options);
  const records = await store.read();
  const id = records.lastPromotedId;
  if (id === null) throw new RolloutRefusal(`no rollout of ${prefix} was promoted, so there is nothing to undo`);
  const undone = store.keys.undone(id);
  if (records.stored.has(undone)) throw new RolloutRefusal(`the last promotion of ${prefix} was undone already`);
  const incomplete = new RolloutRefusal(`this region does not have the values that the rollout ${id} replaced`);
  const entries = readUndo(records.value(store.keys.undo(id)));
  if (entries === null || entries.some(({ key }) => !key.startsWith(prefix))) throw incomplete;
  const keys = entries.map(({ key }) => key);
  const { values } = await store.readKeys(keys);
  const conditions: TxnCompare[] = [{ key: undone, version: null }];
  const writes: TxnAction[] = [{ set: undone, value: JSON.stringify(store.attribution()) }];
  for (const [index, entry] of entries.entries()) {
    const [stored, replaced] = [values.get(entry.key), records.value(store.keys.replaced(id, index))];
    if (entry.existed && replaced === null) throw incomplete;
    if ((stored === undefined ? null : stored.value === null ? '' : hashOf(stored.value)) !== entry.hash)
      throw new RolloutRefusal(
        `${entry.key} has changed since the promotion, so nothing was undone; see skerry kv history`,
      );
    conditions.push({ key: entry.key, version: stored?.version ?? null });
    const { key, flags } = entry;
    writes.push(
      replaced === null ? { delete: key } : { set: key, value: replaced, ...(flags !== undefined && { flags }) },
    );
  }
  const call = { message: `undo of the rollout ${id}`, skipSchema: options.skipSchema === true };
  if (!(await store.write({ if: conditions, then: writes }, call)))
    throw new RolloutRefusal('a key changed during the undo, so nothing was undone');
  return { prefix, id, keys };
}
