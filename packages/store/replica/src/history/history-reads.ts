import { Fifo, type PartitionId } from '@skerry/base';
import { intervalOf, shareList, type Answer, type RangeOperation, type KeyInterval } from '@skerry/api';
import { TrimmedMeanwhile, type Steps } from '../state/history/reader.ts';
import { buildBlocks } from '../state/history/block-reads.ts';
import { stateBytes } from '../state/history/selection.ts';
import type { Responder } from '../node/responder.ts';
import type { NodeContext } from '../node/node-context.ts';
import { errorAnswer } from '../writes/answers.ts';
import { mergeQuery, timedOutQuery, type HistoryQuery } from './history-pages.ts';
import { answerQuery } from './history-queries.ts';
import {
  answerOf,
  readInterval,
  readKey,
  whenReadable,
  whenWithoutQuorum,
  type IntervalOutcome,
} from './interval-reads.ts';
import type { HeldBytes } from './interval-selection.ts';
import { whenLinearized } from '../reads/lists.ts';
import type { ReadCache } from '../reads/read-cache.ts';
import { refusalOfRevisions, whenHistoryBegun } from './revisions.ts';
import { SuccessorHints } from './successor-hints.ts';
import type { ReadableReplica } from '../reads/readable-replica.ts';

interface Call {
  readonly timeoutMs: number | null;
  readonly responder: Responder;
}

interface Caller {
  readonly responder: Responder;
  /** The read was not linearized. */
  readonly isLocal: boolean;
}

type Read = (held: HeldBytes) => Steps<Answer | IntervalOutcome>;

interface Job {
  readonly steps: Steps<void>;
  readonly held: HeldBytes;
}

/**
 * Once the unfinished reads hold this many bytes, they run sequentially, so that many large reads cannot exhaust the
 * memory.
 */
const heldBytesMax = 32 * 1_024 * 1_024;

/**
 * Serves history queries. A query that exceeds the turn's time budget continues later, round-robin with the others.
 * Identical queries share one job, which reads once for all callers that arrived before that read began.
 */
export class HistoryReads {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly ReadableReplica[];
  readonly #cache: ReadCache;
  readonly #hints = new SuccessorHints();
  readonly #jobs: Fifo<Job> = new Fifo();
  /** For each job, the callers that wait for its next read. */
  readonly #waiting: Map<string, Caller[]> = new Map();
  readonly #startedMs: number;
  /** The bytes that all unfinished jobs hold. */
  #heldBytes = 0;

  constructor(nodeContext: NodeContext, replicas: readonly ReadableReplica[], cache: ReadCache) {
    this.#nodeContext = nodeContext;
    this.#cache = cache;
    this.#replicas = replicas;
    this.#startedMs = nodeContext.now.monoMs;
  }

  get isBehind(): boolean {
    return this.#jobs.size > 0;
  }

  read(operation: HistoryQuery, scope: readonly PartitionId[], call: Call): void {
    if (operation.kind === 'range' && operation.select !== undefined) return this.#select(operation, call);
    const { timeoutMs, responder } = call;
    const nodeContext = this.#nodeContext;
    if (
      operation.kind === 'range' &&
      operation.prefix &&
      operation.revision !== undefined &&
      nodeContext.slices.count > 1
    )
      return responder.answer(
        errorAnswer('BAD_REQUEST', 'each partition counts its own revisions, so read a prefix at a time instead'),
      );
    const begin = (): void =>
      this.#joinOrStartJob(JSON.stringify([operation, scope]), { responder, isLocal: false }, () =>
        this.#answer(operation, scope),
      );
    if (timeoutMs !== null)
      nodeContext.atDeadline(nodeContext.now.monoMs + timeoutMs, responder.isOpen, () =>
        responder.answer(timedOutQuery(operation)),
      );
    if (operation.kind !== 'historyStatus' && !operation.consistent) return begin();
    const replicas = scope.map((id) => this.#replicas[id] as ReadableReplica);
    const keys = operation.kind === 'historyStatus' ? [] : operation.prefix ? operation.key : [operation.key];
    const revisionsIn = operation.kind === 'historyStatus' ? [] : currentIntervalsOf(operation);
    whenLinearized(replicas, keys, { run: begin, isOpen: responder.isOpen, revisionsIn });
  }

  /**
   * Builds the index for counts and last changes. Only the etcd and Consul front ends need it, and they require one partition. A node
   * without a front end needs it once it has applied their transactions.
   */
  tick(): void {
    if (this.isIndexing) buildBlocks((this.#replicas[0] as ReadableReplica).state);
  }

  get isIndexing(): boolean {
    const { options, slices } = this.#nodeContext;
    if (slices.count !== 1) return false;
    const { blocks } = (this.#replicas[0] as ReadableReplica).state.values.history;
    return (options.hasFrontEnd === true || blocks.isWanted) && blocks.hasStep;
  }

  flush(): void {
    for (let job = this.#jobs.peek(); job !== undefined; job = this.#jobs.peek()) {
      this.#heldBytes -= job.held.bytes;
      if (job.steps.next().done === true) this.#jobs.shift();
      else {
        this.#heldBytes += job.held.bytes;
        if (this.#heldBytes <= heldBytesMax) {
          this.#jobs.shift();
          this.#jobs.push(job);
        }
      }
      if (!this.#nodeContext.mayRespond || !this.#nodeContext.hasTime()) return;
    }
  }

  #joinOrStartJob(name: string, caller: Caller, read: Read): void {
    if (this.#waiting.get(name)?.push(caller) !== undefined) return;
    const waiting = [caller];
    const held = { bytes: 0 };
    this.#waiting.set(name, waiting);
    this.#jobs.push({ steps: this.#serve(name, waiting, { read, held }), held });
  }

  *#serve(
    name: string,
    waiting: Caller[],
    { read, held }: { readonly read: Read; readonly held: HeldBytes },
  ): Steps<void> {
    while (waiting.length > 0) {
      const callers = waiting.splice(0);
      const outcome = yield* whileWanted(read(held), callers);
      if (outcome !== null) yield* this.#respond(outcome, callers);
      held.bytes = 0;
    }
    this.#waiting.delete(name);
  }

  *#respond(outcome: Answer | IntervalOutcome, callers: readonly Caller[]): Steps<void> {
    const entries = !('kind' in outcome) || outcome.kind === 'range' ? outcome.entries : [];
    const bytes = entries.reduce((sum, entry) => sum + stateBytes(entry), 0);
    if (callers.length > 1) shareList(entries);
    for (const [at, { responder, isLocal }] of callers.entries()) {
      if (at > 0 && !this.#nodeContext.mayRespond) yield;
      responder.answer('kind' in outcome ? outcome : answerOf(this.#replicas[0] as ReadableReplica, outcome, isLocal));
      this.#nodeContext.countResponse(bytes);
    }
  }

  #select(operation: RangeOperation, { timeoutMs, responder }: Call): void {
    const nodeContext = this.#nodeContext;
    whenHistoryBegun(this.#replicas[0] as ReadableReplica, responder.isOpen, () =>
      this.#beginSelect(operation, responder),
    );
    if (timeoutMs !== null && responder.isOpen())
      nodeContext.atDeadline(nodeContext.now.monoMs + timeoutMs, responder.isOpen, () =>
        responder.answer(timedOutQuery(operation)),
      );
  }

  #beginSelect(operation: RangeOperation, responder: Responder): void {
    const refusal = refusalOfRevisions(this.#replicas[0] as ReadableReplica);
    if (refusal !== null) return responder.answer(refusal);
    let hasBegun = false;
    const begin = (isLocal: boolean): void => {
      if (hasBegun) return;
      hasBegun = true;
      const answer = readKey(this.#replicas[0] as ReadableReplica, operation, isLocal);
      if (answer !== null) return responder.answer(answer);
      this.#joinOrStartJob(JSON.stringify(operation), { responder, isLocal }, (held) =>
        this.#readWithRestarts(0, (one) => readInterval(one, operation, { cache: this.#cache, held })),
      );
    };
    if (!operation.consistent) return begin(true);
    const replica = this.#replicas[0] as ReadableReplica;
    const { isOpen } = responder;
    const run = (): void =>
      replica.expiryBarrier.whenPublished(currentIntervalsOf(operation), { run: () => begin(false), isOpen });
    whenReadable(replica, intervalOf(operation), { run, isOpen });
    if (operation.orStale === true) whenWithoutQuorum(replica, this.#startedMs, { run: () => begin(true), isOpen });
  }

  *#answer(operation: HistoryQuery, scope: readonly PartitionId[]): Steps<Answer> {
    const partitionCount = this.#nodeContext.slices.all().length;
    const answers: Answer[] = [];
    for (const id of scope) {
      const answer = yield* this.#readWithRestarts(id, ({ state }) =>
        answerQuery(state, operation, { partitionCount, nowMs: this.#nodeContext.clocks.wallMs(), hints: this.#hints }),
      );
      if (answer.kind === 'error') return answer;
      answers.push(answer);
    }
    return mergeQuery(operation, answers, partitionCount);
  }

  /** Starts again if a snapshot replaces the state, or trimming overtakes the read. */
  *#readWithRestarts<Result>(id: number, read: (replica: ReadableReplica) => Steps<Result>): Steps<Result> {
    for (; ; yield) {
      const replica = this.#replicas[id] as ReadableReplica;
      const { state } = replica;
      const { generation } = state.header.history;
      const steps = read(replica);
      try {
        while (state === this.#replicas[id]?.state && generation === state.header.history.generation) {
          const step = steps.next();
          if (step.done === true) return step.value;
          yield;
        }
      } catch (error) {
        if (!(error instanceof TrimmedMeanwhile)) throw error;
      }
    }
  }
}

/** Runs `steps`, but returns null as soon as all callers have cancelled. */
function* whileWanted<Result>(steps: Steps<Result>, callers: Caller[]): Steps<Result | null> {
  for (; ; yield) {
    while (callers.at(-1)?.responder.isOpen() === false) callers.pop();
    if (callers.length === 0) return null;
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** The keys whose current state a query shows. A read at a revision never consults a clock. */
function currentIntervalsOf(operation: Exclude<HistoryQuery, { kind: 'historyStatus' }>): KeyInterval[] {
  const isPast = operation.kind === 'range' && operation.revision !== undefined && !operation.changedOnly;
  return isPast ? [] : [intervalOf(operation)];
}
