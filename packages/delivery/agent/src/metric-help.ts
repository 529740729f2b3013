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
