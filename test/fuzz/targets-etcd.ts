import { requestOfJson } from '../../packages/store/etcd/src/codec/json.ts';
import { EtcdError } from '../../packages/store/etcd/src/errors.ts';
import { methods } from '../../packages/store/etcd/src/generated/rpc.ts';
import { grpcRoutes } from '../../packages/store/etcd/src/services/routes.ts';
import type { Route, UnaryCall } from '../../packages/store/etcd/src/services/service.ts';
import { Member } from '../../packages/store/etcd/src/member.ts';
import { FakeNode } from '../../packages/store/etcd/src/testing/fake-host.ts';
import { base64, encodePlain, framed, type Plain } from '../../packages/store/etcd/src/testing/reflection.ts';
import type { RequestReader } from '../../packages/store/etcd/src/transport/call.ts';
import { GrpcRequestReader } from '../../packages/store/etcd/src/transport/grpc-frames.ts';
import { JsonRequestReader } from '../../packages/store/etcd/src/transport/json-frames.ts';
import { ofBytes, ofText, type Target } from './lib/target.ts';

const [key, end] = [base64('app/é'), base64(Uint8Array.of(0x62, 0xff))];
const range = { key, range_end: end, limit: '3', revision: 7, sort_order: 2, sort_target: 4, max_mod_revision: '-1' };
const put = { key: base64('b'), value: base64('value'), lease: '-9223372036854775808', prev_kv: true };
const inner = {
  compare: [{ key, target: 4, lease: '7' }],
  failure: [{ request_delete_range: { key, range_end: base64('\0') } }],
};

const samples: Readonly<Record<'Txn' | 'Watch', readonly Plain[]>> = {
  Txn: [
    { compare: [{ key, target: 3, value: key }], success: [{ request_put: put }], failure: [{ request_range: range }] },
    { success: [{ request_range: range }, { request_txn: inner }], failure: [{ request_put: put }] },
  ],
  Watch: [
    { create_request: { key, range_end: end, start_revision: '2', filters: [0, 1], watch_id: '5', fragment: true } },
    { cancel_request: { watch_id: 5 } },
    { progress_request: {} },
  ],
};

const member = new Member(new FakeNode().host);
const isEtcdError = (error: unknown): boolean => error instanceof EtcdError;
const messageBytesMax = 4_096;

/** The gRPC framing and the JSON conversion of the etcd front end. A request that they accept is also translated. */
export function etcdTargets(): Target[] {
  return (['Txn', 'Watch'] as const).flatMap((name) => {
    const route = grpcRoutes.get(methods[name].path) as Route;
    const { request: type } = route.method;
    const frames = samples[name].map((sample) => framed(encodePlain(type, sample)));
    const texts = samples[name].map((sample) => JSON.stringify(sample));
    const readGrpc = (bytes: Uint8Array): void =>
      read(route, new GrpcRequestReader(route.method, messageBytesMax), bytes);
    const readJson = (text: string): void =>
      read(route, new JsonRequestReader(type, messageBytesMax), Buffer.from(text));
    return [
      ofBytes(`etcd ${name} frames`, [...frames, Buffer.concat(frames)], readGrpc, isEtcdError),
      // With a correct prefix, the mutations reach the fields.
      ofBytes(
        `etcd ${name} message`,
        frames.map((frame) => frame.subarray(5)),
        (bytes) => readGrpc(framed(bytes)),
        isEtcdError,
      ),
      ofText(`etcd ${name} JSON stream`, [...texts, texts.join('\n')], readJson, isEtcdError),
      ofText(`etcd ${name} JSON`, texts, (text) => translate(route, requestOfJson(type, text)), isEtcdError),
    ];
  });
}

function read(route: Route, reader: RequestReader, bytes: Uint8Array): void {
  const chunkBytes = 1 + (bytes.length % 64);
  for (let at = 0; at < bytes.length; at += chunkBytes) {
    reader.push(Buffer.from(bytes.subarray(at, at + chunkBytes)));
    for (let request = reader.next(); request !== null; request = reader.next()) translate(route, request);
  }
}

function translate(route: Route, request: unknown): void {
  const ignore = (): void => {};
  const call = { member, caller: new FakeNode().host.callerOf(null), hasToken: false, timeoutMs: 1, end: ignore };
  if (route.kind === 'unary') {
    const unary: UnaryCall<unknown, unknown> = {
      ...call,
      request,
      ask: ignore,
      useCaller: ignore,
      onEnd: ignore,
      everyTick: ignore,
      respond: ignore,
    };
    route.serve(unary);
  } else {
    const stream = { ...call, connection: { watchCount: 0 }, isCongested: false, send: ignore, readRequests: ignore };
    route.open(stream).onRequest(request);
  }
}
