import { measureManyKeys } from './experiments/many-keys.ts';
import { measureExpiryBurst } from './expiry/burst.ts';
import { expiryReport, isExpiryExperiment } from './expiry/report.ts';
import { measureSteadyExpiry } from './expiry/steady.ts';
import { measureExpiryWrites } from './expiry/writes.ts';
import type { Flags } from './flags.ts';
import { isFleetDefault } from './fleet/scenarios.ts';
import { full } from './full.ts';
import type { Results } from './lib/results.ts';
import {
  allocation,
  election,
  flames,
  fleet,
  globalCalls,
  overhead,
  matrix,
  paging,
  quick,
  ramp,
  regions,
  scaling,
  secure,
  sizing,
  start,
  type ModeContext,
} from './modes.ts';
import { isCompared } from './quick/comparing.ts';
import { measureSessionCosts } from './two-regions/costs.ts';
import { sessionsReport } from './two-regions/sessions-report.ts';
import { measureSessions } from './two-regions/sessions.ts';

const expiryExperiments = {
  'expiry-writes': measureExpiryWrites,
  'expiry-steady': measureSteadyExpiry,
  'expiry-burst': measureExpiryBurst,
  'session-costs': measureSessionCosts,
};

const pagingSystems = ['skerry-etcd', 'baseline-etcd', 'etcd'];

/** Whether the mode measures this system, which is installed and which `--only` allows. */
export function isMeasuredIn({ quick: isQuick, experiment, only, fleet: fleetFlags }: Flags, system: string): boolean {
  if (isQuick) return isCompared(system);
  if (experiment === 'paging') return pagingSystems.includes(system);
  if (only !== null) return true;
  return experiment === 'fleet' ? isFleetDefault(system, fleetFlags.scenarios) : !system.endsWith('-etcd');
}

/** What `npm run bench` does, by its flags; each result as soon as it is there. */
export async function* runMode(flags: Flags, context: ModeContext): AsyncGenerator<Results, void, undefined> {
  if (flags.full) yield* full(flags, context);
  else if (flags.experiment === 'fleet') yield* fleet(flags, context);
  else if (flags.experiment === 'paging') yield await paging(flags, context);
  else if (flags.experiment === 'regions') yield await regions(flags, context);
  else if (flags.experiment === 'global') yield await globalCalls(flags, context);
  else if (flags.experiment === 'sessions') yield sessionsReport(await measureSessions(flags, context));
  else if (flags.experiment === 'many-keys') yield await measureManyKeys(flags, context);
  else if (flags.experiment === 'sizing') yield await sizing(flags, context);
  else if (flags.experiment === 'allocation') yield await allocation(flags, context);
  else if (flags.experiment === 'ramp') yield await ramp(flags, context);
  else if (flags.experiment === 'election') yield await election(flags, context);
  else if (flags.experiment === 'flame') for (const name of flags.workloads) yield await flames(flags, context, name);
  else if (flags.experiment === 'start') yield await start(flags, context);
  else if (flags.experiment === 'secure') yield await secure(flags, context);
  else if (flags.experiment === 'history' || flags.experiment === 'schemas' || flags.experiment === 'rules')
    yield await overhead(flags.experiment, flags, context);
  else if (flags.experiment === 'scaling') yield scaling(context);
  else if (isExpiryExperiment(flags.experiment))
    yield expiryReport(flags.experiment, await expiryExperiments[flags.experiment](flags, context));
  else if (flags.quick) yield* quick(flags, context);
  else yield await matrix(flags, context, { name: `loads-${flags.nodes}-nodes` });
}
