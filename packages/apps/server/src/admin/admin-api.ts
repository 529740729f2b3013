import { isName, type NodeId, type RegionId, replicaId, replicaIdMax } from '@skerry/base';
import { withLagKnown, historyStatusOf, type ErrorCode, type HistoryStatus } from '@skerry/protocol';
import type { ClientRequest, MemberSpec, NodeStatus, RegionStatus, UpgradeStatus } from '@skerry/replica';
import type { ServerTls } from '@skerry/sockets';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Logger } from 'pino';
import { z } from 'zod';
import {
  type NodeAccess,
  type NotReadyReason,
  type TurnLoop,
  type NodeCoreLike,
  type OpenRequests,
  type Rights,
} from '@skerry/node';
import { auditRoutes, markAudited } from '../http/audit-routes.ts';
import { callerOf, requireOperate, rightsOf } from '../http/callers.ts';
import type { ServerConfig } from '../config/config.ts';
import { expectAnswer } from '../http/bodies.ts';
import { makeApp } from '../http/app.ts';
import { addLoginRoute } from '../http/issuer-routes.ts';
import { readJson } from '../http/json.ts';
import { readParameters } from '../http/parameters.ts';
import { HttpError } from '../http/problem.ts';
import type { Origins } from '../network/origins.ts';
import type { PeerMesh } from '../peers/mesh.ts';
import type { LinkedRegions } from '../links/region-link.ts';
import { addBackupRoutes } from './backup.ts';
import { confirmationProblem } from './clock-warnings.ts';
import { addDevRoutes } from './console/dev-cluster.ts';
import { addEventRoutes, addPageRoutes } from './console/routes.ts';
import { lagSampleMs } from './event-loop-lag.ts';
import type { StatusPolls } from './status-polls.ts';
import { collectLeasedKeys } from './eviction-preview.ts';
import type { Metrics } from './metrics.ts';
import { spaceProblem } from './space.ts';
import { healthWarnings, notSynchronized, regionHealth } from './region-health.ts';

/** The parts that exist once the node has started. */
export interface StartedParts {
  readonly core: NodeCoreLike;
  readonly loop: TurnLoop;
  readonly mesh: PeerMesh;
  readonly links: LinkedRegions;
}

export interface AdminApiOptions {
  readonly config: ServerConfig;
  readonly started: () => StartedParts | null;
  /** A node that stands aside has these parts, but no connections. */
  readonly node: { readonly core: NodeCoreLike | null; readonly loop: TurnLoop | null };
  readonly log: Logger;
  readonly origins: Origins;
  /** Default: plain connections. */
  readonly tls?: ServerTls | null;
  readonly requests: OpenRequests;
  readonly access: NodeAccess;
  readonly metrics: Metrics;
  readonly polls: StatusPolls;
  readonly status: () => NodeStatus;
  /** The fields of `/status` other than the core's status. */
  readonly describe: (rights: Rights) => object;
  readonly members: () => readonly object[];
  readonly regions: () => readonly RegionStatus[];
  readonly storagePendingMs: () => number;
  readonly countError: (code: ErrorCode) => void;
  /** True from the start of a graceful shutdown. */
  readonly stopping: () => boolean;
  /** The reason why the node does not serve clients, or null if it does. */
  readonly notReadyReason: () => NotReadyReason | null;
  /** False until the node has applied the backlog that it had at its start. */
  readonly hasCaughtUp: () => Promise<boolean>;
  /** Why a rolling restart must wait for this node; null if it need not. */
  readonly rollingNotReadyReason: () => string | null;
}

/** The default timeout of administrative operations, such as a membership change or a leadership transfer. */
const adminTimeoutMs = 10_000;

const name = z
  .string()
  .refine(isName, 'must be a valid name')
  .transform((text) => text as NodeId);
const url = z.string().max(1_024).default('');
const memberSchema = z.strictObject({
  node: name,
  peerUrl: z.url({ protocol: /^wss?$/ }),
  clientUrl: url,
  adminUrl: url,
  learner: z.boolean().default(false),
  replica: z.int().min(0).max(replicaIdMax).nullable().default(null),
});
const membersSchema = z.strictObject({
  add: z.array(memberSchema).max(64).default([]),
  remove: z.array(name).max(64).default([]),
  force: z.boolean().default(false),
});
const transferSchema = z.strictObject({
  partition: z.int().min(0).nullable().default(null),
  to: name.nullable().default(null),
});
const regionName = z
  .string()
  .refine(isName, 'must be a valid name')
  .transform((text) => text as RegionId);
const regionSchema = z.union(
  [
    z.strictObject({
      add: z.strictObject({
        region: regionName,
        urls: z
          .array(z.url({ protocol: /^wss?$/ }))
          .max(64)
          .default([]),
        voting: z.literal(false).optional(),
      }),
    }),
    z.strictObject({ setVoting: z.strictObject({ region: regionName, voting: z.boolean() }) }),
    z.strictObject({ evict: regionName }),
    z.strictObject({ remove: regionName }),
    z.strictObject({ first: z.literal(true) }),
    z.strictObject({ confirmTimeMs: z.int().min(0).max(8e15) }),
  ],
  {
    error:
      'must be {"add": {"region": name, "urls": [peer addresses]}}, {"setVoting": {"region": name, "voting": boolean}}, {"evict": name}, {"remove": name}, {"confirmTimeMs": Unix milliseconds} or {"first": true}',
  },
);
const restoreSchema = z.strictObject({ savedAtMs: z.int().min(0) });
const historySchema = z.strictObject({ enabled: z.boolean() });
const upgradeSchema = z.strictObject({ finalize: z.literal(true) });
const cutSchema = z.strictObject({
  peers: z.array(name).max(64).optional(),
  regions: z.array(regionName).max(64).optional(),
});

/** Creates the admin port's HTTP server: health checks, metrics, administration and the console. */
export function makeAdminApi(options: AdminApiOptions): FastifyInstance {
  const { config, started, log, origins, countError, access, tls = null } = options;
  const app = makeApp(log, (error) => countError(error.problem.code), {
    origins,
    tls,
    callerOf: (token) => access.callerOf(token),
  });
  auditRoutes(app, access.audit, '/');
  // Every method other than GET and HEAD requires `operate`, so that new routes are protected by default.
  app.addHook('preHandler', async ({ method, raw }) => {
    if (method !== 'GET' && method !== 'HEAD') requireOperate(raw);
  });
  addHealthRoutes(app, options);
  addLoginRoute(app, access);
  addMemberRoutes(app, options);
  addRegionRoutes(app, options);
  addHistoryRoutes(app, options);
  addUpgradeRoutes(app, options);
  addChaosRoutes(app, options);
  addBackupRoutes(app, {
    save: () => options.node.loop?.saveApplied(),
    core: () => options.node.core,
    origin: { cluster: config.cluster, region: config.region, node: config.node },
    initialPartitions: config.partitions,
    requests: options.requests,
    applied: () => options.status().partitions.map(({ role, applied }) => (role === 'elsewhere' ? null : applied)),
  });
  addDevRoutes(app, { dataFolder: config.dataFolder, faultInjection: config.unsafeFaultInjection });
  addPageRoutes(app, options);
  app.addHook('onListen', async () => options.polls.add(lagSampleMs, (lateMs) => options.metrics.lag.record(lateMs)));
  const lastEvent = addEventRoutes(app, options.polls, () => ({
    status: options.status(),
    regions: options.regions().map(withLagKnown),
    votingRegions:
      started()
        ?.core.status.votingRegions()
        .voters.map(({ region }) => region) ?? [],
    isNatsConnected: started()?.links.carrier.nats?.().connected ?? null,
    storagePendingMs: options.storagePendingMs(),
  }));
  app.get('/metrics', async ({ raw }, reply) => {
    const text = await options.metrics.text(rightsOf(raw));
    return reply.type(options.metrics.contentType).send(text);
  });
  app.get('/status', async ({ raw }) => {
    const regions = options.regions();
    const why = notSynchronized(regions);
    const synchronized = regions.length > 0 && why === null;
    return {
      ...options.describe(rightsOf(raw)),
      ...options.status(),
      regions,
      synchronized,
      notSynchronized: why,
      votingRegions: started()?.core.status.votingRegions() ?? null,
      nats: started()?.links.carrier.nats?.() ?? null,
      storagePendingMs: options.storagePendingMs(),
      lastEvent: lastEvent(),
    };
  });
  return app;
}

function addHealthRoutes(app: FastifyInstance, options: AdminApiOptions): void {
  const { config, started, status, stopping } = options;
  // Any node that responds is alive: a supervisor must not restart a node because other nodes are down.
  const publicRoute = { config: { isPublic: true } };
  app.get('/livez', publicRoute, async () => ({ status: 'ok' }));
  app.get('/readyz', publicRoute, async (request) => {
    const { mode = 'consistent' } = readParameters(request.url, ['mode']);
    if (mode !== 'consistent' && mode !== 'local' && mode !== 'rolling' && mode !== 'synced')
      throw new HttpError('BAD_REQUEST', 'mode: must be consistent, local, rolling or synced');
    if (stopping()) throw new HttpError('STOPPING', 'the node is shutting down');
    const notReadyReason = options.notReadyReason();
    if (notReadyReason !== null) throw new HttpError(notReadyReason.code, notReadyReason.detail);
    const rollingReason = mode === 'rolling' ? options.rollingNotReadyReason() : null;
    if (rollingReason !== null) throw new HttpError('NO_LEADER', rollingReason);
    const needsQuorum = mode === 'consistent' || mode === 'synced';
    const space = started()?.core.status.spaceStatus();
    const noSpace = space === undefined ? null : spaceProblem(config, space);
    // The other modes pass, because deletes and renewals must still reach the node through a load balancer.
    if (needsQuorum && noSpace !== null) throw new HttpError('STORAGE_FULL', noSpace);
    if (needsQuorum) requireLeaders(status(), started()?.mesh.peersWithLostData() ?? []);
    if (needsQuorum && !(await options.hasCaughtUp()))
      throw new HttpError('NO_LEADER', 'the node is catching up with the region');
    if (needsQuorum) requireAnnounced(config.node, options.regions());
    const why = notSynchronized(options.regions());
    if (needsQuorum && why !== null) throw new HttpError('NOT_SYNCHRONIZED', why);
    if (mode === 'synced' && started()?.core.status.olderDisks().isBehind === true)
      throw new HttpError('NOT_SYNCHRONIZED', 'the region has restarted, and is catching up with the other regions');
    // A lagging or unreachable region does not affect this node's readiness.
    const regions = regionHealth(options.regions());
    return {
      status: 'ok',
      mode,
      regions,
      warnings: [
        ...[why, noSpace].filter((text) => text !== null),
        ...healthWarnings(regions, config.timing.maxClockSkewMs),
      ],
    };
  });
}

function requireLeaders({ partitions }: NodeStatus, peersWithLostData: readonly NodeId[]): void {
  const leaderless = partitions
    .filter(({ leader, quorum }) => leader === null || !quorum)
    .map(({ partition }) => partition);
  if (leaderless.length === 0 && partitions.length > 0) return;
  const why =
    peersWithLostData.length === 0
      ? ''
      : `; ${peersWithLostData.join(', ')} restarted without data and cannot vote: see docs/lost-disks.md to recover the region`;
  throw new HttpError('NO_LEADER', `partitions without a leader: ${leaderless.join(', ')}${why}`);
}

/** A new node commits its addresses shortly after the first election. Until then, commands that look it up cannot reach it. */
function requireAnnounced(node: string, regions: readonly RegionStatus[]): void {
  const own = regions.find(({ state }) => state === 'self');
  if (own?.nodes.some((member) => member.node === node) === false)
    throw new HttpError('NO_LEADER', `the region has not recorded the addresses of ${node} yet`);
}

async function administer(requests: OpenRequests, { raw }: FastifyRequest, request: ClientRequest): Promise<void> {
  markAudited(raw);
  expectAnswer(await requests.ask(request, callerOf(raw)).answer, 'done');
}

function addMemberRoutes(app: FastifyInstance, { requests, members }: AdminApiOptions): void {
  app.get('/admin/members', async () => ({ members: members() }));
  app.post('/admin/members', async (request) => {
    const { timeout = adminTimeoutMs } = readParameters(request.url, ['timeout']);
    const { add, remove, force } = readJson(request.headers['content-type'], request.body, membersSchema);
    if (add.length + remove.length === 0)
      throw new HttpError('BAD_REQUEST', 'specify at least one member in add or remove');
    const specs = add.map((spec): MemberSpec => ({
      ...spec,
      replica: spec.replica === null ? null : replicaId(spec.replica),
    }));
    const operation = { kind: 'changeMembers', add: specs, remove, ...(force && { force }) } as const;
    await administer(requests, request, { operation, timeoutMs: timeout });
    return { members: members() };
  });
  app.post('/admin/transfer', async (request) => {
    const { timeout = adminTimeoutMs } = readParameters(request.url, ['timeout']);
    const { partition, to } = readJson(request.headers['content-type'], request.body, transferSchema);
    const operation = { kind: 'transferLeadership', partition, to } as const;
    await administer(requests, request, { operation, timeoutMs: timeout });
    return { status: 'ok' };
  });
}

function addRegionRoutes(app: FastifyInstance, options: AdminApiOptions): void {
  const { requests, regions, status, notReadyReason, started } = options;
  app.get('/admin/regions', async () => ({ regions: regions().map(withLagKnown) }));
  app.get<{ Params: { region: string } }>('/admin/regions/:region/leased-keys', async ({ raw, params }) => {
    // The response contains key names, regardless of the caller's read rights.
    requireOperate(raw);
    const known = regions().find(({ region }) => region === params.region);
    if (known === undefined) throw new HttpError('REGION_UNKNOWN', `region ${params.region} is unknown`);
    const hostsAll = status().partitions.every(({ role }) => role !== 'elsewhere');
    return collectLeasedKeys(started()?.core.status.leasedKeys(known.region) ?? [], hostsAll);
  });
  app.post('/admin/regions', async (request) => {
    const { timeout = adminTimeoutMs } = readParameters(request.url, ['timeout']);
    const body = readJson(request.headers['content-type'], request.body, regionSchema);
    if ('first' in body) {
      const reason = notReadyReason();
      if (reason !== null) throw new HttpError(reason.code, reason.detail);
      started()?.loop.declareFirstRegion();
      return { regions: regions().map(withLagKnown) };
    }
    if ('confirmTimeMs' in body) {
      const node = started();
      if (node === null) throw new HttpError('NO_LEADER', 'the node is starting');
      const problem = confirmationProblem(node.core.status.clockStatus(), body.confirmTimeMs);
      if (problem !== null) throw new HttpError('BAD_REQUEST', problem);
      node.loop.confirmClock();
      return { regions: regions().map(withLagKnown) };
    }
    if ('add' in body && body.add.urls.length === 0 && options.config.link === 'direct')
      throw new HttpError('BAD_REQUEST', 'add.urls: direct links need a peer address of the region');
    const operation = regionOperationOf(body);
    await administer(requests, request, { operation, timeoutMs: timeout });
    return { regions: regions().map(withLagKnown) };
  });
}

function regionOperationOf(
  body: Exclude<z.output<typeof regionSchema>, { first: true } | { confirmTimeMs: number }>,
): ClientRequest['operation'] {
  if ('setVoting' in body) return { kind: 'setVoting', ...body.setVoting };
  if ('evict' in body) return { kind: 'evictRegion', region: body.evict };
  if ('remove' in body) return { kind: 'removeRegion', region: body.remove };
  const { voting, ...added } = body.add;
  return { kind: voting === false ? 'addNonVoter' : 'addRegion', ...added };
}

function addHistoryRoutes(app: FastifyInstance, { requests, started, notReadyReason }: AdminApiOptions): void {
  const status = async (request: FastifyRequest, operation: ClientRequest['operation']): Promise<HistoryStatus> => {
    const { timeout = adminTimeoutMs } = readParameters(request.url, ['timeout']);
    const { answer } = requests.ask({ operation, timeoutMs: timeout }, callerOf(request.raw));
    return historyStatusOf(expectAnswer(await answer, 'historyStatus'));
  };
  app.get('/admin/revisions', (request) => status(request, { kind: 'historyStatus' }));
  app.post('/admin/revisions', async (request) => {
    const { enabled } = readJson(request.headers['content-type'], request.body, historySchema);
    markAudited(request.raw);
    return status(request, { kind: 'setHistory', enabled });
  });
  app.post('/admin/backup/restore', async (request) => {
    const { savedAtMs } = readJson(request.headers['content-type'], request.body, restoreSchema);
    const [loop, reason] = [started()?.loop, notReadyReason()];
    if (loop === undefined || reason !== null)
      throw new HttpError('NO_LEADER', reason?.detail ?? 'the node is starting');
    expectAnswer(await loop.prepareRestore(savedAtMs, adminTimeoutMs), 'done');
    return {};
  });
}

function addUpgradeRoutes(app: FastifyInstance, { requests, started, notReadyReason }: AdminApiOptions): void {
  const status = (): UpgradeStatus => {
    const core = started()?.core;
    if (core === undefined) throw new HttpError('NO_LEADER', notReadyReason()?.detail ?? 'the node is starting');
    return core.status.upgradeStatus();
  };
  app.get('/admin/upgrade', async () => status());
  app.post('/admin/upgrade', async (request) => {
    const { timeout = adminTimeoutMs } = readParameters(request.url, ['timeout']);
    readJson(request.headers['content-type'], request.body, upgradeSchema);
    await administer(requests, request, { operation: { kind: 'finalizeUpgrade' }, timeoutMs: timeout });
    return status();
  });
}

function addChaosRoutes(app: FastifyInstance, { config, started }: AdminApiOptions): void {
  for (const action of ['cut', 'heal'] as const) {
    app.post(`/chaos/${action}`, async (request) => {
      if (!config.unsafeFaultInjection) throw new HttpError('FAULT_INJECTION_OFF', `/chaos/${action}`);
      const { peers, regions } = readJson(request.headers['content-type'], request.body, cutSchema);
      const hasNoTargets = peers === undefined && regions === undefined;
      if (action === 'cut' && hasNoTargets)
        throw new HttpError('BAD_REQUEST', 'specify the peers or regions to disconnect');
      const { mesh, links } = started() ?? {};
      for (const node of peers ?? (hasNoTargets ? mesh?.cutNodes() : null) ?? []) mesh?.[action](node);
      for (const region of regions ?? (hasNoTargets ? links?.cutRegions() : null) ?? []) links?.[action](region);
      return { cut: mesh?.cutNodes() ?? [], cutRegions: links?.cutRegions() ?? [] };
    });
  }
}
