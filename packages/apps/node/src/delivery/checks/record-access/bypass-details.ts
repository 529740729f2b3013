import { parseRecordKey, readArchivedChanges } from '@skerry/delivery-records';
import { isReadStep } from '@skerry/protocol';
import type { ClientRequest } from '@skerry/replica';
import { keysWrittenBy } from '../../../callers/named-keys.ts';
import { branchesOf } from './schema-changes.ts';

/* The later effects of a write with a bypass. They have no audit entries of their own, so the entries of the write describe them. */

type Operation = ClientRequest['operation'];

/** A key in a candidate can be as long as its record. */
const keyLengthMax = 1_024;

/** Keys with the `lease` or the `expiry` that will delete them, if they get one. */
export type KeysWithLifetime = { readonly keys: readonly string[] } & Readonly<Record<string, unknown>>;

/** Groups the keys that any branch writes by their lease and deadline. */
export function keysByLifetime(operation: Operation): KeysWithLifetime[] {
  if (operation.kind !== 'txn') return [{ keys: keysWrittenBy(operation), ...lifetimeOf(operation) }];
  const groups = new Map<string, { readonly keys: Set<string>; readonly lifetime: object }>();
  for (const step of branchesOf(operation).flat()) {
    if (isReadStep(step)) continue;
    const lifetime = lifetimeOf(step);
    const name = JSON.stringify(lifetime);
    const group = groups.get(name) ?? { keys: new Set<string>(), lifetime };
    groups.set(name, group);
    group.keys.add(step.key);
  }
  return Array.from(groups.values(), ({ keys, lifetime }) => ({ keys: [...keys], ...lifetime }));
}

function lifetimeOf(write: object): object {
  return { ...('lease' in write && { lease: write.lease }), ...('expiry' in write && { expiry: write.expiry }) };
}

export interface StartedRollout {
  /** The keys of the candidate. Instances run them before a promotion writes them. */
  readonly keys: readonly string[];
  readonly prefix: string;
  readonly rollout: string;
}

/** The rollouts that any branch starts. */
export function startsIn(operation: Operation): StartedRollout[] {
  return branchesOf(operation)
    .flat()
    .flatMap((step) => {
      const record = parseRecordKey(step.key);
      const [, rollout] = /^events\/([^/]*)\/start$/.exec(record?.name ?? '') ?? [];
      if (step.kind !== 'set' || record?.kind !== 'rollout' || rollout === undefined) return [];
      const changes = readArchivedChanges(step.value)?.changes ?? [];
      return { keys: changes.map(({ key }) => key.slice(0, keyLengthMax)), prefix: record.prefix, rollout };
    });
}
