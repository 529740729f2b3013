import type { ErrorCode } from '@skerry/protocol';
import type { NodeStatus, RegionStatus } from '@skerry/replica';
import {
  keyWarnings,
  type NodeAccess,
  type ClientGateway,
  type TurnLoop,
  type NodeCoreLike,
  type OpenRequests,
} from '@skerry/node';
import { Metrics } from '../admin/metrics.ts';
import { CensusFreshness } from '../delivery/services/metrics/census-freshness.ts';
import { takeCensus, type StatedInstances } from '../delivery/services/metrics/rollout-census.ts';
import { certificateMetrics } from './certificates.ts';
import type { FrontEnds } from '../front-ends/front-ends.ts';
import type { HttpApi } from '../http/http-api.ts';
import type { Maintenance } from '../maintenance/maintenance.ts';
import type { NodeServerParts } from '../lifecycle/node-parts.ts';
import type { PeerMesh } from '../peers/mesh.ts';
import type { LinkedRegions } from '../links/region-link.ts';

export interface MetricSources {
  readonly requests: OpenRequests;
  readonly access: NodeAccess;
  readonly gateway: ClientGateway;
  readonly http: HttpApi;
  readonly frontEnds: FrontEnds;
  readonly maintenance: Maintenance;
  readonly adminErrorCounts: ReadonlyMap<ErrorCode, number>;
  readonly status: () => NodeStatus;
  /** These parts are null until the node joins its region. */
  readonly started: () => {
    readonly core: NodeCoreLike | null;
    readonly loop: TurnLoop | null;
    readonly mesh: PeerMesh | null;
    readonly links: LinkedRegions | null;
  };
  readonly recordsScrubbed: () => number;
}

/** Collects the metrics of all parts of a node. */
export function nodeMetrics(parts: NodeServerParts, sources: MetricSources): Metrics {
  const { config, storage } = parts;
  const { requests, gateway, started } = sources;
  const regions = (): readonly RegionStatus[] => started().core?.status.regions() ?? [];
  const stated: StatedInstances = new Map();
  const freshness = new CensusFreshness({ status: sources.status, isQuiet: () => started().core?.isQuiet === true });
  return new Metrics({
    labels: { region: config.region, node: config.node },
    status: sources.status,
    regions,
    outOfService: () => started().core?.status.outOfService() ?? [],
    conflicts: () => started().core?.status.conflictCounts() ?? [],
    storage: () => storage.stats(),
    census: () =>
      takeCensus({
        ask: (request) =>
          new Promise((resolve) =>
            requests.open(
              { onAnswer: (_, answer) => resolve(answer), isBackground: true },
              { isMonitoring: true, ...request },
              null,
            ),
          ),
        regions,
        freshness,
        listLimitMax: () => config.limits.listLimitMax,
        stated,
      }),
    latencies: {
      request_duration_seconds: () => requests.latencies,
      admission_queue_seconds: () => requests.queueTime,
      storage_sync_duration_seconds: () => started().loop?.syncLatency,
      commit_duration_seconds: () => started().core?.status.commitLatency,
    },
    numbers: () => {
      const { core, loop, mesh, links } = started();
      if (loop !== null) core?.observeAt(loop.now);
      return {
        ...core?.status.metrics(),
        ...mesh?.metrics(),
        ...sources.maintenance.metrics(),
        ...links?.metrics(),
        ...certificateMetrics(parts.certificates),
        clock_time_seconds: (core?.status.clockStatus().nowMs ?? Date.now()) / 1_000,
        issuers_failing: keyWarnings(sources.access.table.issuers, Date.now()).length,
        protections: sources.access.changeRules.countInForce('protection'),
        global_protections: sources.access.changeRules.countInForce('global'),
        freezes_in_force: sources.access.changeRules.countInForce('freeze'),
        bypasses_total: sources.access.audit.bypassCount,
        client_connections: gateway.connectionCount,
        connections_refused_total: parts.openFiles.budget.refusedCount,
        http_watches: sources.http.watchCount,
        front_end_watches: sources.frontEnds.watchCount,
        client_requests_open: requests.count,
        admission_queued: requests.queuedCount,
        load: loop?.load.utilization ?? 0,
        log_lines_dropped_total: parts.logLinesDropped(),
        loop_turns_total: loop?.turns ?? 0,
        storage_batches_open: loop?.batchesOpen ?? 0,
        storage_pending_seconds: storage.pendingForMs() / 1_000,
        storage_records_scrubbed_total: sources.recordsScrubbed(),
      };
    },
    counts: () => ({
      client_requests_total: ['operation', gateway.requestCounts],
      client_request_errors_total: ['code', gateway.errorCounts],
      admission_rejected_total: ['queue', requests.rejections],
      client_goodbyes_total: ['code', gateway.goodbyeCounts],
      admin_request_errors_total: ['code', sources.adminErrorCounts],
      peer_refusals_total: ['code', started().mesh?.refusals()],
      link_refusals_total: ['code', started().links?.carrier.refusals()],
      jwt_refusals_total: ['reason', sources.access.jwts.refusals],
      rate_limited_total: ['token', sources.access.table.refusals],
    }),
  });
}
