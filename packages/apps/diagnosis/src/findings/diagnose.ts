import type { Cluster } from '../cluster.ts';
import { isBroken, majorityOf } from '../map.ts';
import { isServing, type Overview, overviewOf, regionsWithMajority } from '../overview.ts';
import type { VotingRegions } from '../status.ts';
import { type Finding, globalLockEffect, majorityEffect, namesOf, sentences } from './finding.ts';
import { linkFindings } from './of-links.ts';
import { regionFindings } from './of-region.ts';

/** Returns one finding for each root cause, critical ones first. */
export function diagnose(cluster: Cluster): Finding[] {
  if (cluster.lostSinceMs !== null) return [noResponse(cluster.lostSinceMs)];
  const overview = overviewOf(cluster);
  const found = [
    ...overview.regions.flatMap((region) =>
      regionFindings(region, overview).map((finding) => ({ ...finding, region: region.name })),
    ),
    ...linkFindings(overview),
    ...pendingVoters(overview),
    ...exposure(overview),
    ...hiddenNodes(overview),
  ];
  return found.toSorted((a, b) => Number(b.severity === 'critical') - Number(a.severity === 'critical'));
}

function noResponse(sinceMs: number): Finding {
  return {
    id: 'no-response',
    severity: 'critical',
    title: 'No node responds to this browser',
    effect:
      'The effect on applications is unknown: either the whole cluster is down, or this browser has lost its connection.',
    nextStep: 'Check your network, and then the nodes. The console keeps retrying.',
    startedAtMs: sinceMs,
  };
}

/**
 * Reports voting regions that do not match the cluster's regions. It reports nothing during an outage, because the
 * outage is then the root cause, unless the cluster has no voters yet: then even one missing region blocks a majority.
 */
function pendingVoters(overview: Overview): Finding[] {
  const { voting, regions, links } = overview;
  if (voting?.version === 0 && voting.pending !== null) return [noFirstVoters(voting.pending)];
  if (voting?.pending == null || !regions.every(isServing) || links.some(isBroken)) return [];
  const isBlocked = regionsWithMajority(overview).length === 0;
  const lost = voting.voters.find(({ region }) => overview.evicted.includes(region))?.region;
  return [
    {
      id: 'voters',
      severity: isBlocked ? 'critical' : 'warning',
      title: 'The voting regions do not match the cluster’s regions',
      effect: sentences(`The nodes report: ${voting.pending}.`, majorityEffect(overview), globalLockEffect(overview)),
      nextStep:
        isBlocked && lost !== undefined
          ? `If ${lost} is lost for good, run \`skerry region evict ${lost} --force\`.`
          : nextStepForVoters(voting),
      startedAtMs: null,
      mayBeTransient: true,
    },
  ];
}

/** A majority of the voters must admit a rebuilt one, except that one of two voters does so alone. */
function nextStepForVoters({ voters }: VotingRegions): string {
  const lagging = voters.filter(({ counts }) => !counts).map(({ region }) => ({ name: region }));
  if (lagging.length < 2 || voters.length - lagging.length >= majorityOf(voters.length))
    return 'Skerry keeps retrying. Follow the progress with `skerry region ls`.';
  return (
    `${namesOf(lagging)} do not count, so no majority is left to admit them. If they were rebuilt, ` +
    `see docs/failover.md#force-a-change-of-voters, and run \`skerry region add ${lagging[0]?.name} --peer URLS --force\` in a region that kept its data.`
  );
}

function noFirstVoters(pending: string): Finding {
  return {
    id: 'first-voters',
    severity: 'warning',
    title: 'The cluster has no voting regions yet',
    effect: 'Global locks, and calls that wait for other regions, are unavailable. All other calls work.',
    nextStep: `The nodes report: ${pending}`,
    startedAtMs: null,
    mayBeTransient: true,
  };
}

function exposure({ regions }: Overview): Finding[] {
  const nodes = regions.flatMap((region) => region.nodes);
  const exposed = nodes.filter(({ presence, status }) => presence === 'up' && typeof status?.exposed === 'string');
  const [first] = exposed;
  if (first === undefined) return [];
  return [
    {
      id: 'exposed',
      severity: 'critical',
      title: `Nodes are exposed to the network without full protection: ${namesOf(exposed)}`,
      effect: `${first.name} reports: ${first.status?.exposed}.`,
      nextStep: 'Enable TLS and access control, or bind the nodes to 127.0.0.1.',
      startedAtMs: null,
      nodes: exposed.map(({ id }) => id),
    },
  ];
}

function hiddenNodes({ regions }: Overview): Finding[] {
  const nodes = regions.flatMap((region) => region.nodes).filter(({ presence }) => presence === 'hidden');
  const [first] = nodes;
  if (first === undefined) return [];
  const named = regions.flatMap((region) =>
    (region.state === 'hidden' ? [region] : nodes.filter((node) => node.region === region.name)).map(({ name }) => ({
      name,
    })),
  );
  return [
    {
      id: 'hidden',
      severity: 'warning',
      title: `This browser cannot reach ${namesOf(named)}`,
      effect: 'No effect on applications is known, but the console’s figures are incomplete.',
      nextStep: `Open this page from a network that reaches every admin address, such as ${first.adminUrl}. Behind a proxy, add the page’s origin to \`allowedOrigins\`. A page with HTTPS skips addresses without TLS.`,
      startedAtMs: null,
      mayBeTransient: true,
      nodes: nodes.map(({ id }) => id),
    },
  ];
}
