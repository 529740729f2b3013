/** Help texts, by metric name without the prefix. `npm run generate` lists them in docs/metrics.md. */
export const agentMetricHelp = {
  agent_version_info:
    'Always 1, by version. The label key_version has the newest key version, and on a candidate, `rollout` has its ID. `skerry changes` resolves both.',
  agent_state: '1 for baking, healthy or unhealthy and 0 for the other two, by state.',
  agent_last_contact_timestamp_seconds: 'Unix time of the last contact with Skerry. Absent before the first.',
  agent_repairs_total: 'Times that the agent found its files deleted or changed, and began to restore them.',
} as const;
