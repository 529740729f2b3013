import type { IncomingHttpHeaders, IncomingMessage, RequestListener, Server } from 'node:http';
import { Readable, type Duplex } from 'node:stream';
import { anyAddress, tlsOnly, usesTls, type TlsPolicy } from '@skerry/base';
import {
  forwardUpgrade,
  locateNode,
  receivingNodePath,
  replicaHeader,
  request as send,
  sentByTlsHeader,
  type CallerTls,
  type IncomingUpgrade,
  type KnownNode,
  type LiveCertificates,
  type LocateOptions,
} from '@skerry/sockets';
import type { DirectoryEntry, RegionStatus } from '@skerry/replica';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { ServerConfig } from '../config/config.ts';
import { markAudited } from '../http/audit-routes.ts';
import { tokenOf } from '../http/callers.ts';
import { HttpError } from '../http/problem.ts';
import { originForm, pathOf } from '../network/request-path.ts';

export interface RelayOptions {
  readonly own: Pick<KnownNode, 'cluster' | 'region' | 'node'> &
    Pick<ServerConfig, 'tlsClients' | 'tlsProxy' | 'allowPlaintext'>;
  readonly client: Server;
  readonly admin: FastifyInstance;
  /** Serves a WebSocket of this node. */
  readonly upgrade: (request: IncomingMessage, socket: Duplex, head: Buffer) => void;
  /** Whether the token and the origin of an upgrade are valid here. */
  readonly admits: (request: IncomingMessage) => Promise<boolean>;
  readonly members: () => readonly DirectoryEntry[];
  readonly regions: () => readonly RegionStatus[];
  readonly certificates: LiveCertificates | null;
  readonly warn: (message: string) => void;
}

interface Relay extends RelayOptions {
  readonly tlsOnly: TlsPolicy;
}

const acceptPlaintext = 'To relay tokens in clear text, set allowPlaintext (--allow-plaintext) on the nodes';

/** The admin routes that CLI commands need on other nodes. The rest of the admin API stays on the admin port. */
const relayedPaths =
  /^\/(status|admin\/upgrade|admin\/backup(\/cut|\/restore)?|admin\/regions(\/[\w.-]+\/leased-keys)?)$/;

/** The routes of the client API that the console reads on the admin port. */
const consolePaths = /^\/v1\/(schemas(\/[^/]+)?|violations|access\/self)$/;

interface Target {
  readonly region: string;
  readonly node: string;
  /** The path and query at that node. */
  readonly rest: string;
}

/**
 * Serves `/nodes/REGION/NODE`, as a WebSocket and with {@link relayedPaths}, on the client and admin ports. So a command needs only the
 * endpoint that it was given. Requests go to known nodes only, with the caller's own token, which the target checks again.
 */
export function addRelay(given: RelayOptions): void {
  const options = { ...given, tlsOnly: tlsOnly((message) => given.warn(`${message} ${acceptPlaintext}.`)) };
  const { own, client, admin } = options;
  const isOwn = ({ region, node }: Target): boolean =>
    `/nodes/${region}/${node}` === receivingNodePath || (region === own.region && node === own.node);
  const tunnels = new Set<Duplex>();
  admin.route({
    method: ['GET', 'POST'],
    url: '/nodes/*',
    handler: (request, reply) => relay(options, request, reply),
  });
  admin.addHook('preClose', async () => {
    for (const socket of tunnels) socket.destroy();
  });
  for (const server of [client, admin.server]) {
    const [serve] = server.listeners('request') as RequestListener[];
    server.removeAllListeners('request').on('request', (request, response) => {
      if (server === admin.server && !own.tlsClients && isConsoleRead(request))
        return client.emit('request', request, response);
      const target = targetOf(request.url);
      if (target === null || !relayedPaths.test(pathOf(target.rest)) || !admin.server.listening)
        return serve?.(request, response);
      if (isOwn(target)) request.url = target.rest;
      return admin.routing(request, response);
    });
    // The console connects through the admin port, which may be the only address that a proxy exposes. That port checks
    // no client certificates, so it serves no WebSockets if they are required.
    if (server === admin.server && own.tlsClients) continue;
    server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
      const target = targetOf(request.url);
      const isForNode = target !== null && target.rest === '';
      if (!isForNode || isOwn(target)) {
        if (isForNode) request.url = '/';
        return options.upgrade(request, socket, head);
      }
      tunnels.add(socket);
      socket.on('error', () => {}).once('close', () => tunnels.delete(socket));
      tunnel(options, target, { request, socket, head }).catch(() => socket.destroy());
    });
  }
}

function isConsoleRead({ method, url = '' }: IncomingMessage): boolean {
  return (method === 'GET' || method === 'OPTIONS') && consolePaths.test(pathOf(originForm(url)));
}

function targetOf(url = ''): Target | null {
  const [, region, node, rest = ''] = /^\/nodes\/([\w.-]+)\/([\w.-]+)(\/.*)?$/.exec(originForm(url)) ?? [];
  return region === undefined || node === undefined ? null : { region, node, rest };
}

function tlsOf({ certificates }: RelayOptions): CallerTls | undefined {
  if (certificates === null) return undefined;
  const { ca, cert, key } = certificates.current;
  return { ca, cert, key };
}

function callerOf(options: Relay, { headers }: IncomingMessage, signal: AbortSignal): LocateOptions {
  const { own, certificates } = options;
  const accessToken = tokenOf(headers) ?? undefined;
  // A request that arrived by TLS continues only by TLS (I17).
  const needsTls = certificates !== null || own.tlsProxy || (accessToken !== undefined && wasSentByTls(headers));
  const tlsPolicy = needsTls && !own.allowPlaintext ? options.tlsOnly : anyAddress;
  return { tls: tlsOf(options), tlsPolicy, accessToken, signal };
}

/** True if the caller, its browser or a proxy says that the request began as HTTPS. A false claim only restricts the relay. */
function wasSentByTls(headers: IncomingHttpHeaders): boolean {
  return (
    headers[sentByTlsHeader] !== undefined ||
    /\b(https|wss)\b/i.test(String(headers['x-forwarded-proto'])) ||
    /\bproto="?(https|wss)\b/i.test(headers.forwarded ?? '') ||
    usesTls(headers.origin ?? headers.referer ?? '')
  );
}

function knownNode({ own, members, regions }: RelayOptions, { region, node }: Target): KnownNode {
  const nodes = region === own.region ? members() : regions().find((each) => each.region === region)?.nodes;
  const found: Omit<KnownNode, 'cluster' | 'region'> | undefined = nodes?.find((each) => each.node === node);
  if (found === undefined) throw new HttpError('MEMBER_UNKNOWN', `${node} is not a known node of ${region}`);
  const { clientUrl, adminUrl, peerUrl = '', replica = null } = found;
  return { cluster: own.cluster, region, node, clientUrl, adminUrl, peerUrl, replica };
}

async function relay(options: Relay, request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> {
  const target = targetOf(request.url);
  if (target === null || !relayedPaths.test(pathOf(target.rest))) throw new HttpError('NOT_FOUND', pathOf(request.url));
  const node = knownNode(options, target);
  const closed = new AbortController();
  reply.raw.once('close', () => closed.abort());
  const caller = callerOf(options, request.raw, closed.signal);
  const located = await locateNode(node, caller);
  if ('problem' in located) {
    if (typeof node.replica === 'number') reply.header(replicaHeader, node.replica);
    throw new HttpError(
      'NO_ENDPOINT',
      located.isSkipped === true ? `${located.problem}. ${acceptPlaintext}` : located.problem,
    );
  }
  if (target.rest === '/status') return reply.send(located.status);
  // The target writes the audit line.
  markAudited(request.raw);
  const body = request.body instanceof Buffer ? request.body.toString() : '';
  const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body } as const;
  const response = await send(located.url + target.rest, { ...caller, ...(request.method === 'POST' && post) }).catch(
    () => {
      throw new HttpError('CONNECTION_LOST', `the connection to ${node.node} was lost; retry the request`);
    },
  );
  reply.code(response.status).type(response.headers.get('content-type') ?? 'application/json');
  return reply.send(response.body === null ? '' : Readable.from(response.body));
}

async function tunnel(options: Relay, target: Target, upgrade: IncomingUpgrade): Promise<void> {
  const { request, socket } = upgrade;
  const closed = new AbortController();
  socket.once('close', () => closed.abort());
  // Let the gateway reject the request, which it does for this path.
  if (!(await options.admits(request))) return options.upgrade(request, socket, upgrade.head);
  const caller = callerOf(options, request, closed.signal);
  const located = await locateNode(knownNode(options, target), caller);
  if ('problem' in located || socket.destroyed) socket.destroy();
  else forwardUpgrade(upgrade, located.socketUrl, caller.tls);
}
