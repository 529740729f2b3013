import { reportLeaseMs } from '@skerry/delivery-records';
import type { Region } from '../../../support/harness/region.ts';
import { pause } from '../../../support/harness/until.ts';
import { report, type Report } from '../../lib/scenario.ts';
import { bootstrapToken } from './pipeline.ts';

const renewalOperations = new Set(['leaseKeepAlive', 'renewLeases']);
/** A lease is renewed after a quarter to a third of its TTL, so this time includes a renewal of each one. */
const idleMs = reportLeaseMs / 2;
const renewalsPerLeaseMax = 3;

/** Checks with the nodes' counters that `count` idle instances request nothing but renewals. */
export async function checkIdle(region: Region, count: number): Promise<Report> {
  const before = await requestCounts(region);
  await pause(idleMs);
  const violations: string[] = [];
  let [renewals, others] = [0, 0];
  for (const [operation, total] of await requestCounts(region)) {
    const requests = total - (before.get(operation) ?? 0);
    if (renewalOperations.has(operation)) renewals += requests;
    else if (requests > 0) {
      others += requests;
      violations.push(`idle instances sent ${requests} requests of the kind ${operation}`);
    }
  }
  if (renewals < count || renewals > renewalsPerLeaseMax * count)
    violations.push(`${count} idle instances sent ${renewals} renewals in ${idleMs} ms`);
  return report(
    [
      { name: `renewals in ${idleMs} idle ms`, value: renewals, unit: 'count' },
      { name: `writes and other requests in ${idleMs} idle ms`, value: others, unit: 'count' },
    ],
    violations,
  );
}

/** The number of client requests so far that were not renewals. It stays the same while a fleet is idle. */
export async function activityOf(region: Region): Promise<number> {
  const counts = [...(await requestCounts(region))];
  return counts.reduce((sum, [operation, count]) => sum + (renewalOperations.has(operation) ? 0 : count), 0);
}

/** The client requests of all nodes, by operation. */
async function requestCounts({ nodes }: Region): Promise<Map<string, number>> {
  const counts = new Map<string, number>();
  for (const { adminUrl } of nodes) {
    const response = await fetch(`${adminUrl}/metrics`, { headers: { authorization: `Bearer ${bootstrapToken}` } });
    const samples = (await response.text()).matchAll(/^skerry_client_requests_total\{.*operation="(.+?)".* (\d+)$/gm);
    for (const [, operation = '', value] of samples)
      counts.set(operation, (counts.get(operation) ?? 0) + Number(value));
  }
  return counts;
}
