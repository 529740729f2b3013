import { randomBytes } from 'node:crypto';
import {
  leaseNumber,
  leaseTtlMsMax,
  noKey,
  type Answer,
  type FrontEndCall,
  type FrontEndCaller,
  type LeasesAnswer,
} from '@skerry/api';
import { checkOutcome, errorOf, knownError } from '../errors.ts';
import type {
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseLeasesRequest,
  LeaseLeasesResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
} from '../generated/rpc.ts';
import { leaseName, leasePrefix } from './keys.ts';
import { revisionProbe } from './range.ts';
import type { AnswerOf, Operation, StreamCall, StreamHandler, UnaryCall } from './service.ts';

/** etcd raises a shorter TTL to this. */
const ttlSecondsMin = 2;
/** Renewals that one stream may have in progress. */
const renewalsMax = 256;

export function leaseGrant(call: UnaryCall<LeaseGrantRequest, LeaseGrantResponse>): void {
  const ttl = Math.max(call.request.ttl, ttlSecondsMin);
  if (ttl * 1_000 > leaseTtlMsMax) throw knownError('ttlTooLarge', 'the longest TTL is one year');
  const id = call.request.id === 0n ? newLeaseId() : call.request.id;
  const grant = { kind: 'leaseGrant', lease: leaseName(id), ttlMs: ttl * 1_000, key: noKey } as const;
  call.ask(grant, (_, answer: AnswerOf<'lease'>) => {
    checkOutcome(answer.outcome);
    call.respond({ header: call.member.header(answer.revision ?? 0), id, ttl });
  });
}

/** Below 2^53, so that clients that read JSON numbers as doubles do not round it. */
export function newLeaseId(): bigint {
  return randomBytes(8).readBigUInt64BE() >> 11n || 1n;
}

export function leaseRevoke(call: UnaryCall<LeaseRevokeRequest, LeaseRevokeResponse>): void {
  call.ask({ kind: 'leaseRevoke', lease: leaseName(call.request.id), key: noKey }, (_, answer: AnswerOf<'lease'>) => {
    checkOutcome(answer.outcome);
    call.respond({ header: call.member.header(answer.revision ?? 0) });
  });
}

export function leaseTimeToLive(call: UnaryCall<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse>): void {
  const { id, keys: wantsKeys } = call.request;
  const limit = wantsKeys ? call.member.host.limits().listLimitMax : 0;
  const keys: string[] = [];
  const readPage = (after: string): void =>
    call.ask({ kind: 'leases', name: leaseName(id), prefix: false, after, limit, consistent: true }, onPage);
  const onPage = (_: unknown, { entries: [lease], next, revision, timeout }: LeasesAnswer): void => {
    if (timeout) throw knownError('timeout');
    const header = call.member.header(revision);
    if (lease === undefined) return call.respond({ header, id, ttl: -1 });
    for (const key of lease.keys ?? []) keys.push(key);
    if (wantsKeys && next !== null) return readPage(next);
    call.respond({ header, id, ttl: secondsOf(lease.remainingMs), grantedTtl: secondsOf(lease.ttlMs), keys });
  };
  readPage('');
}

export function leaseLeases(call: UnaryCall<LeaseLeasesRequest, LeaseLeasesResponse>): void {
  const limit = call.member.host.limits().listLimitMax;
  const leases: { readonly id: bigint }[] = [];
  const readPage = (after: string): void =>
    call.ask({ kind: 'leases', name: leasePrefix, prefix: true, after, limit, consistent: true }, onPage);
  const onPage = (_: unknown, { entries, next, revision, timeout }: LeasesAnswer): void => {
    if (timeout) throw knownError('timeout');
    for (const { lease } of entries) {
      const id = leaseNumber(lease);
      // A native client can give its lease any name with this prefix.
      if (id !== 0n && leaseName(id) === lease) leases.push({ id });
    }
    if (next === null) call.respond({ header: call.member.header(revision), leases });
    else readPage(next);
  };
  readPage('');
}

function secondsOf(ms: number): number {
  return Math.floor(ms / 1_000);
}

interface Renewal {
  readonly id: bigint;
  operation: FrontEndCall | null;
  response: LeaseKeepAliveResponse | null;
}

/** One `LeaseKeepAlive` call. It renews leases concurrently, and responds in the order of the requests. */
export class KeepAliveStream implements StreamHandler<LeaseKeepAliveRequest> {
  readonly #call: StreamCall<LeaseKeepAliveResponse>;
  /** One refused call would end the stream, and with it the renewals of all its leases. */
  readonly #caller: FrontEndCaller;
  readonly #renewals: Renewal[] = [];
  #hasMoreRequests = true;

  constructor(call: StreamCall<LeaseKeepAliveResponse>) {
    this.#call = call;
    this.#caller = call.caller.whenLimited('serve');
  }

  get isBusy(): boolean {
    return this.#renewals.length >= renewalsMax;
  }

  onRequest({ id }: LeaseKeepAliveRequest): void {
    const renewal: Renewal = { id, operation: null, response: null };
    this.#renewals.push(renewal);
    this.#ask(renewal, { kind: 'leaseKeepAlive', lease: leaseName(id), key: noKey });
  }

  onRequestsEnd(): void {
    this.#hasMoreRequests = false;
    this.#sendResponses();
  }

  onDrain(): void {}

  onEnd(): void {
    for (const { operation } of this.#renewals.splice(0)) operation?.cancel();
  }

  #ask(renewal: Renewal, operation: Operation): void {
    const { member, timeoutMs } = this.#call;
    renewal.operation = this.#caller.call(operation, timeoutMs, {
      onAnswer: (answer) => {
        try {
          this.#onAnswer(renewal, answer);
        } catch (error) {
          this.#call.end(member.errorFor(error));
        }
      },
    });
  }

  #onAnswer(renewal: Renewal, answer: Answer): void {
    const { member, hasToken } = this.#call;
    if (answer.kind === 'error') {
      if (answer.code !== 'LEASE_NOT_FOUND') throw errorOf(answer, hasToken);
      return this.#ask(renewal, revisionProbe(false));
    }
    if (answer.kind === 'lease') {
      checkOutcome(answer.outcome);
      renewal.response = { header: member.header(answer.revision ?? 0), id: renewal.id, ttl: secondsOf(answer.ttlMs) };
    } else if (answer.kind === 'range') {
      // A TTL of 0 tells the client that its lease has ended.
      renewal.response = { header: member.header(answer.summary?.revision ?? 0), id: renewal.id, ttl: 0 };
    } else throw new Error(`a renewal got the response ${answer.kind}`);
    this.#sendResponses();
    this.#call.readRequests();
  }

  #sendResponses(): void {
    for (let first = this.#renewals[0]; first?.response != null; first = this.#renewals[0]) {
      this.#renewals.shift();
      this.#call.send(first.response);
    }
    if (!this.#hasMoreRequests && this.#renewals.length === 0) this.#call.end(null);
  }
}
