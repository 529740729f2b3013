import { refusal } from '../errors.ts';
import type {
  HealthCheckRequest,
  HealthCheckResponse,
  HealthListRequest,
  HealthListResponse,
} from '../generated/rpc.ts';
import type { Member } from '../member.ts';
import type { StreamCall, StreamHandler, UnaryCall } from './service.ts';

/* The gRPC health service. As in etcd, it needs no token, knows only the empty service name, and does not depend on a leader. */

const servingStatus = { serving: 1, notServing: 2, serviceUnknown: 3 } as const;

function statusOf(member: Member, service: string): number {
  if (service !== '') return servingStatus.serviceUnknown;
  return member.unavailable() === null ? servingStatus.serving : servingStatus.notServing;
}

export function healthCheck(call: UnaryCall<HealthCheckRequest, HealthCheckResponse>): void {
  const status = statusOf(call.member, call.request.service);
  if (status === servingStatus.serviceUnknown)
    throw refusal('NOT_FOUND', 'unknown service; check the empty service name');
  call.respond({ status });
}

export function healthList(call: UnaryCall<HealthListRequest, HealthListResponse>): void {
  call.respond({ statuses: [{ key: '', value: { status: statusOf(call.member, '') } }] });
}

/** One `Watch` call, which sends the status and then each change of it. */
export class HealthStream implements StreamHandler<HealthCheckRequest> {
  readonly isBusy = false;
  readonly #call: StreamCall<HealthCheckResponse>;
  #service: string | null = null;
  #sentStatus: number | null = null;

  constructor(call: StreamCall<HealthCheckResponse>) {
    this.#call = call;
  }

  onRequest({ service }: HealthCheckRequest): void {
    this.#service ??= service;
    this.onTick();
  }

  onRequestsEnd(): void {
    if (this.#service === null) throw refusal('INVALID_ARGUMENT', 'the call has no request message');
  }

  onTick(): void {
    if (this.#service === null) return;
    const status = statusOf(this.#call.member, this.#service);
    if (status === this.#sentStatus) return;
    this.#sentStatus = status;
    this.#call.send({ status });
  }

  onDrain(): void {}

  onEnd(): void {}
}
