import { assertPresent, hashText } from '@skerry/base';
import { judgeByRule, type RuledWrite } from '@skerry/checkers';
import { dotToText, stampToText, removedWrites, valueDots, type OperationBody, type Value } from '@skerry/crdt';
import { textOf } from '../clients/caller.ts';
import { purgedKeys } from '../judges/judge-conflicts.ts';
import type { Conflict } from '../judges/judge-merges.ts';
import { holdersIn } from '../placement.ts';
import { partitionCountIn } from '../splits.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import type { OwnWrite } from './own-writes.ts';

/**
 * The keys that the merge model checks. It excludes counters and documents, whose writes do not survive or disappear
 * individually.
 */
const judged = /^(k\d|multiRegister-|set-|flag-)/;

/**
 * Merges all writes of all regions in an independent model of the merge rule, and checks that the real regions reached
 * the same result.
 */
export function judgeByModel(system: System, conflicts: readonly Conflict[]): RunViolation[] {
  const byKey = new Map<string, RuledWrite[]>();
  const add = (key: string, write: RuledWrite): void => {
    if (judged.test(key)) byKey.set(key, [...(byKey.get(key) ?? []), write]);
  };
  const lost = new Set(conflicts.map(({ key, loser }) => `${key}=${loser}`));
  const purged = purgedKeys(system);
  /** The dots of the writes in the region logs, by key and version. */
  const logged = new Map<string, string>();
  for (const write of system.worlds.flatMap(({ ownWrites }) => ownWrites?.all ?? [])) {
    const { body } = write.op;
    const isInLedger = body.type === 'register' && lost.has(`${write.key}=${textOf(body.value)}`);
    const ruled = ruledOf(write, isInLedger || purged.has(write.key));
    logged.set(`${write.key} ${ruled.version}`, ruled.name);
    add(write.key, ruled);
  }
  for (const { observer, index } of system.worlds) {
    const lastVersions = new Map<string, string>();
    for (const { key, version, home, typed } of observer.committed) {
      const replaced = logged.get(`${key} ${lastVersions.get(key)}`);
      lastVersions.set(key, version);
      if (home !== index || typed || logged.has(`${key} ${version}`)) continue;
      // This write was in no region log, because its region knew no other. The model knows only that it may have
      // overwritten its region's previous value, and that older registers may lose to it.
      const takes = replaced === undefined ? [] : [replaced];
      add(key, { name: version, version, leaves: 'tombstone', takes, isSure: false, isInLedger: false });
    }
  }
  return [...byKey].flatMap(([key, writes]) =>
    judgeByRule(writes, aliveAt(system, key)).map((problem) => ({ invariant: 'rule', message: `${key}: ${problem}` })),
  );
}

function ruledOf({ op: { dot, stamp, body }, isSure }: OwnWrite, isInLedger: boolean): RuledWrite {
  const takes = removedWrites(body).dots.map(dotToText);
  return { name: dotToText(dot), version: stampToText(stamp), leaves: leftBy(body), takes, isSure, isInLedger };
}

function leftBy(body: OperationBody): RuledWrite['leaves'] {
  if (body.type === 'delete') return body.parts.some(({ type }) => type === 'register') ? 'tombstone' : null;
  if (body.type === 'register') return body.value === null ? 'tombstone' : 'register';
  return 'action' in body && (body.action === 'remove' || body.action === 'disable') ? null : 'element';
}

/**
 * Returns the dots of the key's live writes. Reading one node is enough, because the liveness check requires all nodes
 * to agree.
 */
function aliveAt({ worlds }: System, key: string): string[] {
  const world = assertPresent(worlds[0], 'a region');
  const partition = hashText(key) % partitionCountIn(world);
  const { core } = world.machine(assertPresent(holdersIn(world, partition)[0], 'a replica'));
  const value: Value | undefined = core?.replicasForTests[partition]?.state.values.read(key)?.value;
  const parts = (value?.parts ?? []).filter((part) => part.type !== 'register' || part.value !== null);
  return valueDots({ parts }).map(dotToText);
}
