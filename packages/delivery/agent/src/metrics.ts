import type { InstanceStatus } from '@skerry/config';
import { listen, makeServer } from '@skerry/sockets';
import { Counter, Gauge, Registry } from 'prom-client';
import { CliError } from '@skerry/processes';
import { agentMetricHelp } from './metric-help.ts';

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
