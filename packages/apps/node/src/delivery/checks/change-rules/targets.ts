import { deliveryPrefix, parseRecordKey, rolloutKeys } from '@skerry/delivery-records';
import {
  isReadStep,
  isSystemKey,
  prefixInterval,
  programAccesses,
  type KeyInterval,
  type TxnOperation,
} from '@skerry/protocol';
import type { ClientRequest } from '@skerry/replica';
import { noRights } from '../../../callers/rights.ts';
import type { Caller } from '../../../callers/table.ts';

type Operation = ClientRequest['operation'];

/** A change that a protection or a freeze can refuse. `interval` has the ordinary keys that it can affect. */
export type Target = { readonly interval: KeyInterval } & (
  | { readonly kind: 'keys' }
  /** The write of a rollout's start. */
  | { readonly kind: 'start'; readonly prefix: string; readonly id: string; readonly value: Uint8Array }
  /** The write of a rollout's promotion. Its instances then keep the candidate, whether or not the keys are written. */
  | { readonly kind: 'promotion'; readonly prefix: string; readonly id: string; readonly value: Uint8Array }
  /** The removal of a rollout's abort, promotion or failure, by a delete or through a lease. */
  | { readonly kind: 'evidence'; readonly prefix: string; readonly id: string }
);

const none: readonly Target[] = [];
const noKeys: ReadonlySet<string> = new Set();

/** Everything that any branch of an operation can change. The compiler requires a case for each new operation. */
export function targetsOf(operation: Operation, caller: Pick<Caller, 'rights'>): readonly Target[] {
  switch (operation.kind) {
    case 'set':
    case 'delete':
      return targetsOfStep(operation, noKeys);
    case 'swap':
    case 'update':
    case 'expire':
    case 'restore':
      return [{ kind: 'keys', interval: { key: operation.key } }];
    case 'txn':
      return [...targetsOfBranch(operation.then), ...targetsOfBranch(operation.otherwise)];
    case 'program':
      return programAccesses(operation.steps).flatMap(({ action, interval }): Target | readonly Target[] =>
        action === 'write' ? { kind: 'keys', interval } : none,
      );
    case 'list':
      if (operation.toDelete !== true) return none;
      // The caller cannot delete other keys, and must not learn of their rules.
      return (caller.rights() ?? noRights)
        .allowedPrefixes('write', operation.prefix)
        .map((prefix) => ({ kind: 'keys', interval: prefixInterval(prefix) }));
    // The keys of a lease were attached before the rule, or with a bypass. Its holder could end it by not renewing it.
    case 'leaseRevoke':
    // These change only the history.
    case 'purge':
    case 'compact':
    case 'setHistory':
    // These change no key.
    case 'leaseGrant':
    case 'leaseKeepAlive':
    case 'renewLeases':
    case 'leases':
    case 'get':
    case 'read':
    case 'range':
    case 'history':
    case 'conflicts':
    case 'watch':
    case 'changes':
    case 'validate':
    case 'receipt':
    case 'resolve':
    case 'status':
    case 'historyStatus':
    case 'regions':
    case 'voters':
    case 'replicated':
    case 'lockRegions':
    case 'setLockRegion':
    case 'transferLeadership':
    case 'changeMembers':
    case 'splitPartitions':
    case 'finalizeUpgrade':
    case 'addRegion':
    case 'addNonVoter':
    case 'setVoting':
    case 'forceVoters':
    case 'evictRegion':
    case 'removeRegion':
      return none;
  }
}

function targetsOfBranch(steps: readonly TxnOperation[]): readonly Target[] {
  const deleted = new Set<string>();
  for (const { kind, key } of steps) if (kind === 'delete' && isSystemKey(key)) deleted.add(key);
  return steps.flatMap((step) => targetsOfStep(step, deleted));
}

/** `deleted` has the system keys that the step's branch deletes. A start that is written again has a new version, so its time begins again. */
function targetsOfStep(step: TxnOperation, deleted: ReadonlySet<string>): readonly Target[] {
  const { key } = step;
  if (isReadStep(step)) return none;
  if (!isSystemKey(key)) return [{ kind: 'keys', interval: { key } }];
  const record = key.startsWith(deliveryPrefix) ? parseRecordKey(key) : null;
  if (record?.kind !== 'rollout' && record?.kind !== 'report') return none;
  const form = record.kind === 'rollout' ? /^events\/([^/]*)\/(start|abort|promotion)$/ : /^failure\/([^/]*)\//;
  const [, id, event] = form.exec(record.name) ?? [];
  if (id === undefined) return none;
  const { prefix } = record;
  const interval = prefixInterval(prefix);
  if (event === 'start')
    return step.kind === 'set' ? [{ kind: 'start', interval, prefix, id, value: step.value }] : none;
  const targets: Target[] = [];
  if (event === 'promotion' && step.kind === 'set')
    targets.push({ kind: 'promotion', interval, prefix, id, value: step.value });
  if (step.kind === 'set' ? step.lease !== undefined : !deleted.has(rolloutKeys(prefix).start(id)))
    targets.push({ kind: 'evidence', interval, prefix, id });
  return targets;
}
