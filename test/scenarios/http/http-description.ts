import { withRegion } from '../../support/harness/region.ts';
import { ForeignClients } from '../lib/foreign-clients.ts';
import type { Scenario } from '../lib/scenario.ts';

/**
 * The time allowed in addition to the trials, for the cases derived from each operation's description and for calls
 * that follow from responses.
 */
const secondsMax = 120;
/** Schemathesis draws requests until its time is spent. */
const shortSecondsMax = 20;

/**
 * An external property tester generates valid and invalid requests from the OpenAPI description. No response may be an
 * internal error or be missing from the description. One trial is one random request per operation.
 */
export const httpDescription: Scenario = {
  name: 'http-description',
  summary: 'schemathesis draws requests from the OpenAPI description: no 500, no answer outside of it',
  trials: 50,
  run: async ({ trials, seed = 1, short = false, say }) => {
    const clients = await ForeignClients.install(['python']);
    const why = clients.whyAbsent('python');
    if (why !== null) return { figures: [], violations: [], skipped: why };
    return withRegion({ nodes: 1 }, async ({ nodes: [node] }) => {
      const url = (node?.clientUrl ?? '').replace('ws:', 'http:');
      const seconds = short ? shortSecondsMax : secondsMax;
      const options = ['--max-examples', String(trials), '--seed', String(seed), '--max-time', String(seconds)];
      const config = ['--config-file', 'schemathesis.toml'];
      const args = [...config, 'run', `${url}/openapi.json`, '--continue-on-failure', ...options];
      try {
        const text = await clients.run(clients.python('schemathesis'), args, 5 * secondsMax * 1_000);
        const [, cases = '0'] = /(\d+) generated/.exec(text) ?? [];
        return { figures: [{ name: 'requests', value: Number(cases), unit: 'count' }], violations: [] };
      } catch (error) {
        const { message } = error as Error;
        say(message);
        return { figures: [], violations: ['answers outside of the description, see above'] };
      }
    });
  },
};
