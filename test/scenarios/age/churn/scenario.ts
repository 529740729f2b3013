import { pause } from '../../../support/harness/until.ts';
import { hungMs, withDeployment, type Deployment } from '../../lib/every-api/deployment.ts';
import { within } from '../../lib/expect.ts';
import type { Figure, Report, Scenario, ScenarioContext } from '../../lib/scenario.ts';
import { Sampler } from './sampler.ts';
import { resources, trendsOf, type Resource, type Sample } from './verdict.ts';
import { churnWave, tokensOf } from './workload.ts';

const waveMs = 5_000;
const sampleCount = 20;

/** Every retention period ends, and every bounded log fills, within the warm-up of a run of five minutes. */
const shortRetention = {
  journalFileBytes: 256 * 1_024,
  timing: { sessionIdleMs: 30_000, sessionIdleQuorumlessMs: 30_000, tombstoneKeepMs: 10_000 },
  limits: { logKeepEntries: 500, ledgerAgeMs: 10_000, historyAgeMs: 10_000, receiptCountMax: 20 },
  clientLimits: { idempotencyKeepMs: 10_000 },
};

/** Invariant I26: the state of a node grows with live data, not with time. */
export const churn: Scenario = {
  name: 'churn',
  summary: 'short-lived callers of every API for this many minutes: heap, descriptors and disk level off',
  trials: 10,
  run: async (context) => {
    const sampler = new Sampler();
    const options = { ...sampler.options, settings: shortRetention, link: context.link ?? 'direct' };
    return withDeployment(options, (deployment) => run(deployment, sampler, context));
  },
};

async function run(
  deployment: Deployment,
  sampler: Sampler,
  { trials, say, short = false }: ScenarioContext,
): Promise<Report> {
  const series = deployment.cluster.nodes.map((node) => ({ node, samples: [] as Sample[] }));
  const tokens = await tokensOf(deployment);
  const startMs = performance.now();
  let waves = 0;
  for (let count = 1; count <= sampleCount; count++) {
    do {
      await Promise.all([within(`wave ${waves}`, 2 * hungMs, churnWave(deployment, tokens, waves++)), pause(waveMs)]);
    } while (performance.now() < startMs + (count * trials * 60_000) / sampleCount);
    for (const { node, samples } of series) {
      const sample = await sampler.sample(node);
      samples.push(sample);
      say(`${waves} waves, ${node.name}: ${resources.map((name) => `${name} ${show(name, sample[name])}`).join(', ')}`);
    }
  }
  const figures: Figure[] = [{ name: 'waves', value: waves, unit: 'count' }];
  const violations: string[] = [];
  for (const { node, samples } of series) {
    for (const { resource, floors, keepsGrowing } of trendsOf(samples)) {
      const name = `${node.name}, ${resource}`;
      const rise = (floors.at(-1) as number) - (floors[0] as number);
      figures.push({
        name: `${name}: rise after the warm-up`,
        value: rise,
        unit: isCount(resource) ? 'count' : 'bytes',
      });
      // The short variant ends during the warm-up of everything but the descriptors.
      if (keepsGrowing && (!short || resource === 'descriptors'))
        violations.push(`${name} keeps growing: ${floors.map((floor) => show(resource, floor)).join(', ')}`);
    }
  }
  return { figures, violations };
}

function isCount(resource: Resource): boolean {
  return resource === 'descriptors' || resource === 'records';
}

function show(resource: Resource, value: number): string {
  return isCount(resource) ? `${value}` : `${(value / 2 ** 20).toFixed(2)} MiB`;
}
