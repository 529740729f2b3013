import {
  noKey,
  prefixInterval,
  type Answer,
  type Condition,
  type FrontEndCall,
  type FrontEndCaller,
  type KeyState,
  type ProgramAnswer,
  type ProgramStep,
} from '@skerry/api';
import { noBytes } from '../codec/wire.ts';
import { checkOutcome, errorOf, EtcdError } from '../errors.ts';
import type { LockRequest, LockResponse, ResponseHeader, UnlockRequest, UnlockResponse } from '../generated/rpc.ts';
import { keyOf, leaseName } from './keys.ts';
import { newLeaseId } from './lease.ts';
import type { AnswerOf, Operation, UnaryCall } from './service.ts';
import { checkDelete, entriesOf, headerOfProgram } from './writes.ts';

/*
 * etcd's Lock service. Each contender puts the key NAME/LEASE, and the oldest key holds the lock. The Go client's mutex uses the same
 * keys, so the two exclude each other.
 */

/** A request without a lease gets one of this TTL, as in etcd. */
const defaultTtlMs = 60_000;
/** The client's deadline does not limit the steps of a contender, which must learn whether it has left a key behind. */
const stepTimeoutMs = Number.POSITIVE_INFINITY;

type LockCall = UnaryCall<LockRequest, LockResponse>;

export function lock(call: LockCall): void {
  new Contender(call)
    .acquire()
    .then((response) => call.respond(response))
    .catch((error: unknown) => call.end(call.member.errorFor(error)));
}

export function unlock(call: UnaryCall<UnlockRequest, UnlockResponse>): void {
  checkDelete(call.request);
  const steps = [{ kind: 'delete', interval: { key: keyOf(call.request.key) } }] as const;
  call.ask({ kind: 'program', steps, consistent: true }, (_, answer: ProgramAnswer) =>
    call.respond({ header: headerOfProgram(call.member, answer) }),
  );
}

/** The queue of a lock at one revision, as a contender sees it. */
interface Position {
  readonly header: ResponseHeader;
  readonly revision: number;
  readonly own: KeyState | undefined;
  /** The youngest key that is older than the contender's. */
  readonly ahead: KeyState | undefined;
}

/** One `Lock` call. */
class Contender {
  readonly #call: LockCall;
  /** For the steps after the first. A refusal would cost the contender its place, or leave its key in the queue. */
  readonly #patientCaller: FrontEndCaller;
  readonly #prefix: string;
  readonly #leaseId: bigint;
  readonly #key: string;
  /** Why the call waits no longer: its client has gone, or its token is no longer valid. */
  #endedBy: EtcdError | null = null;
  /** Revokes the lease that was granted for this call, if there is one. */
  #revokeLease: (() => Promise<void>) | null = null;
  /** Ends the current step of the wait. */
  #interrupt: ((error: EtcdError) => void) | null = null;
  /** The latest operation, which is canceled when the wait fails. */
  #operation: FrontEndCall | null = null;

  constructor(call: LockCall) {
    const { name, lease } = call.request;
    this.#call = call;
    this.#patientCaller = call.caller.whenLimited('delay');
    this.#prefix = `${keyOf(name)}/`;
    this.#leaseId = lease === 0n ? newLeaseId() : lease;
    this.#key = this.#prefix + this.#leaseId.toString(16);
    call.onEnd(() => this.#endWait(new EtcdError('UNKNOWN', 'context canceled')));
  }

  /** A call that fails removes its key and its own lease before it responds. */
  async acquire(): Promise<LockResponse> {
    const { lockPlaces } = this.#call.member;
    const place = lockPlaces.enter(this.#key);
    let isGranted = false;
    try {
      const { isNew, createRevision, header, isFirst } = await this.#enqueue();
      place.queued = { createRevision, remove: this.#cleanup(this.#removal(createRevision)) };
      // A repeated call of the holder must not release the lock, even if its client has gone.
      const holdsLock = isFirst && (!isNew || this.#endedBy === null);
      const response = { header: holdsLock ? header : await this.#untilFirst(createRevision), key: this.#key };
      place.grantedRevision = createRevision;
      isGranted = true;
      return response;
    } finally {
      this.#operation?.cancel();
      await lockPlaces.leave(this.#key, place);
      if (!isGranted) await this.#revokeLease?.();
    }
  }

  async #enqueue(): Promise<{ isNew: boolean; isFirst: boolean; createRevision: number; header: ResponseHeader }> {
    const key = this.#key;
    const lease = leaseName(this.#leaseId);
    let { caller } = this.#call;
    if (this.#call.request.lease === 0n) {
      const grant = { kind: 'leaseGrant', lease, ttlMs: defaultTtlMs, key: noKey } as const;
      checkOutcome((await this.#ask<AnswerOf<'lease'>>(caller, grant)).outcome);
      this.#revokeLease = this.#cleanup({ kind: 'leaseRevoke', lease, key: noKey });
      caller = this.#patientCaller;
    }
    const put = { kind: 'put', key, value: noBytes, lease } as const;
    const answer = await this.#run(caller, [
      { kind: 'read', read: { key, keysOnly: true } },
      { kind: 'branch', conditions: [this.#createdAt(0)], then: [put], otherwise: [] },
      { kind: 'read', read: { ...prefixInterval(this.#prefix), sortBy: 'createRevision', limit: 1, keysOnly: true } },
    ]);
    const header = headerOfProgram(this.#call.member, answer);
    const [existing] = entriesOf(answer.results[0]).entries;
    const [holder] = entriesOf(answer.results.at(-1)).entries;
    const createRevision = existing?.createRevision ?? answer.revision;
    return { isNew: existing === undefined, isFirst: holder?.key === key, createRevision, header };
  }

  async #untilFirst(createRevision: number): Promise<ResponseHeader> {
    // No event marks the expiry of a token.
    this.#call.everyTick(() => {
      const problem = this.#call.caller.problem();
      if (problem !== null) this.#endWait(errorOf({ kind: 'error', ...problem }, this.#call.hasToken));
    });
    for (;;) {
      const { header, revision, own, ahead } = await this.#unlessEnded(() => this.#position(createRevision));
      if (own?.createRevision !== createRevision) throw new EtcdError('UNKNOWN', 'mutex: session is expired');
      if (ahead === undefined) return header;
      await this.#unlessEnded(() => this.#untilChanged(ahead.key, revision + 1));
    }
  }

  #endWait(error: EtcdError): void {
    this.#endedBy ??= error;
    this.#interrupt?.(error);
  }

  /** Runs a step of the wait, and rejects as soon as the wait has ended. */
  #unlessEnded<T>(step: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#interrupt = reject;
      if (this.#endedBy !== null) reject(this.#endedBy);
      else step().then(resolve, reject);
    });
  }

  async #position(createRevision: number): Promise<Position> {
    const older = { ...prefixInterval(this.#prefix), maxCreateRevision: createRevision - 1 };
    const answer = await this.#run(this.#patientCaller, [
      { kind: 'read', read: { key: this.#key, keysOnly: true } },
      { kind: 'read', read: { ...older, sortBy: 'createRevision', descending: true, limit: 1, keysOnly: true } },
    ]);
    const header = headerOfProgram(this.#call.member, answer);
    const [own, ahead] = answer.results.map((result) => entriesOf(result).entries[0]);
    return { header, revision: answer.revision, own, ahead };
  }

  /** Also resolves when a compaction hides the changes. */
  #untilChanged(key: string, fromRevision: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const watch = this.#patientCaller.call({ kind: 'changes', key, fromRevision, keysOnly: true }, null, {
        onAnswer: (answer) => {
          if (answer.kind === 'changes' && answer.events.length === 0) return;
          watch.cancel();
          if (answer.kind === 'error') reject(errorOf(answer, this.#call.hasToken));
          else resolve();
        },
      });
      this.#operation = watch;
    });
  }

  /**
   * Prepares an operation that undoes the step that has just succeeded, whatever becomes of the token. If it fails, the key ends with
   * its lease. No rate limit delays it, which would let a delete hit the key after a retry of the call has taken it over.
   */
  #cleanup(operation: Operation): () => Promise<void> {
    const caller = this.#call.caller.forCleanup();
    return () => new Promise((resolve) => void caller.call(operation, stepTimeoutMs, { onAnswer: () => resolve() }));
  }

  #removal(createRevision: number): Operation {
    const remove = { kind: 'delete', interval: { key: this.#key }, onlyIf: this.#createdAt(createRevision) } as const;
    return { kind: 'program', steps: [remove], consistent: true };
  }

  #createdAt(revision: number): Condition {
    return { interval: { key: this.#key }, relation: '=', operand: { kind: 'createRevision', number: revision } };
  }

  #run(caller: FrontEndCaller, steps: readonly ProgramStep[]): Promise<ProgramAnswer> {
    return this.#ask(caller, { kind: 'program', steps, consistent: true });
  }

  async #ask<Result extends Answer>(caller: FrontEndCaller, operation: Operation): Promise<Result> {
    const answer = await new Promise<Answer>((onAnswer) => {
      this.#operation = caller.call(operation, stepTimeoutMs, { onAnswer });
    });
    if (answer.kind === 'error') throw errorOf(answer, this.#call.hasToken);
    return answer as Result;
  }
}
