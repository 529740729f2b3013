import { assertPresent, type PartitionId } from '@skerry/base';
import { deadlineOf, valueType, type Value } from '@skerry/crdt';
import {
  globalTicketText,
  isConditionalWrite,
  ticketText,
  whyScopeIsRequired,
  type Answer,
  type ClientRequest,
  type ConditionalWrite,
  type WriteId,
  type WriteOperation,
} from '@skerry/api';
import type { Admin } from '../members/admin.ts';
import type { SplitPolicy } from '../splits/split-policy.ts';
import { switchHistory } from '../history/history-switch.ts';
import type { RegionDirectory } from '../regions/region-directory.ts';
import type { GlobalCalls } from '../global/global-calls.ts';
import type { Places } from '../placement/places.ts';
import { answerOfGlobalAttempt } from '../global/outcome-answers.ts';
import { refusalOfGuard } from '../state/transactions/program/conditions.ts';
import {
  commitDecides,
  withBareVersions,
  withConditionFields,
  withGuardedRemovals,
  withKnownDeadline,
} from '../writes/conditions.ts';
import type { QuorumlessWrites } from '../offline/quorumless.ts';
import type { Replica } from '../replica.ts';
import { withOrder } from './forwarding/descendant-requests.ts';
import { isQuorumlessWrite } from './forwarding/scope.ts';
import { conflictsPage } from '../reads/conflicts.ts';
import { historyDisabled } from '../history/history-queries.ts';
import type { HistoryReads } from '../history/history-reads.ts';
import type { KeyReads } from '../reads/key-reads.ts';
import { LeaseReads } from '../leases/lease-reads.ts';
import { inScope, type Lists } from '../reads/lists.ts';
import { readReceipt } from '../offline/receipt-reads.ts';
import { refusalOfRevisions } from '../history/revisions.ts';
import { rereadIfResultDropped, refusalOfReads, withReadLimit } from '../transactions/txn-reads.ts';
import type { Watches } from '../watch/watches.ts';
import { parseLocalReceipt, parseLocalTicket } from '../state/offline/public-ids.ts';
import { readValueBytes, resultKeyOf } from '../state/result.ts';
import type { KeyRecord } from '../state/values/key-record.ts';
import type { Transactions } from '../transactions/transactions.ts';
import type { Responder } from '../node/responder.ts';
import type { NodeContext } from '../node/node-context.ts';
import { writeWithoutId, type Refusal } from '../node/refusals.ts';
import { errorAnswer, isResultOfOtherWrite, reusedIdError, withSubject, writeAnswer } from '../writes/answers.ts';
import { outcomeNameOf, ticketOfRequest } from '../global/tickets.ts';
import { refusalOfKeyless } from '../leases/keyless-leases.ts';
import { afterGrantRecord, leaseViewerOf, serveLeaseQuery } from '../leases/lease-keys.ts';
import { withLimitDetail, withTypeDetail } from '../writes/error-details.ts';
import { sharedLeasesOf, type RenewalRequest } from '../leases/renewals.ts';
import { keysOf, toCommand, withNote } from '../writes/to-command.ts';
import type { WriteOutcome } from '../writes/waiting-writes.ts';
import type { OpenRequest } from './open-request.ts';
import { Programs } from './programs.ts';
import { partitionsOf } from './route.ts';
import { isRemoteOnly, isRemoval, submitSecondStep, withMisses } from './second-step.ts';
import type { VotingRegions } from '../regions/voters/voting-regions.ts';
import type { Upgrade } from '../upgrades/upgrade.ts';
import { spaceRefusalOf } from '../group/space.ts';
import { needsSpace } from '../writes/needs-space.ts';
import { refusalOfLockedKeys } from '../expiry/validation.ts';
import { OutcomeBudgets } from './outcome-budgets.ts';
import { hasGlobalConditions } from '../state/global/scope.ts';
import { holdsBackTxn, refusalOfExpiredRead } from './open-request-waits.ts';

type Txn = Extract<WriteOperation, { kind: 'txn' }>;
type RenewalOperation = Extract<ClientRequest['operation'], { kind: 'leaseKeepAlive' | 'renewLeases' }>;

export interface ServeParts {
  readonly replicas: readonly Replica[];
  readonly places: Places<Replica>;
  readonly transactions: Transactions;
  readonly quorumless: QuorumlessWrites;
  readonly watches: Watches;
  readonly keyReads: KeyReads;
  readonly lists: Lists;
  readonly historyReads: HistoryReads;
  readonly admin: Admin;
  readonly regions: RegionDirectory;
  readonly splitPolicy: SplitPolicy;
  readonly upgrade: Upgrade;
  readonly voters: VotingRegions;
  readonly global: GlobalCalls;
}

/** The serve stage: dispatches a request whose partitions are on this node to the component that executes it. */
export class ServeStage {
  readonly leaseReads: LeaseReads;
  readonly programs: Programs;
  readonly #nodeContext: NodeContext;
  readonly #parts: ServeParts;
  readonly #budgets: OutcomeBudgets;
  readonly #read = (key: string): KeyRecord | null =>
    this.#replica(this.#nodeContext.slices.partitionOf(key)).state.read(key);
  readonly #readValue = (key: string): Value | null => this.#read(key)?.value ?? null;
  readonly #historyStatus: (responder: Responder) => void;
  #requestCount = 0;
  #errorCount = 0;

  constructor(nodeContext: NodeContext, parts: ServeParts, historyStatus: (responder: Responder) => void) {
    this.#historyStatus = historyStatus;
    this.#nodeContext = nodeContext;
    this.#parts = parts;
    this.#budgets = new OutcomeBudgets(nodeContext, parts.replicas);
    this.leaseReads = new LeaseReads(nodeContext);
    this.programs = new Programs(nodeContext, parts.replicas);
  }

  metrics(): Readonly<Record<string, number>> {
    return { requests_total: this.#requestCount, request_errors_total: this.#errorCount };
  }

  /** Rejects a request that has not reached this stage. */
  refuse(open: OpenRequest, refusal: Refusal): void {
    this.#requestCount++;
    this.#errorCount++;
    open.answer({ ...refusal, kind: 'error' });
  }

  serve(open: OpenRequest, request: ClientRequest): void {
    const refusal = request.regions === 'global' ? this.#serveGlobal(open, request) : this.#dispatch(open, request);
    if (refusal === null) this.#requestCount++;
    else this.refuse(open, refusal);
  }

  /** The response to a consistent write, or to the resolution of its ticket. */
  writeAnswer(open: OpenRequest, outcome: WriteOutcome): Answer {
    const { operation } = open.request;
    const { options, slices } = this.#nodeContext;
    const ticket = outcome.kind === 'undecided' || outcome.kind === 'hidden' ? this.#ticketOf(open) : '';
    const isScopeRequired =
      outcome.kind === 'rejected'
        ? outcome.code === 'SCOPE_REQUIRED'
        : outcome.kind === 'notApplied' && open.needsScope;
    if (isScopeRequired && isConditionalWrite(operation))
      return errorAnswer('SCOPE_REQUIRED', whyScopeIsRequired(operation));
    if (open.request.id?.idempotency !== undefined && (outcome.kind === 'refused' || outcome.kind === 'txn'))
      this.#budgets.recordValues(
        open.request,
        outcome.kind === 'txn' ? readValueBytes(outcome) : (outcome.value?.length ?? 0),
      );
    let answer: Answer;
    if (operation.kind === 'resolve')
      answer = withSubject(writeAnswer('resolve', ticket, outcome), resultKeyOf(outcome));
    // The fingerprint of an idempotency key has already matched the result to the request.
    else if (open.request.id?.idempotency === undefined && isResultOfOtherWrite(operation as WriteOperation, outcome))
      answer = reusedIdError;
    else answer = writeAnswer((operation as WriteOperation).kind, ticket, outcome);
    if (outcome.kind === 'error' && outcome.code === 'WRONG_TYPE' && outcome.detail === undefined)
      return withTypeDetail(answer, operation as WriteOperation, this.#readValue);
    if (answer.kind === 'error' && operation.kind === 'update')
      return withLimitDetail(answer, operation, { ...options, read: this.#readValue });
    if (open.request.isCurrentCaller === true) return withMisses(answer, outcome);
    // After a split, include the lease order, which the forwarding node passes on to the other descendants.
    const at = open.partitions?.[0];
    return outcome.kind === 'leaseOrder' && at !== undefined && slices.descendantsOf(at).length > 1
      ? withOrder(answer, outcome)
      : answer;
  }

  #dispatch(open: OpenRequest, request: ClientRequest): Refusal | null {
    const { operation, timeoutMs } = request;
    const { keyReads, transactions } = this.#parts;
    const { region, partitionCount } = this.#nodeContext.options;

    switch (operation.kind) {
      case 'set':
      case 'delete':
      case 'expire':
      case 'restore':
      case 'update':
      case 'purge':
      case 'compact':
        return this.#write(open, operation, request);
      case 'swap':
      case 'txn':
        return this.#writeConditionally(open, operation, request);
      case 'leaseKeepAlive':
      case 'renewLeases':
        return refusalOfKeyless(operation, this.#nodeContext) ?? this.#renew(open, operation, request);
      case 'leaseGrant':
      case 'leaseRevoke':
        return refusalOfKeyless(operation, this.#nodeContext) ?? this.#write(open, operation, request);
      case 'program':
        return this.programs.serve(open, operation, request);
      case 'receipt': {
        const receipt = parseLocalReceipt(operation.receipt, region, partitionCount);
        if (receipt === null) return { code: 'RECEIPT_UNKNOWN', detail: 'the receipt was not issued by this region' };
        readReceipt(this.#replicaOf(open), receipt, { wait: operation.wait, timeoutMs, responder: open.responder() });
        return null;
      }
      case 'resolve': {
        const ticket = parseLocalTicket(operation.ticket, region, partitionCount);
        if (ticket === null)
          return { code: 'TICKET_UNKNOWN', detail: 'the ticket is malformed, or another region issued it' };
        transactions.resolve(ticket.id, this.#replicaOf(open).id, open, timeoutMs);
        return null;
      }
      case 'get':
      case 'read': {
        const replica = this.#partitionOfKey(open, operation.key);
        const refusal = operation.consistent
          ? refusalOfExpiredRead(replica, this.#parts.voters.view, operation.key)
          : null;
        if (refusal !== null) return refusal;
        const answer = keyReads.readImmediately(replica, operation);
        if (answer === null) keyReads.read(replica, operation, { timeoutMs, responder: open.responder() });
        else open.answer(answer);
        return null;
      }
      default:
        return this.#administer(open, request);
    }
  }

  #serveGlobal(open: OpenRequest, request: ClientRequest): Refusal | null {
    const replica = this.#replicaOf(open);
    const ticket = ticketOfRequest(request);
    const isNew =
      ticket !== null && replica.state.values.global.outcomes.find(ticket.key, outcomeNameOf(ticket)) === null;
    const refusal = isNew ? this.#refusalOfGlobalWrite(replica, request) : null;
    const served = { ...request, isBehind: open.behind, isForwarded: open.partitions !== null };
    if (refusal === null) this.#parts.global.serve(replica, served, open.responder());
    // Another region may know an earlier attempt. The ticket makes the error indefinite.
    else if (
      ticket !== null &&
      (ticket.idempotencyName !== undefined || request.id?.retry === true || served.isForwarded)
    )
      return Object.assign({ ticket: globalTicketText(ticket) }, refusal);
    return refusal;
  }

  #refusalOfGlobalWrite(replica: Replica, request: ClientRequest): Refusal | null {
    const { operation, id } = request;
    if (id?.retry !== false) return this.#budgets.refusalOfGlobalWrite(request);
    // Even a global delete needs space, because a full region cannot take part in deciding it.
    const noSpace = spaceRefusalOf(replica, { needsSpace: true });
    if (noSpace !== null) return { code: 'STORAGE_FULL', detail: noSpace };
    return refusalOfLockedKeys(operation, replica.state) ?? this.#budgets.refusalOfGlobalWrite(request);
  }

  #administer(open: OpenRequest, request: ClientRequest): Refusal | null {
    const { operation, timeoutMs } = request;
    const { regions, splitPolicy, admin, voters, upgrade } = this.#parts;
    switch (operation.kind) {
      case 'regions':
      case 'addNonVoter':
      case 'setVoting':
      case 'addRegion':
      case 'evictRegion':
      case 'removeRegion':
      case 'lockRegions':
      case 'setLockRegion':
        return regions.request(operation, timeoutMs, open.responder());
      case 'voters':
      case 'forceVoters':
        return voters.request(operation, request, open.responder());
      case 'finalizeUpgrade':
        upgrade.finalize(timeoutMs, open.responder());
        return null;
      case 'splitPartitions':
        return splitPolicy.request(operation.count, timeoutMs, open.responder());
      case 'setHistory': {
        const parts = { first: this.#replica(0 as PartitionId), admin, status: this.#historyStatus };
        return switchHistory(parts, operation.enabled, { timeoutMs, responder: open.responder() });
      }
      case 'transferLeadership':
      case 'changeMembers':
        return admin.request(operation, timeoutMs, open.responder());
      default:
        this.#query(open, operation, request);
        return null;
    }
  }

  #query(open: OpenRequest, operation: ClientRequest['operation'], request: ClientRequest): void {
    const refusal = refusalOfKeyless(operation, this.#nodeContext);
    if (refusal !== null) return this.refuse(open, refusal);
    switch (operation.kind) {
      case 'leases': {
        const query = {
          replica: this.#replicaOf(open),
          operation,
          viewer: leaseViewerOf(request),
          responder: open.responder(),
        };
        return this.leaseReads.read(query, request.timeoutMs);
      }
      case 'list':
        return this.#parts.lists.read({ operation, scope: open.partitions }, request.timeoutMs, open.responder());
      case 'conflicts':
        return open.answer(conflictsPage(inScope(this.#parts.replicas, open.partitions), operation));
      case 'history':
      case 'range':
      case 'historyStatus': {
        const call = { timeoutMs: request.timeoutMs, responder: open.responder() };
        return this.#parts.historyReads.read(operation, partitionsOf(open, this.#nodeContext), call);
      }
      case 'status':
        return open.answer({ kind: 'status', status: this.#parts.admin.status() });
      default:
        return this.refuse(open, {
          code: 'BAD_REQUEST',
          detail: `${operation.kind} is served only by the node that received it`,
        });
    }
  }

  #renew(open: OpenRequest, operation: RenewalOperation, request: RenewalRequest): Refusal | null {
    const replica = this.#partitionOfKey(open, operation.key);
    const leases = sharedLeasesOf(request);
    if (leases !== null) replica.renewals.add(request, leases, open);
    // The partition has moved since the authorization, and only `leaseRenewals` can check that it still holds.
    else if (request.authorizedAtMs !== undefined) return { code: 'NO_LEADER', detail: 'the replica is catching up' };
    else if (operation.kind === 'leaseKeepAlive') return this.#write(open, operation, request);
    else if (!serveLeaseQuery(replica, request, open.responder()))
      open.answer({ kind: 'renewed', ended: [], timeout: false });
    return null;
  }

  #writeConditionally(open: OpenRequest, given: ConditionalWrite, request: ClientRequest): Refusal | null {
    const replica = this.#partitionOfKey(open, assertPresent(keysOf(given)[0], 'a write names a key'));
    const { id, timeoutMs } = request;
    const isGlobal = this.#parts.voters.view.hasGlobalConditions || hasGlobalConditions(replica.state);
    const isStored = (): boolean => id?.idempotency !== undefined && replica.state.idempotency.has(id.idempotency);
    if (given.oneWinner !== undefined && isGlobal && !isStored()) {
      if (id?.retry !== true) return { code: 'SCOPE_REQUIRED', detail: whyScopeIsRequired(given) };
      // An earlier attempt may have been applied while the region was alone. Otherwise, its fence makes the refusal definite.
      open.needsScope = true;
      this.#parts.transactions.resolve(id, this.#replicaOf(open).id, open, timeoutMs);
      return null;
    }
    if (
      given.kind === 'txn' &&
      isGlobal &&
      open.partitions === null &&
      this.#holdsBack(open, { ...request, operation: given })
    )
      return null;
    const operation = withKnownDeadline(replica, request);
    if (operation.kind !== 'txn') return this.#write(open, operation, request);
    const guarded = request.guardsRemovals === true ? withGuardedRemovals(operation) : operation;
    if (commitDecides(replica.state)) return this.#write(open, guarded, request);
    const checked = request.id?.retry === true ? [] : this.#parts.replicas;
    for (const { state } of guarded === operation ? [] : checked) {
      const refusal = refusalOfGuard(
        state,
        guarded.compares.filter(({ key }) => state.owns(key)),
      );
      if (refusal !== null) return refusal;
    }
    return this.#write(open, withBareVersions(operation), request);
  }

  #holdsBack(open: OpenRequest, request: ClientRequest & { readonly operation: Txn }): boolean {
    return holdsBackTxn(open, request, {
      replicaOf: (key) => this.#replica(this.#nodeContext.slices.partitionOf(key)),
      view: this.#parts.voters.view,
      serve: (remaining) => this.serve(open, remaining),
    });
  }

  #write(open: OpenRequest, operation: WriteOperation, request: ClientRequest): Refusal | null {
    const { timeoutMs } = request;
    if (request.id === undefined) return writeWithoutId;
    const first = this.#replica(0 as PartitionId);
    if (operation.kind === 'purge' && first.regionState.history.generation === 0) return historyDisabled;
    const unavailable = operation.kind === 'compact' ? refusalOfRevisions(first) : null;
    if (unavailable !== null) return unavailable;
    const id = first.regionState.wantsHistory ? withNote(request.id, request) : request.id;
    const keys = keysOf(operation);
    const replica = this.#partitionOfKey(open, assertPresent(keys[0], 'a write names a key'));
    const earlier = id.idempotency && answerOfGlobalAttempt(replica, keys[0] as string, id.idempotency);
    if (earlier != null) {
      open.answer(earlier);
      return null;
    }
    const refusal = id.retry
      ? null
      : (refusalOfLockedKeys(operation, replica.state) ?? this.#refusalOfNewKey(replica, request));
    if (refusal !== null) return refusal;
    if (isRemoval(operation) && (open.request.isSecondStep === true || isRemoteOnly(operation))) {
      const { tombstoneAt, missedAt } = open.request;
      submitSecondStep(replica, { operation, id, timeoutMs, waiter: open, tombstoneAt, missedAt });
      return null;
    }
    if (isQuorumlessWrite(operation)) {
      this.#parts.quorumless.accept(replica, { operation, id, timeoutMs, responder: open.responder() });
      return null;
    }
    // Only the log knows whether a retry has already taken effect, so a retry is not rejected here.
    const space = { needsSpace: needsSpace(operation) };
    const noSpace = id.retry ? null : spaceRefusalOf(replica, space);
    if (noSpace !== null) return { code: 'STORAGE_FULL', detail: noSpace };
    if (operation.kind === 'txn' && !id.retry) {
      const tooLarge = refusalOfReads(operation, { read: this.#read }, this.#nodeContext.options.limits);
      if (tooLarge !== null) return tooLarge;
    }
    let command = toCommand(operation, id, request.owner ?? request.author);
    if (command === null) return { code: 'BAD_REQUEST', detail: 'invalid causal context' };
    if (operation.kind === 'txn' && this.#divertTxn(open, operation, { id, timeoutMs })) return null;
    if (command.kind === 'txn') command = withReadLimit(command, this.#nodeContext.options.limits);
    if (command.kind === 'txn' && id.retry) rereadIfResultDropped(replica, command, { waiter: open, timeoutMs });
    const waiter = operation.kind === 'leaseGrant' ? afterGrantRecord(replica, request, open) : open;
    if (
      open.request.sparesHidden === true &&
      (command.kind === 'set' || command.kind === 'update' || command.kind === 'restore')
    )
      command = { ...command, added: { sparesHidden: true } };
    if ((command.kind === 'swap' || command.kind === 'txn') && commitDecides(replica.state))
      command = withConditionFields(command, request);
    const write = { command, keys, retry: id.retry, timeoutMs, waiter, needsSpace: space.needsSpace };
    if (open.request.fenceOnly === true) replica.writes.resolve(command.id, waiter, timeoutMs);
    else replica.writes.submit(write);
    return null;
  }

  /** Returns false if the transaction is to be submitted as an ordinary command of its partition. */
  #divertTxn(open: OpenRequest, txn: Txn, { id, timeoutMs }: { id: WriteId; timeoutMs: number | null }): boolean {
    const { transactions } = this.#parts;
    if (open.request.fenceOnly === true) transactions.resolve(id, this.#replicaOf(open).id, open, timeoutMs);
    else if (open.request.sparesHidden === true && this.#mayClearHidden(txn, timeoutMs)) open.tell({ kind: 'hidden' });
    else return transactions.submit(txn, { id, timeoutMs, waiter: open });
    return true;
  }

  /**
   * True if a step may meet a hidden value before the call's deadline. Unlike a single write, a transaction cannot leave that test to
   * its command, because the outcome of its votes is final.
   */
  #mayClearHidden({ then }: Txn, timeoutMs: number | null): boolean {
    const { slices, clocks } = this.#nodeContext;
    return then.some(({ kind, key }) => {
      if (kind === 'delete') return false;
      if (this.#parts.places.isRemote(slices.partitionOf(key))) return true;
      const value = this.#readValue(key);
      if (value === null || (kind === 'set' && valueType(value) === 'register')) return false;
      return (
        this.#read(key)?.hiddenAtMs !== undefined ||
        (deadlineOf(value) ?? Infinity) < clocks.wallMs() + (timeoutMs ?? Infinity)
      );
    });
  }

  /** Refuses a new idempotency key when the stored results are at their limit. A `mark` records writes that have already happened. */
  #refusalOfNewKey({ state, pending }: Replica, request: ClientRequest): Refusal | null {
    const idempotency = request.id?.idempotency;
    if (idempotency === undefined || idempotency.mode === 'mark') return null;
    const refusal = this.#budgets.refusalOfKeyedWrite(request);
    if (refusal === null || state.idempotency.has(idempotency)) return null;
    return pending.findByIdempotencyKey(idempotency) === null ? refusal : null;
  }

  #ticketOf(open: OpenRequest): string {
    if (open.request.operation.kind === 'resolve') return open.request.operation.ticket;
    const { region, partitionCount } = this.#nodeContext.options;
    const id = assertPresent(open.request.id, 'a write has an ID');
    return ticketText({ region, partition: this.#replicaOf(open).id % partitionCount, ...id });
  }

  #partitionOfKey({ partitions }: OpenRequest, key: string): Replica {
    return this.#replica(partitions?.[0] ?? this.#nodeContext.slices.partitionOf(key));
  }

  #replicaOf(open: OpenRequest): Replica {
    return this.#replica(partitionsOf(open, this.#nodeContext)[0] as PartitionId);
  }

  #replica(id: PartitionId): Replica {
    return assertPresent(this.#parts.replicas[id], 'no such partition');
  }
}
