import { assertPresent, type RegionId } from '@skerry/base';
import { isKnownTo } from '@skerry/crdt';
import {
  isTake,
  arrivalWaitMsMax,
  globalCallProblem,
  isReadStep,
  isRemovalStep,
  parseGlobalTicket,
  ticketText,
  type Answer,
  type ClientRequest,
} from '@skerry/api';
import { consistentKeysOf } from './forwarding/scope.ts';
import type { RoundPurpose } from '../regions/frames/link-message.ts';
import type { Effects } from '../node/core-api.ts';
import { isHistoryQuery, timedOutQuery } from '../history/history-pages.ts';
import type { NodeContext } from '../node/node-context.ts';
import { writeWithoutId, type Refusal } from '../node/refusals.ts';
import { isHiddenAnswer, timedOutRead, writeAnswer } from '../writes/answers.ts';
import type { RegionWait, PositionRounds } from '../regions/voters/rounds.ts';
import { noVoterText, type VoterView } from '../regions/voters/voter-view.ts';
import type { OpenRequest, RegionCall } from './open-request.ts';
import { hasMisses, isRemoteOnly, isRemoval, secondStepsOf, type Misses } from './second-step.ts';
import type { Places } from '../placement/places.ts';
import { isMet } from '../regions/voters/quorums.ts';
import type { Replica } from '../replica.ts';
import { isAtLeast, type ClusterVersion } from '../state/upgrades/cluster-version.ts';
import type { SubRequest } from '../messages/peer-message.ts';
import { refusalOfRelease } from '../global/admission.ts';

type Operation = ClientRequest['operation'];
type Wait = Pick<RegionWait, 'kind' | 'onDone' | 'earlier'>;

interface RegionStageParts {
  readonly replicas: readonly Replica[];
  readonly places: Places;
  readonly view: VoterView;
  readonly rounds: PositionRounds;
  /** Replaces the request in the node's table by one that waits for other regions. */
  readonly park: (open: OpenRequest) => OpenRequest;
  /** Passes a request on to the route stage, in its own form or as `request`. */
  readonly proceed: (open: OpenRequest, request?: SubRequest) => void;
}

/**
 * A consistent listing that begins after every key. It returns once the region has committed all that the session has written or seen,
 * its pending writes included.
 */
const barrier = { kind: 'list', prefix: '', after: '\u{10ffff}', limit: 1, consistent: true, keysOnly: true } as const;

const repeatStepMs = 50;

const noneParked: Effects['parked'] = [];

/**
 * Splits a request that waits for other regions into the `request` that the later stages serve and the `call` that this
 * stage keeps. Returns null for other requests, and for a global call, which waits in the serve stage.
 */
export function regionCallOf(
  given: ClientRequest,
  version: ClusterVersion,
): { request: SubRequest; call: RegionCall } | null {
  if (given.regions === 'global' || (given.regions === undefined && given.operation.kind !== 'replicated')) return null;
  const { regions = 1, isCurrentCaller, ...request } = given;
  const { operation } = request;
  const call = { operation, regions, isCurrentCaller: isCurrentCaller === true && isAtLeast(version, 9) };
  if (operation.kind === 'replicated') return { request: { ...request, operation: barrier }, call };
  return { request: regions !== 1 && readsIfHidden(call) ? { ...request, sparesHidden: true } : request, call };
}

/**
 * The stage in which a request waits for other regions (I19): a read before it is served, and a write afterwards. A
 * removal is served, waits like a read, is served again for the writes that have arrived, and then waits like a write.
 * A write that would clear a hidden value comes back unapplied, waits like a read, and is served again.
 * A removal without `regions` comes here only if it found nothing, and then waits briefly for the regions that are up (I39).
 * A read that has shown a write which too few regions have also waits like a write.
 * A request that waits here is *parked*.
 */
export class RegionStage {
  readonly #nodeContext: NodeContext;
  readonly #parts: RegionStageParts;
  readonly #parked: Effects['parked'][number][] = [];
  /** Removals whose second step is due. Responses arrive during a partition's flush, where no request may start. */
  readonly #ready: OpenRequest[] = [];

  constructor(nodeContext: NodeContext, parts: RegionStageParts) {
    this.#nodeContext = nodeContext;
    this.#parts = parts;
  }

  get isBehind(): boolean {
    return this.#ready.length > 0;
  }

  flush(): void {
    if (this.isBehind) for (const parked of this.#ready.splice(0)) this.#beginSecondStep(parked);
  }

  refusalOf({ operation, regions }: RegionCall): Refusal | null {
    if (!acceptsRegionsOption(operation))
      return {
        code: 'BAD_REQUEST',
        detail: 'regions applies only to consistent reads and writes, and to receipt.wait',
      };
    if (regions === 1) return null;
    const { view } = this.#parts;
    if (view.isWithoutVoters) return { code: 'BAD_REQUEST', detail: noVoterText };
    const count = view.set.version > 0 ? view.electorate.everyone.length : view.otherRegions.length + 1;
    if (typeof regions !== 'number' || regions <= count) return null;
    const noun = count === 1 ? 'region' : 'regions';
    return {
      code: 'BAD_REQUEST',
      detail: `regions is ${regions}, but the cluster has only ${count} ${noun}; see skerry region ls`,
    };
  }

  refusalOfGlobal(request: ClientRequest): Refusal | null {
    const { operation, id } = request;
    const isResolve = operation.kind === 'resolve' && parseGlobalTicket(operation.ticket) !== null;
    const problem = isResolve ? null : globalCallProblem(operation);
    if (problem !== null) return { code: 'BAD_REQUEST', detail: problem };
    if (!isResolve && operation.kind !== 'get' && id === undefined) return writeWithoutId;
    const waitsFor = 'oneWinner' in operation ? operation.oneWinner.waitsFor : 'global';
    if (this.#parts.view.isWithoutVoters) return { code: 'BAD_REQUEST', detail: noVoterText };
    return (
      (waitsFor === 'global' ? null : this.refusalOf({ operation, regions: waitsFor })) ??
      refusalOfRelease(request, this.#parts.view)
    );
  }

  /** Frees the admission slot of a global call, which waits for other regions from its start. */
  parkGlobal({ handle }: OpenRequest): void {
    this.#parked.push({ handle, isServed: false });
  }

  /** Returns true if the request now waits for other regions, and proceeds later. */
  parkIfReadsFirst(open: OpenRequest, call: RegionCall): boolean {
    if (call.regions === 1 || !readsFirst(call)) return false;
    const parked = this.#parts.park(open);
    const onDone: RegionWait['onDone'] = (regions, reports) => {
      parked.regionCall = { ...call, read: { regions, reports } };
      this.#parts.proceed(parked);
    };
    this.#wait(parked, call, { kind: 'read', onDone });
    this.#parked.push({ handle: open.handle, isServed: false });
    this.#atDeadline(parked, () => this.#unservedAnswer(parked.request));
    return true;
  }

  /** Takes the response of the serve stage. Returns the final response, or null if the request now waits for other regions. */
  onServed(open: OpenRequest, call: RegionCall, given: Answer): Answer | null {
    if (call.firstStep !== undefined) return this.#secondStepServed(open, call, given);
    if (isHiddenAnswer(given)) return this.#readBeforeClearing(open, call);
    const isBarrier = call.operation.kind === 'replicated' && given.kind === 'list';
    if (isBarrier && (given.timeout || (given.behind === true && needsSession(open.request))))
      return { kind: 'replicated', replicatedTo: [], timeout: true };
    const answer: Answer = isBarrier ? { kind: 'replicated', replicatedTo: [], timeout: false } : given;
    const kind = replicationOf(call, answer);
    if (kind === null) return this.#mustWriteBack(call, answer) ? this.#writeBack(open, call, answer) : answer;
    if (call.regions === 1) return withRegions(answer, [this.#nodeContext.options.region], false);
    if (open.request.fenceOnly === true) return this.#timeoutAnswer(answer, []);
    const parked = this.#parts.park(open);
    this.#parked.push({ handle: open.handle, isServed: true });
    const secondSteps = readsFirst(call) ? [] : secondStepsOf(open.request, answer);
    if (secondSteps.length > 0) this.#awaitRemoteWrites(parked, { ...call, secondSteps }, answer);
    else this.#awaitReplication(parked, call, { kind, answer });
    return null;
  }

  /** Like {@link onServed}, for a removal without `regions` that found nothing. */
  onMissed(open: OpenRequest, { misses, ...given }: Answer & { readonly misses: Misses }): Answer | null {
    const { view, rounds } = this.#parts;
    const { operation, timeoutMs } = open.request;
    const answer = given as Answer;
    const { region: own, timing } = this.#nodeContext.options;
    const others = view.electorate.everyone.filter((region) => region !== own);
    if (others.length === 0 || (isRemoval(operation) && isRemoteOnly(operation))) return answer;
    const steps = secondStepsOf(open.request, answer, misses);
    if (steps.length === 0) return answer;
    const parked = this.#parts.park(open);
    this.#parked.push({ handle: open.handle, isServed: true });
    // A timer fires up to one tick late.
    const waitsUntilMs =
      Math.min(parked.sinceMs + arrivalWaitMsMax, open.sinceMs + (timeoutMs ?? Infinity) / 2) - timing.tickMs;
    const call: RegionCall = { operation, regions: 'reachable', firstStep: answer, waitsUntilMs };
    const proceed = (confirmed: readonly RegionId[]): void => {
      if (!parked.open) return;
      const hasHeardAll = others.every((region) => confirmed.includes(region));
      const secondSteps = hasHeardAll ? steps.map(({ tombstoneAt: _, ...step }) => step) : steps;
      parked.regionCall = { ...call, secondSteps };
      this.#ready.push(parked);
    };
    const wait = this.#waitBriefly(parked, call, { kind: 'read', onDone: proceed });
    if (wait === null) proceed([]);
    else this.#nodeContext.at(waitsUntilMs, () => proceed(rounds.confirmedRegions(wait)));
    return null;
  }

  /** Starts no wait if no other region is up, or the call has no time left for one. */
  #waitBriefly(parked: OpenRequest, call: RegionCall, wait: Wait): RegionWait | null {
    const isAlone = this.#parts.view.quorumOf('reachable').count === 1;
    return isAlone || parked.sinceMs >= (call.waitsUntilMs ?? 0) ? null : this.#wait(parked, call, wait);
  }

  /** True if the response may show a write that too few regions have. A later read of other regions could then miss that write. */
  #mustWriteBack(call: RegionCall, answer: Answer): boolean {
    if (call.isCurrentCaller !== true || call.regions === 1 || call.regions === 'reachable') return false;
    if (!showsState(answer)) return false;
    const { replicas, places, view } = this.#parts;
    const { options, slices } = this.#nodeContext;
    const keys = consistentKeysOf(call.operation);
    if (call.read === undefined || typeof keys === 'string') return true;
    const { regions, reports } = call.read;
    const hasKey = (region: RegionId, key: string): boolean => {
      const id = slices.partitionOf(key);
      const seen = reports.find(({ partition }) => partition === id)?.reports.get(region)?.proof?.context;
      if (seen === undefined || places.isRemote(id)) return false;
      const value = replicas[id]?.state.read(key)?.value;
      return value === undefined || isKnownTo(value, seen);
    };
    const having = regions.filter((region) => region === options.region || keys.every((key) => hasKey(region, key)));
    return !isMet(view.quorumOf(call.regions), having, view.electorate);
  }

  /** Holds the response until enough regions have all that this region has, like the second phase of a read in ABD (Attiya et al. 1995). */
  #writeBack(open: OpenRequest, call: RegionCall, answer: Answer): null {
    const parked = this.#parts.park(open);
    this.#parked.push({ handle: open.handle, isServed: true });
    this.#wait(parked, call, { kind: 'everything', earlier: call.read?.reports, onDone: () => parked.answer(answer) });
    this.#atDeadline(parked, () => this.#unservedAnswer(parked.request));
    return null;
  }

  takeParked(): Effects['parked'] {
    return this.#parked.length === 0 ? noneParked : this.#parked.splice(0);
  }

  /**
   * Fetches the renewals that this region may lack, and then repeats the write without its condition. A duplicate of the
   * first attempt may still be on its way to the log, so only a fence can tell the outcome at the deadline.
   */
  #readBeforeClearing(open: OpenRequest, call: RegionCall): null {
    const parked = this.#parts.park(open);
    const { sparesHidden: _, after, ...request } = parked.request;
    const id = { ...assertPresent(request.id, 'a write has an ID'), retry: true };
    const proceed = (next: SubRequest): void => {
      if (parked.open) this.#parts.proceed(parked, next);
    };
    this.#wait(parked, call, { kind: 'read', onDone: () => proceed({ ...request, id, ...(after && { after }) }) });
    this.#parked.push({ handle: open.handle, isServed: false });
    if (request.timeoutMs === null) return null;
    const fence = (): void => proceed({ ...request, id, fenceOnly: true });
    this.#nodeContext.atDeadline(parked.sinceMs + request.timeoutMs, () => parked.open, fence);
    return null;
  }

  #awaitRemoteWrites(parked: OpenRequest, call: RegionCall, answer: Answer): void {
    const confirmed = this.#followFirstStep(parked, call);
    parked.regionCall = { ...call, firstStep: answer };
    this.#wait(parked, call, { kind: 'read', onDone: () => this.#beginSecondStep(parked) });
    this.#atDeadline(parked, () => this.#timeoutAnswer(answer, confirmed()));
  }

  /** Collects the regions that have a removal's first step, for the response at the deadline. */
  #followFirstStep(parked: OpenRequest, call: RegionCall): () => readonly RegionId[] {
    if (parked.request.timeoutMs === null) return () => [];
    const { rounds, view } = this.#parts;
    const keys = consistentKeysOf(call.operation) as readonly string[];
    const wait: RegionWait = {
      kind: 'write',
      keys,
      quorum: () => ({ ...view.quorumOf(call.regions), count: Infinity }),
      isOpen: () => parked.open,
      onDone: () => {},
    };
    rounds.begin(wait);
    return () => rounds.confirmedRegions(wait);
  }

  #beginSecondStep(parked: OpenRequest): void {
    if (!parked.open) return;
    const { after: _, tombstoneAt: _tombstone, missedAt: _miss, ...request } = parked.request;
    this.#parts.proceed(parked, { ...request, ...parked.regionCall?.secondSteps?.[0], isSecondStep: true });
  }

  /** The first step cannot be undone, so a second step that fails is repeated until the deadline. */
  #secondStepServed(open: OpenRequest, call: RegionCall, given: Answer): null {
    const answer = assertPresent(call.firstStep, 'a second step follows a first');
    const parked = this.#parts.park(open);
    if (given.kind !== 'key' || given.outcome !== 'applied') {
      this.#nodeContext.at(this.#nodeContext.now.monoMs + repeatStepMs, () => this.#beginSecondStep(parked));
      this.#atDeadline(parked, () => this.#timeoutAnswer(answer, []));
      return null;
    }
    const secondSteps = call.secondSteps?.slice(1) ?? [];
    const hasWritten = call.hasWritten === true || !hasMisses(given);
    parked.regionCall = { ...call, secondSteps, hasWritten };
    if (secondSteps.length > 0) this.#ready.push(parked);
    else if (call.waitsUntilMs === undefined) this.#awaitReplication(parked, call, { kind: 'everything', answer });
    else {
      const onDone = (): void => parked.answer(answer);
      if (!hasWritten || this.#waitBriefly(parked, call, { kind: 'write', onDone }) === null) onDone();
      else this.#nodeContext.at(call.waitsUntilMs, onDone);
    }
    return null;
  }

  #awaitReplication(
    parked: OpenRequest,
    call: RegionCall,
    { kind, answer }: { readonly kind: RoundPurpose; readonly answer: Answer },
  ): void {
    const onDone: RegionWait['onDone'] = (regions) => parked.answer(withRegions(answer, regions, false));
    const wait = this.#wait(parked, call, { kind, onDone });
    this.#atDeadline(parked, () => this.#timeoutAnswer(answer, this.#parts.rounds.confirmedRegions(wait)));
  }

  #timeoutAnswer(answer: Answer, confirmed: readonly RegionId[]): Answer {
    return withRegions(answer, [...new Set([this.#nodeContext.options.region, ...confirmed])].sort(), true);
  }

  #wait(open: OpenRequest, call: RegionCall, { kind, onDone, earlier }: Wait): RegionWait {
    const keys = consistentKeysOf(call.operation);
    const wait: RegionWait = {
      kind,
      keys: typeof keys === 'string' || keys.length === 0 ? null : keys,
      quorum: () => this.#parts.view.quorumOf(call.regions),
      isOpen: () => open.open,
      onDone,
      earlier,
    };
    this.#parts.rounds.begin(wait);
    return wait;
  }

  #atDeadline(open: OpenRequest, timeoutAnswer: () => Answer): void {
    const { timeoutMs } = open.request;
    if (timeoutMs === null) return;
    this.#nodeContext.atDeadline(
      open.sinceMs + timeoutMs,
      () => open.open,
      () => {
        if (open.open) open.answer(timeoutAnswer());
      },
    );
  }

  /** The response to a call whose deadline passed before it was served. Only an earlier attempt can have applied it. */
  #unservedAnswer({ operation, id }: ClientRequest): Answer {
    if (operation.kind === 'list') return { kind: 'list', entries: [], next: null, timeout: true };
    if (isHistoryQuery(operation)) return timedOutQuery(operation);
    if (
      id === undefined ||
      (operation.kind !== 'swap' &&
        operation.kind !== 'txn' &&
        operation.kind !== 'update' &&
        operation.kind !== 'restore' &&
        operation.kind !== 'expire')
    )
      return timedOutRead;
    const { options, slices } = this.#nodeContext;
    const partition = slices.partitionOf(consistentKeysOf(operation)[0] ?? '') % slices.roots;
    const ticket = ticketText({ region: options.region, partition, ...id });
    return writeAnswer(operation.kind, ticket, { kind: id.retry ? 'undecided' : 'timedOut' });
  }
}

/** A barrier that limits its wait for the session covers only what this region has. */
function needsSession({ after }: ClientRequest): boolean {
  return after !== undefined && (!('waitMs' in after) || after.waitMs === null);
}

function acceptsRegionsOption(operation: Operation): boolean {
  if ('consistent' in operation) return operation.consistent && operation.kind !== 'program';
  return operation.kind === 'receipt'
    ? operation.wait
    : ['swap', 'txn', 'restore', 'purge', 'replicated'].includes(operation.kind);
}

/** True for reads and conditional writes. */
function readsFirst({ operation, isCurrentCaller }: RegionCall): boolean {
  if (operation.kind === 'txn' && isCurrentCaller === true) return dependsOnState(operation);
  if (operation.kind !== 'update')
    return ['get', 'read', 'list', 'history', 'range', 'swap', 'txn', 'expire'].includes(operation.kind);
  return operation.change.type === 'boundedCounter' && operation.change.action === 'take';
}

/** False for a transaction that only writes. */
function dependsOnState({ compares, then }: Extract<Operation, { kind: 'txn' }>): boolean {
  return compares.length > 0 || then.length === 0 || then.some((step) => isReadStep(step) || isTake(step));
}

/** True for the response to a read or a failed condition. */
function showsState(answer: Answer): boolean {
  if (answer.kind === 'key') return !answer.timeout && (answer.outcome ?? 'refused') === 'refused';
  if (answer.kind === 'txn') return answer.outcome === 'applied';
  return (answer.kind === 'list' || answer.kind === 'history' || answer.kind === 'range') && !answer.timeout;
}

/** True for the writes that read first only if they would clear a hidden value. */
function readsIfHidden(call: RegionCall): boolean {
  const { operation } = call;
  if (operation.kind === 'restore') return operation.mode === 'create' || operation.mode === 'update';
  return operation.kind === 'set' || ((operation.kind === 'update' || operation.kind === 'txn') && !readsFirst(call));
}

/**
 * The kind of replication that the response must wait for, or null if nothing was written. A removal writes nothing for
 * a value that a third region has already removed, so it waits for that region's log too.
 */
function replicationOf({ operation, isCurrentCaller }: RegionCall, answer: Answer): RoundPurpose | null {
  switch (answer.kind) {
    case 'key':
      if (answer.outcome !== 'applied') return null;
      return isRemoval(operation) || (operation.kind === 'swap' && operation.newValue === null)
        ? 'everything'
        : 'write';
    case 'txn': {
      if (operation.kind !== 'txn' || answer.outcome !== 'applied') return null;
      const branch = answer.succeeded ? operation.then : operation.otherwise;
      if (branch.some(isRemovalStep)) return 'everything';
      if (branch.every(isReadStep)) return null;
      // A read or a failed condition may show the write of a third region.
      return isCurrentCaller === true && (!answer.succeeded || branch.some(isReadStep)) ? 'everything' : 'transaction';
    }
    case 'receipt':
      // A superseded write is represented by its winner, which may be in the log of any region.
      return answer.state === 'accepted' || answer.state === 'rejected' ? null : 'everything';
    case 'replicated':
      return 'everything';
    default:
      return null;
  }
}

function withRegions(answer: Answer, replicatedTo: readonly RegionId[], timeout: boolean): Answer {
  return { ...answer, replicatedTo, timeout, ...(answer.kind === 'key' && { valid: !timeout }) } as Answer;
}
