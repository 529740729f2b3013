import { currentRelease, defaultTiming, type Answer, type ClientRequest, type Seen } from '@skerry/replica';
import { HttpApi } from '../http/http-api.ts';
import { defaultClientLimits, type ClientLimits } from '../../../node/src/clients/limits.ts';
import { Origins } from '../network/origins.ts';
import { OpenRequests } from '../../../node/src/requests/requests.ts';
import { silentLog } from '../../../node/src/testing/logs.ts';

/** Nothing cancels the `httpUnreadMs` timer of an injected request, so it must not fire in a later test file. */
export const scriptedLimits: ClientLimits = {
  ...defaultClientLimits,
  httpJsonBytesMax: 4_000,
  httpUnreadMs: 2 ** 31 - 1,
};

/** Runs the HTTP API against a scripted replica, without a socket. */
export class HttpApiHarness {
  readonly requests: ClientRequest[] = [];
  /** The number of canceled requests. */
  cancelled = 0;
  /** Error codes that were counted. */
  readonly codes: string[] = [];
  /** Produces the core's response. Null leaves the request open. */
  reply: (request: ClientRequest) => Answer | null;
  life = 0;
  hasGlobalConditions = false;
  seen: Seen = { version: 0, partitions: [] };
  clusterVersion: number = currentRelease;
  readonly api: HttpApi;
  readonly #handles: number[] = [];
  readonly #deliver: OpenRequests['deliver'];

  constructor(
    reply: HttpApiHarness['reply'],
    limits: Partial<ClientLimits> = {},
    allowedOrigins: readonly string[] = [],
  ) {
    this.reply = reply;
    const requests = new OpenRequests({
      request: (handle, request) => {
        this.requests.push(request);
        this.#handles.push(handle);
        setImmediate(() => {
          const answer = this.reply(request);
          if (answer !== null) requests.deliver([{ handle, answer }]);
        });
      },
      cancel: () => this.cancelled++,
      watchReady: () => {},
    });
    this.#deliver = (answers) => requests.deliver(answers);
    this.api = new HttpApi({
      version: '1.2.3',
      region: 'north',
      partitionCount: 4,
      limits: { ...scriptedLimits, ...limits },
      valueBytesMax: 1_000,
      rollbackLimits: () => ({ txnOperationsMax: 8, listLimitMax: 100, frameBytesMax: 4_000 }),
      requests,
      origins: new Origins(allowedOrigins),
      timing: defaultTiming,
      clusterNowMs: () => 1_700_000_000_000,
      life: () => this.life,
      seen: () => this.seen,
      hasOtherRegions: () => false,
      hasGlobalConditions: () => this.hasGlobalConditions,
      clusterVersion: () => this.clusterVersion,
      log: silentLog(),
      countRequest: () => {},
      countError: (code) => this.codes.push(code),
    });
    this.api.start();
  }

  /** Responds to the open request at index `at` of `requests`. */
  answer(at: number, answer: Answer): void {
    this.#deliver([{ handle: this.#handles[at] ?? -1, answer }]);
  }

  async call(
    method: 'GET' | 'PUT' | 'POST' | 'DELETE',
    url: string,
    { body, headers = {} }: { readonly body?: object | string; readonly headers?: Record<string, string> } = {},
  ): Promise<{ status: number; headers: Record<string, unknown>; body: unknown }> {
    const response = await this.api.app.inject({
      method,
      url,
      headers,
      ...(body === undefined ? {} : { payload: body }),
    });
    return {
      status: response.statusCode,
      headers: response.headers,
      body: response.body === '' ? null : (response.json() as unknown),
    };
  }
}
