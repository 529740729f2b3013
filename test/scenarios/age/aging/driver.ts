// The process that runs the scenario `aging` on a shared clock. Its arguments are the values of `--link` and `--only`.
import type { LinkKind } from '../../../support/harness/cluster.ts';
import { withDeployment } from '../../lib/every-api/deployment.ts';
import type { Report } from '../../lib/scenario.ts';
import { runSteps } from './steps.ts';

export type DriverMessage = { readonly line: string } | { readonly report: Report };

// The exit handlers stop the nodes and the agent.
for (const event of ['disconnect', 'SIGINT', 'SIGTERM']) process.on(event, () => process.exit(1));

const [link, only = ''] = process.argv.slice(2);
const say = (line: string): void => void process.send?.({ line } satisfies DriverMessage);
const report = await withDeployment({ link: link as LinkKind }, (deployment) => runSteps(deployment, only, say)).catch(
  (error: unknown): Report => ({ figures: [], violations: [(error as Error).message] }),
);
// Calls that hung would keep the process alive.
process.send?.({ report } satisfies DriverMessage, () => process.exit(0));
