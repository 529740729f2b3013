import type { Method } from '../codec/schema.ts';
import { refusal, type EtcdError } from '../errors.ts';
import { methods } from '../generated/rpc.ts';
import { alarm, authenticate, authStatus, defragment, memberList, status } from './cluster.ts';
import { healthCheck, healthList, HealthStream } from './health.ts';
import { KeepAliveStream, leaseGrant, leaseLeases, leaseRevoke, leaseTimeToLive } from './lease.ts';
import { lock, unlock } from './lock.ts';
import { range } from './range.ts';
import type { Route, StreamCall, StreamHandler, UnaryCall } from './service.ts';
import { txn } from './txn.ts';
import { WatchStream } from './watch.ts';
import { compact, deleteRange, put } from './writes.ts';

function unary<Request, Response>(
  method: Method<Request, Response>,
  serve: (call: UnaryCall<Request, Response>) => void,
): Route {
  return { kind: 'unary', method, serve };
}

function stream<Request, Response>(
  method: Method<Request, Response>,
  open: (call: StreamCall<Response>) => StreamHandler<Request>,
): Route {
  return { kind: 'stream', method, open };
}

/** The methods that Skerry serves. */
export const routes: readonly Route[] = [
  unary(methods.Range, range),
  unary(methods.Put, put),
  unary(methods.DeleteRange, deleteRange),
  unary(methods.Txn, txn),
  unary(methods.Compact, compact),
  stream(methods.Watch, (call) => new WatchStream(call)),
  unary(methods.LeaseGrant, leaseGrant),
  unary(methods.LeaseRevoke, leaseRevoke),
  stream(methods.LeaseKeepAlive, (call) => new KeepAliveStream(call)),
  unary(methods.LeaseTimeToLive, leaseTimeToLive),
  unary(methods.LeaseLeases, leaseLeases),
  unary(methods.MemberList, memberList),
  unary(methods.Status, status),
  unary(methods.Alarm, alarm),
  unary(methods.Defragment, defragment),
  unary(methods.AuthStatus, authStatus),
  unary(methods.Authenticate, authenticate),
  unary(methods.Lock, lock),
  unary(methods.Unlock, unlock),
  unary(methods.HealthCheck, healthCheck),
  unary(methods.HealthList, healthList),
  stream(methods.HealthWatch, (call) => new HealthStream(call)),
];

export const grpcRoutes: ReadonlyMap<string, Route> = new Map(routes.map((route) => [route.method.path, route]));

export const httpRoutes: ReadonlyMap<string, Route> = new Map(
  routes.flatMap((route) => route.method.httpPaths.map((path) => [path, route] as const)),
);

/** The calls that Skerry refuses, by their gRPC and HTTP paths, each with its reason. */
const refusals: readonly (readonly [RegExp, string])[] = [
  [/^\/v2(\/|$)/, 'the etcd v2 API is not supported; use v3'],
  [/^\/etcdserverpb\.KV\/RangeStream$|^\/v3\/kv\/rangestream$/, 'RangeStream is not supported; use Range with a limit'],
  [
    /^\/etcdserverpb\.Cluster\/|^\/v3\/cluster\/member\//,
    'the etcd API cannot change the members of a region; use `skerry member`',
  ],
  [/^\/etcdserverpb\.Auth\/|^\/v3\/auth\//, 'the etcd API cannot manage users and roles; use `skerry access`'],
  [/\.Maintenance\/Snapshot$|^\/v3\/maintenance\/snapshot$/, 'etcd snapshots are not supported; use `skerry backup`'],
  [
    /\.Maintenance\/Hash(KV)?$|^\/v3\/maintenance\/hash(kv)?$/,
    'hashes of the store are not supported; every stored record has its own checksum',
  ],
  [
    /\.Maintenance\/MoveLeader$|^\/v3\/maintenance\/transfer-leadership$/,
    'the etcd API cannot move the leader; a leader transfers its role when it stops',
  ],
  [
    /\.Maintenance\/Downgrade$|^\/v3\/maintenance\/downgrade$/,
    'etcd versions do not apply to Skerry, so there is no downgrade',
  ],
  [
    /^\/v3electionpb\.|^\/v3\/election\//,
    "the Election service is not supported; use your client's own elections, or the Lock service",
  ],
];

/** Why the call with this path is refused; null if etcd has no such call either. */
export function refusalOf(path: string): EtcdError | null {
  const found = refusals.find(([pattern]) => pattern.test(path));
  return found === undefined ? null : refusal('UNIMPLEMENTED', found[1]);
}
