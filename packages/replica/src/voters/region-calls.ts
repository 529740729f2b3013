import type { RegionId } from '@skerry/base';
import { ticketText, type Answer, type ClientRequest, type RegionCount } from '@skerry/api';
import { consistentKeysOf } from '../placement/scope.ts';
import type { RoundPurpose } from '../regions/link-message.ts';
import type { VoterSet } from '../state/regions/voter-record.ts';
import type { Effects, NodeAnswer, RequestHandle } from '../turn/replica-api.ts';
import { isHistoryQuery, timedOutQuery } from '../reads/history-pages.ts';
import type { Turn } from '../turn/turn.ts';
import { refusalOf, type Refusal } from '../turn/validate.ts';
import { errorAnswer, timedOutRead, writeAnswer } from '../writes/answers.ts';
import { majorityOf } from './agreement.ts';
import type { RegionWait, Rounds } from './rounds.ts';
import type { VoterView } from './voter-view.ts';

type Operation = ClientRequest['operation'];

/** The rest of the request path. */
export interface RequestPath {
  request(handle: RequestHandle, request: ClientRequest): void;
}

interface RegionCallsParts {
  readonly view: VoterView;
  readonly rounds: Rounds;
  readonly path: RequestPath;
}

interface Call {
  readonly handle: RequestHandle;
  /** Without `regions`. */
  readonly request: ClientRequest;
  readonly regions: RegionCount;
  readonly deadlineMs: number;
  /** Returns the response for a deadline that passes now; null while the request path has the call and keeps the deadline itself. */
  late: (() => NodeAnswer) | null;
}

/**
 * A consistent listing that begins after every key. It returns once the region has committed all that the session has written or seen,
 * its pending writes included.
 */
const barrier = { kind: 'list', prefix: '', after: '\u{10ffff}', limit: 1, consistent: true, keysOnly: true } as const;

const noneParked: Effects['parked'] = [];

/** Requests with the `regions` option. A read waits for other regions before it is served, and a write waits afterwards (I19). */
export class RegionCalls {
  readonly #turn: Turn;
  readonly #parts: RegionCallsParts;
  readonly #open: Map<RequestHandle, Call> = new Map();
  readonly #parked: Effects['parked'][number][] = [];

  constructor(turn: Turn, parts: RegionCallsParts) {
    this.#turn = turn;
    this.#parts = parts;
  }

  get openCount(): number {
    return this.#open.size;
  }

  request(handle: RequestHandle, { regions = 1, ...request }: ClientRequest): void {
    const { operation, timeoutMs } = request;
    const refusal = refusalOf(operation, this.#turn.options.limits) ?? this.#refusalOf(operation, regions);
    if (refusal !== null) return this.#turn.answer(handle, errorAnswer(refusal.code, refusal.detail));
    const deadlineMs = this.#turn.now.monoMs + (timeoutMs ?? Infinity);
    const call: Call = { handle, request, regions, deadlineMs, late: null };
    this.#open.set(handle, call);
    if (regions === 1 || !readsFirst(operation)) return this.#serve(call);
    call.late = () => this.#unserved(request);
    this.#wait(call, 'read', () => this.#serve(call));
  }

  cancel(handle: RequestHandle): void {
    if (this.#open.size > 0) this.#open.delete(handle);
  }

  /** Takes the responses that must wait for other regions out of a turn's responses. */
  holdBack(answers: Effects['answers']): Effects['answers'] {
    if (this.#open.size === 0) return answers;
    return answers.flatMap((given) => {
      const call = this.#open.get(given.handle);
      if (call === undefined) return [given];
      const answer = this.#served(call, given.answer);
      if (answer !== null) this.#open.delete(call.handle);
      return answer === null ? [] : [{ handle: call.handle, answer }];
    });
  }

  takeParked(): Effects['parked'] {
    return this.#parked.length === 0 ? noneParked : this.#parked.splice(0);
  }

  tick(): void {
    for (const call of this.#open.values())
      if (call.late !== null && this.#turn.now.monoMs >= call.deadlineMs) this.#answer(call, call.late());
  }

  #refusalOf(operation: Operation, regions: RegionCount): Refusal | null {
    const { view } = this.#parts;
    if (!takesRegions(operation))
      return {
        code: 'BAD_REQUEST',
        detail: 'regions applies only to consistent reads and writes, and to receipt.wait',
      };
    if (this.#open.size >= this.#turn.options.limits.requestsOpenMax)
      return {
        code: 'OVERLOADED',
        detail: 'too many calls wait for other regions; retry or raise limits.requestsOpenMax',
      };
    if (regions === 1) return null;
    if (view.hasOldNode)
      return { code: 'UPGRADE_FIRST', detail: 'regions requires version 0.3 on all nodes of this region' };
    const { set } = view;
    const count = set.version > 0 ? set.voters.length : view.otherRegions.length + 1;
    if (typeof regions === 'number' && regions > count)
      return {
        code: 'BAD_REQUEST',
        detail: `regions is ${regions}, but the cluster has only ${count} voting ${count === 1 ? 'region' : 'regions'}; see skerry region ls`,
      };
    const old = set.voters.filter(({ region }) => view.isOld(region)).map(({ region }) => region);
    if (readsFirst(operation) && old.length > 0 && count - old.length < quorumOf(regions, set))
      return { code: 'UPGRADE_FIRST', detail: `reading from other regions requires version 0.3 in ${old.join(', ')}` };
    return null;
  }

  #serve(call: Call): void {
    const { handle, request, deadlineMs } = call;
    call.late = null;
    const timeoutMs = request.timeoutMs === null ? null : Math.max(0, Math.ceil(deadlineMs - this.#turn.now.monoMs));
    const operation = request.operation.kind === 'replicated' ? barrier : request.operation;
    this.#parts.path.request(handle, { ...request, operation, timeoutMs });
  }

  /** Returns the final response, or null if the call now waits for other regions. */
  #served(call: Call, given: NodeAnswer): NodeAnswer | null {
    const { operation } = call.request;
    const isBarrier = operation.kind === 'replicated' && given.kind === 'list';
    if (isBarrier && (given.timeout || (given.behind === true && needsSession(call.request))))
      return { kind: 'replicated', replicatedTo: [], timeout: true };
    const answer: NodeAnswer = isBarrier ? { kind: 'replicated', replicatedTo: [], timeout: false } : given;
    const purpose = replicationOf(operation, answer);
    if (purpose === null) return answer;
    const own = this.#turn.options.region;
    if (call.regions === 1) return withRegions(answer, [own], false);
    const wait = this.#wait(call, purpose, (regions) => this.#answer(call, withRegions(answer, regions, false)));
    call.late = () => withRegions(answer, [...new Set([own, ...this.#parts.rounds.confirmed(wait)])].sort(), true);
    return null;
  }

  #wait(call: Call, kind: RoundPurpose, onDone: RegionWait['onDone']): RegionWait {
    const { operation } = call.request;
    const keys = consistentKeysOf(operation);
    const wait: RegionWait = {
      kind,
      keys: typeof keys === 'string' || keys.length === 0 ? null : keys,
      quorum: (set) => quorumOf(call.regions, set),
      isOpen: () => this.#open.get(call.handle) === call,
      onDone,
    };
    this.#parts.rounds.begin(wait);
    this.#parked.push({ handle: call.handle, isServed: kind !== 'read' });
    return wait;
  }

  #answer({ handle }: Call, answer: NodeAnswer): void {
    this.#open.delete(handle);
    this.#turn.answer(handle, answer);
  }

  /** The response to a call whose deadline passed before it was served. Only an earlier attempt can have applied it. */
  #unserved({ operation, id }: ClientRequest): Answer {
    if (operation.kind === 'list') return { kind: 'list', entries: [], next: null, timeout: true };
    if (isHistoryQuery(operation)) return timedOutQuery(operation);
    if (id === undefined || (operation.kind !== 'swap' && operation.kind !== 'txn' && operation.kind !== 'update'))
      return timedOutRead;
    const { options, slices } = this.#turn;
    const partition = slices.partitionOf(consistentKeysOf(operation)[0] ?? '') % slices.roots;
    const ticket = ticketText({ region: options.region, partition, ...id });
    return writeAnswer(operation.kind, ticket, { kind: id.retry ? 'undecided' : 'timedOut' });
  }
}

/** A barrier that limits its wait for the session covers only what this region has. */
function needsSession({ after }: ClientRequest): boolean {
  return after !== undefined && (!('waitMs' in after) || after.waitMs === null);
}

function quorumOf(regions: RegionCount, set: VoterSet): number {
  if (regions === 'majority') return majorityOf(set);
  return regions === 'all' ? set.voters.length : regions;
}

function takesRegions(operation: Operation): boolean {
  if ('consistent' in operation) return operation.consistent && operation.kind !== 'program';
  return operation.kind === 'receipt'
    ? operation.wait
    : ['swap', 'txn', 'purge', 'replicated'].includes(operation.kind);
}

/** True for reads and conditional writes. */
function readsFirst(operation: Operation): boolean {
  if (operation.kind !== 'update')
    return ['get', 'read', 'list', 'history', 'range', 'swap', 'txn'].includes(operation.kind);
  return operation.change.type === 'boundedCounter' && operation.change.action === 'take';
}

/** What must reach other regions before the response leaves; null: nothing was written. */
function replicationOf(operation: Operation, answer: NodeAnswer): RoundPurpose | null {
  switch (answer.kind) {
    case 'key':
      return answer.outcome === 'applied' ? 'write' : null;
    case 'txn': {
      if (operation.kind !== 'txn' || answer.outcome !== 'applied') return null;
      const branch = answer.succeeded ? operation.then : operation.otherwise;
      return branch.some(({ kind }) => kind !== 'get') ? 'transaction' : null;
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

function withRegions(answer: NodeAnswer, replicatedTo: readonly RegionId[], timeout: boolean): NodeAnswer {
  return { ...answer, replicatedTo, timeout, ...(answer.kind === 'key' && { valid: !timeout }) } as NodeAnswer;
}
