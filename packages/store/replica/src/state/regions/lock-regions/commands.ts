import type { NodeId, RegionId } from '@skerry/base';
import { anyRegion, lockRulesMax } from '@skerry/api';
import { commandId, type CommandId } from '../../retries/command-id.ts';
import { withRule } from './claims.ts';
import { leaseScanMax } from './leased-keys.ts';
import { claimOn, isAccepting, lockRegionOf, ruleFor } from './record.ts';
import {
  beginLockCommand,
  frontEndsOf,
  readLockState,
  saveFrontEnds,
  saveLockState,
  type LockState,
} from './stored.ts';
import type { WriteDefinitions } from '../../machine.ts';
import { bool, node, optional, region as regionField, text } from '../../encoding/record.ts';
import type { CommandResult, Rejection } from '../../result.ts';

interface RuleChange {
  readonly prefix: string;
  readonly region: RegionId | null;
}

/**
 * The commands that assign key prefixes to lock regions. They have IDs although no client sends
 * them, so that a restored region holds them back like any write until it has a new log.
 */
export type LockRegionCommand =
  | ({ readonly kind: 'lockRegionSet'; readonly id: CommandId } & RuleChange)
  /** Brings the region's record up to date with those of the other regions. */
  | { readonly kind: 'lockRegionStep'; readonly id: CommandId }
  | { readonly kind: 'frontEndSet'; readonly id: CommandId; readonly node: NodeId; readonly isServing: boolean };

const appliedResult: CommandResult = { kind: 'applied', stamp: null };

export const needsOnePartition: Rejection = rejection(
  'BAD_REQUEST',
  'lock regions require a cluster with one partition, as the etcd and Consul APIs do',
);

export const lockRegionCommands: WriteDefinitions<LockRegionCommand> = {
  lockRegionSet: {
    code: 110,
    fields: { id: commandId, prefix: text, region: optional(regionField) },
    answer(machine, { prefix, region }) {
      if (!beginLockCommand(machine)) return needsOnePartition;
      const state = readLockState(machine);
      const current = state.next.rules.find((rule) => rule.prefix === prefix)?.region ?? null;
      if (current === region) return appliedResult;
      const change = { prefix, region };
      const refusal = checkRuleChange(change, state) ?? checkLeasedKeys(change, state);
      if (refusal === null) saveLockState(machine, { ...state, next: withRule(state.next, change, state.view) });
      return refusal ?? appliedResult;
    },
  },
  lockRegionStep: {
    code: 111,
    fields: { id: commandId },
    answer(machine) {
      if (beginLockCommand(machine)) saveLockState(machine, readLockState(machine));
      return appliedResult;
    },
  },
  frontEndSet: {
    code: 112,
    fields: { id: commandId, node, isServing: bool },
    answer(machine, command) {
      if (!beginLockCommand(machine)) return appliedResult;
      const others = frontEndsOf(machine, machine.regions.own).filter((one) => one !== command.node);
      saveFrontEnds(machine, command.isServing ? [...others, command.node] : others);
      return appliedResult;
    },
  },
};

function rejection(code: Rejection['code'], detail: string): Rejection {
  return { kind: 'rejected', code, detail };
}

function checkRuleChange({ prefix, region }: RuleChange, { next: own, view }: LockState): Rejection | null {
  if (region !== null && region !== anyRegion && region !== own.region && !view.peers.includes(region))
    return rejection('REGION_UNKNOWN', `region ${region} is unknown or evicted; see skerry region ls`);
  const rule = own.rules.find((one) => one.prefix === prefix);
  if (rule === undefined && own.rules.length >= lockRulesMax)
    return rejection('LIMIT_EXCEEDED', `at most ${lockRulesMax} prefixes can have or have had a lock-region rule`);
  // A region that still has the claim can revert a change that is not in effect yet.
  if (rule?.region == null || !view.peers.includes(rule.region) || rule.claim === 'exclusive') return null;
  return rejection(
    'WRONG_LOCK_REGION',
    `only the lock region of ${JSON.stringify(prefix)} can change its rule. Repeat the command with --home ${rule.region}, or if that region is lost, first run: skerry region evict ${rule.region}`,
  );
}

/** Leases that other regions have granted may not be known here yet. The change then waits until they end (see `nextClaim`). */
function checkLeasedKeys({ prefix, region }: RuleChange, { next: own, view, leasedKeys }: LockState): Rejection | null {
  const before = lockRegionOf(own.rules, prefix);
  const otherRules = own.rules.filter((rule) => rule.prefix !== prefix);
  const after = region ?? lockRegionOf(otherRules, prefix);
  const claim = claimOn(own, prefix);
  if (before === null || before === after || (after === own.region && claim === 'exclusive')) return null;
  const keys = { prefix, includes: (key: string) => (ruleFor(own.rules, key)?.prefix.length ?? 0) <= prefix.length };
  const local = isAccepting(claim) ? leasedKeys.findLocal('all', keys) : null;
  if (local === 'unknown')
    return rejection(
      'LIMIT_EXCEEDED',
      `the region has more than ${leaseScanMax} leased keys and more than ${leaseScanMax} keys under ${JSON.stringify(prefix)}, too many to check for leases; assign longer prefixes instead`,
    );
  const acceptingRegions = view.records.filter(
    (other) => view.peers.includes(other.region) && isAccepting(claimOn(other, prefix)),
  );
  const leased =
    local ??
    leasedKeys.findRemote(
      acceptingRegions.map((other) => other.region),
      keys,
    );
  if (leased === null || leased === 'unknown') return null;
  return rejection(
    'PREFIX_LEASED',
    `the lock region of ${JSON.stringify(prefix)} cannot change while the key ${JSON.stringify(leased.key)} has a lease or session. Stop the clients that hold locks under the prefix, then repeat the command`,
  );
}
