import type { NodeId, RegionId } from '@skerry/base';
import type { Answer, LockRegionOperation } from '@skerry/api';
import { needsOnePartition, type LockRegionCommand } from '../state/regions/lock-regions/commands.ts';
import { lockRegionRules } from '../state/regions/lock-regions/status.ts';
import { frontEndsOf, hasUnsavedLockState, readLockState } from '../state/regions/lock-regions/stored.ts';
import type { Responder } from '../node/responder.ts';
import type { NodeContext } from '../node/node-context.ts';
import { changeTimedOut, errorAnswer, writeAnswer } from '../writes/answers.ts';
import { ProxyWaiter } from '../writes/proxy-waiter.ts';
import { newInternalClientId } from '../writes/internal-client.ts';
import type { WriteOutcome } from '../writes/waiting-writes.ts';
import type { Admin } from '../members/admin.ts';
import type { Refusal } from '../node/refusals.ts';
import type { LinkedReplica } from './region-links.ts';
import type { ReplicaContext } from '../group/replica-context.ts';

const checkEveryMs = 200;
/** If one of the node's own commands is not applied within this time, the node computes it again. */
const ownCommandTimeoutMs = 2_000;

/**
 * Administers lock regions on one node: serves the operator's requests, proposes the next claim step as leader, and
 * records which nodes serve the etcd or Consul API.
 */
export class LockRegions {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly LinkedReplica[];
  readonly #admin: Admin;
  #lastCheckMs = Number.NEGATIVE_INFINITY;
  /** The applied index at which the leader last found no step to take. */
  #idleAtIndex = -1;
  /** The term and the count of reserved writes at which the leader last found no rule at all. */
  #withoutRulesAt = '';
  #isWriting = false;

  constructor(nodeContext: NodeContext, replicas: readonly LinkedReplica[], admin: Admin) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
    this.#admin = admin;
  }

  tick(): void {
    const { now } = this.#nodeContext;
    if (this.#isWriting || now.monoMs - this.#lastCheckMs < checkEveryMs || !this.#isSinglePartition) return;
    this.#lastCheckMs = now.monoMs;
    const { canPropose, writes } = this.#partitionZero;
    if (!canPropose) return;
    const frontEnd = this.#frontEndChange();
    if (frontEnd !== null) this.#submitOwn({ kind: 'frontEndSet', id: writes.ownIds.next(), ...frontEnd });
    else if (this.#isStepDue()) this.#submitOwn({ kind: 'lockRegionStep', id: writes.ownIds.next() });
  }

  request(operation: LockRegionOperation, timeoutMs: number | null, responder: Responder): Refusal | null {
    if (operation.kind === 'lockRegions') {
      this.#list(timeoutMs, responder);
      return null;
    }
    if (!this.#isSinglePartition) return needsOnePartition;
    // The shared IDs keep no results, so a request gets a client ID of its own.
    const id = { client: newInternalClientId(this.#partitionZero), sequence: 1, answeredBelow: 0 };
    const command = { kind: 'lockRegionSet', id, prefix: operation.prefix, region: operation.region } as const;
    const startMs = this.#nodeContext.now.monoMs;
    const waiter = new ProxyWaiter(responder.isOpen, (outcome) => {
      if (outcome.kind !== 'error' || outcome.code !== 'SESSION_EXPIRED') return responder.answer(answerOf(outcome));
      // The command waited for longer than a new client ID is accepted, and had no effect.
      const leftMs = timeoutMs === null ? null : Math.max(0, startMs + timeoutMs - this.#nodeContext.now.monoMs);
      const refusal = this.request(operation, leftMs, responder);
      if (refusal !== null) responder.answer(errorAnswer(refusal.code, refusal.detail));
    });
    this.#partitionZero.writes.submit({ command, keys: [], retry: false, timeoutMs, waiter });
    return null;
  }

  get #partitionZero(): LinkedReplica {
    return this.#replicas[0] as LinkedReplica;
  }

  /** True if the cluster has one partition and no split has begun. */
  get #isSinglePartition(): boolean {
    return this.#nodeContext.slices.count === 1 && this.#partitionZero.state.header.split.modulus === 0;
  }

  #list(timeoutMs: number | null, { isOpen, answer }: Responder): void {
    const serve = (): void =>
      answer({
        kind: 'lockRegions',
        rules: this.#isSinglePartition ? lockRegionRules(readLockState(this.#partitionZero.state)) : [],
      });
    this.#partitionZero.linearize({ isOpen, serve });
    if (timeoutMs !== null)
      this.#nodeContext.atDeadline(this.#nodeContext.now.monoMs + timeoutMs, isOpen, () =>
        answer(errorAnswer('NO_LEADER', 'the region has no quorum')),
      );
  }

  #isStepDue(): boolean {
    const { isLeader, state, links, currentTerm } = this.#partitionZero;
    if (!isLeader || state.applied === this.#idleAtIndex || links.antiEntropy.isRunning) return false;
    // A scan sorts the unsaved writes, which costs a busy leader several percent of its time.
    const version = `${currentTerm}/${state.values.reservedWriteCount}`;
    if (version === this.#withoutRulesAt) return false;
    const lockState = readLockState(state);
    if (hasUnsavedLockState(lockState)) return true;
    if (lockState.next.rules.length === 0) this.#withoutRulesAt = version;
    this.#idleAtIndex = state.applied;
    return false;
  }

  /**
   * Returns the next correction to the list of nodes with a front end. Each node corrects its own entry, and the leader
   * removes the entries of former members.
   */
  #frontEndChange(): { readonly node: NodeId; readonly isServing: boolean } | null {
    const { state, isLeader } = this.#partitionZero;
    const { node: own, region, hasFrontEnd = false } = this.#nodeContext.options;
    const members = this.#admin.members.map(({ node }) => node);
    if (!members.includes(own)) return null;
    const listed = frontEndsOf(state, region);
    if (listed.includes(own) !== hasFrontEnd) return { node: own, isServing: hasFrontEnd };
    const former = isLeader ? listed.find((node) => !members.includes(node)) : undefined;
    return former === undefined ? null : { node: former, isServing: false };
  }

  #submitOwn(command: LockRegionCommand): void {
    this.#isWriting = true;
    const waiter = { open: true, tell: (): void => void (this.#isWriting = false) };
    this.#partitionZero.writes.submit({ command, keys: [], retry: false, timeoutMs: ownCommandTimeoutMs, waiter });
  }
}

/**
 * Describes, for an error message, the first node in `regions` that serves the etcd or Consul API. Returns null if
 * there is none.
 */
export function frontEndIn(regions: readonly RegionId[], { state, nodeContext }: ReplicaContext): string | null {
  const { node: own, region: ownRegion, hasFrontEnd } = nodeContext.options;
  if (hasFrontEnd === true) return `node ${own} of ${ownRegion}`;
  const found = regions.flatMap((region) => frontEndsOf(state, region).map((node) => `node ${node} of ${region}`));
  return found[0] ?? null;
}

function answerOf(outcome: WriteOutcome): Answer {
  switch (outcome.kind) {
    case 'applied':
      return { kind: 'done' };
    case 'timedOut':
    case 'notApplied':
      return errorAnswer('NO_LEADER', 'the region has no quorum, so the rule was not changed');
    case 'undecided':
      return changeTimedOut;
    default:
      return writeAnswer('set', '', outcome);
  }
}
