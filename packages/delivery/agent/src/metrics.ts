import type { InstanceStatus } from '@skerry/config';
import { listen, makeServer } from '@skerry/sockets';
import { Counter, Gauge, Registry } from 'prom-client';
import { CliError } from '@skerry/processes';

/** Help texts, by metric name without the prefix. `npm run generate` lists them in docs/reference/metrics.md. */
export const agentMetricHelp = {
  agent_version_info:
    'Always 1, by version. The label key_version has the newest key version, and on a candidate, `rollout` has its ID. `skerry changes` resolves both.',
  agent_state: '1 for baking, healthy or unhealthy and 0 for the other two, by state.',
  agent_last_contact_timestamp_seconds: 'Unix time of the last contact with Skerry. Absent before the first.',
  agent_repairs_total: 'Times that the agent found its files deleted or changed, and began to restore them.',
  agent_waiting:
    '1 while a switch waits, by reason: `slot` (also for another instance to test a reload), `start` (for the running start to end), `failure` (the version has failed on an instance) or `quorum`. Only with a budget.',
  agent_slot_held: '1 while the instance holds a slot to restart, otherwise 0. Only with a budget.',
  agent_start_failures_total:
    'Times that a stored version did not start, and the agent returned from it. Only with a budget.',
  agent_switched_without_slot:
    '1 if the latest switch had no slot, for lack of a connection or a quorum. Only with a budget.',
  agent_command_restarts_total: 'Times that the agent has started its command again. Only with a command.',
} as const;

export interface AgentStatus {
  /** Null while the agent starts. */
  readonly status: InstanceStatus | null;
  readonly sinceContactMs: number | null;
  readonly repairs: number;
  /** Null without a budget. */
  readonly startFailures: number | null;
  /** Null without a command. */
  readonly restarts: number | null;
}

export interface MetricsAddress {
  readonly host: string;
  readonly port: number;
}

/** Serves `/metrics` until the returned function is called. */
export async function serveMetrics(address: MetricsAddress, status: () => AgentStatus): Promise<() => void> {
  const server = makeServer(({ url = '' }, response) => {
    if (url.split('?')[0] !== '/metrics') return void response.writeHead(404).end('Not found; use /metrics.\n');
    const registry = registryOf(status());
    void registry.metrics().then((text) => response.writeHead(200, { 'content-type': registry.contentType }).end(text));
  });
  try {
    await listen(server, address);
  } catch (error) {
    throw new CliError(`cannot serve metrics: ${(error as Error).message}`);
  }
  return () => server.close().closeAllConnections();
}

function registryOf({ status, sinceContactMs, repairs, startFailures, restarts }: AgentStatus): Registry {
  const registry = new Registry();
  const gauge = (name: keyof typeof agentMetricHelp, ...labelNames: string[]): Gauge =>
    new Gauge({ name: `skerry_${name}`, help: agentMetricHelp[name], labelNames, registers: [registry] });
  const count = (name: keyof typeof agentMetricHelp, value: number): void =>
    new Counter({ name: `skerry_${name}`, help: agentMetricHelp[name], registers: [registry] }).inc(value);
  count('agent_repairs_total', repairs);
  if (restarts !== null) count('agent_command_restarts_total', restarts);
  if (startFailures !== null) {
    count('agent_start_failures_total', startFailures);
    gauge('agent_switched_without_slot').set(Number(status?.withoutSlot === true));
    gauge('agent_slot_held').set(Number(status?.hasSlot === true));
    const byReason = gauge('agent_waiting', 'reason');
    for (const reason of ['slot', 'start', 'failure', 'quorum'])
      byReason.set({ reason }, Number(reason === status?.waiting));
  }
  if (sinceContactMs !== null) gauge('agent_last_contact_timestamp_seconds').set((Date.now() - sinceContactMs) / 1_000);
  if (status === null) return registry;
  const { version, keyVersion, rollout, state } = status;
  const labels = { version: version ?? '', key_version: keyVersion ?? '', rollout: rollout ?? '' };
  if (version !== null) gauge('agent_version_info', ...Object.keys(labels)).set(labels, 1);
  const byState = gauge('agent_state', 'state');
  for (const each of ['baking', 'healthy', 'unhealthy']) byState.set({ state: each }, Number(each === state));
  return registry;
}
