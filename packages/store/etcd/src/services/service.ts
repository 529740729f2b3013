import type { Answer, ClientRequest, ErrorCode, FrontEndCaller } from '@skerry/api';
import type { Method } from '../codec/schema.ts';
import type { EtcdError } from '../errors.ts';
import type { Member } from '../member.ts';

export type Operation = ClientRequest['operation'];
export type AnswerOf<Kind extends Answer['kind']> = Extract<Answer, { readonly kind: Kind }>;

/** A call as a service sees it, over gRPC or JSON. A service fails a call by throwing an {@link EtcdError}. */
interface ServedCall {
  readonly member: Member;
  readonly caller: FrontEndCaller;
  readonly hasToken: boolean;
  /** The client's deadline, which applies to each operation of the node. It is Infinity if the client has none. */
  readonly timeoutMs: number;
  /** Ends the call, with success if `error` is null. Does nothing once the call has ended. */
  end(error: EtcdError | null): void;
}

export interface UnaryCall<Request, Response> extends ServedCall {
  readonly request: Request;
  /** Sends an operation to the node. Its response goes to `next`, but an error other than `expected` fails the call. */
  ask<Result extends Answer>(
    operation: Operation,
    next: (call: UnaryCall<Request, Response>, answer: Result) => void,
    expected?: ErrorCode,
  ): void;
  /** Later operations use this caller, which has a token, instead of the one that the call came with. */
  useCaller(caller: FrontEndCaller): void;
  /** Calls `listener` when the call ends for any reason, such as a client that has gone. */
  onEnd(listener: () => void): void;
  /** Calls `listener` twice a second. */
  everyTick(listener: () => void): void;
  respond(response: Response): void;
}

export interface StreamCall<Response> extends ServedCall {
  /** Shared by the streams of one connection. */
  readonly connection: { watchCount: number };
  /** The client is behind in reading. No request is delivered, and the handler should produce no more until `onDrain`. */
  readonly isCongested: boolean;
  send(response: Response): void;
  /** Delivers the requests that have waited while the handler was busy. */
  readRequests(): void;
}

export interface StreamHandler<Request> {
  /** While this is true, the next request waits. */
  readonly isBusy: boolean;
  onRequest(request: Request): void;
  /** The client sends no more requests. */
  onRequestsEnd(): void;
  onDrain(): void;
  /** Is called twice a second, and once more before a stop ends the call. */
  onTick?(): void;
  /** The call has ended, for any reason. */
  onEnd(): void;
}

/** How a method is served. The transports treat all message types alike. */
export type Route<Request = unknown, Response = unknown> =
  | {
      readonly kind: 'unary';
      readonly method: Method<Request, Response>;
      serve(this: void, call: UnaryCall<Request, Response>): void;
    }
  | {
      readonly kind: 'stream';
      readonly method: Method<Request, Response>;
      open(this: void, call: StreamCall<Response>): StreamHandler<Request>;
    };
