// One instance of a service. This is the part that belongs in your application.
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@skerry/client';
import { bindConfig } from '@skerry/config';

// Any Standard Schema works. With zod, this is z.object({ timeoutMs: z.number() }).
const schema = {
  '~standard': {
    version: 1,
    vendor: 'example',
    validate: (value) =>
      typeof value?.timeoutMs === 'number' ? { value } : { issues: [{ message: 'timeoutMs must be a number' }] },
  },
};

/** Stands in for a query to a database that responds in 50 ms. */
async function queryDatabase({ timeoutMs }) {
  await sleep(Math.min(timeoutMs, 50));
  if (timeoutMs < 50) throw new Error(`database query timed out after ${timeoutMs} ms`);
}

export async function startService({ name, region, connection }) {
  const binding = bindConfig(() => connect({ ...connection, region }), {
    key: 'demo/app.json',
    schema,
    rollout: {
      prefix: 'demo/',
      instance: name,
      // The first check can start before bindConfig has resolved.
      health: async () => queryDatabase((await binding).value),
      healthIntervalMs: 250,
    },
  });
  return { name, region, config: await binding };
}
