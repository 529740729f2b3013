import { isBroken, type NodeView, type RegionView } from '../map.ts';
import type { Overview } from '../overview.ts';
import { listText, shortListText } from '../text.ts';
import { backlogEffect, faultStarts, type Finding, latest, majorityEffect, namesOf, sentences } from './finding.ts';

function hasNatsFault({ presence, status }: NodeView): boolean {
  return presence === 'up' && status?.nats != null && (!status.nats.connected || typeof status.linkError === 'string');
}

/** True if NATS explains why the region's links are broken. Only the leaders of partitions send to other regions. */
export function hasLostNats({ name, nodes, partitions }: RegionView, { links }: Overview): boolean {
  const leaders = nodes.filter((node) => hasNatsFault(node) && partitions.some(({ leader }) => leader === node.name));
  const isDisconnected = leaders.some(({ status }) => status?.nats?.connected === false);
  return isDisconnected || (leaders.length > 0 && links.some((link) => link.from === name && isBroken(link)));
}

/** Returns true if the NATS server is running, but rejects the node's credentials, certificate or permissions. */
function isRejected({ status }: NodeView): boolean {
  const reason = status?.linkError?.replace(/^cannot connect to \S+/, '') ?? '';
  return status?.nats?.connected === true || /auth|permission|certificate|credential/i.test(reason);
}

/** Reports one finding for each list of servers, however many nodes and regions use it. */
export function natsFindings(overview: Overview): Finding[] {
  const nodes = overview.regions.flatMap((region) => region.nodes).filter(({ presence }) => presence === 'up');
  const serversOf = ({ status }: NodeView): string => listText(status?.nats?.servers.toSorted() ?? []);
  return [...new Set(nodes.filter(hasNatsFault).map(serversOf))].map((servers) =>
    natsFinding(
      servers,
      nodes.filter((node) => serversOf(node) === servers),
      overview,
    ),
  );
}

function natsFinding(servers: string, users: readonly NodeView[], overview: Overview): Finding {
  const affected = users.filter(hasNatsFault);
  const rejected = affected.find(isRejected);
  const isDown = affected.length === users.length && rejected === undefined;
  const regions = overview.regions
    .filter((region) => hasLostNats(region, overview) && affected.some((node) => node.region === region.name))
    .map(({ name }) => name);
  const example = rejected ?? affected.find(({ status }) => typeof status?.linkError === 'string');
  const isSingle = affected[0]?.status?.nats?.servers.length === 1;
  return {
    id: `nats ${servers}`,
    severity: isDown || regions.length > 0 ? 'critical' : 'warning',
    title: isDown
      ? `The NATS ${isSingle ? `server ${servers} is` : `servers ${servers} are`} down`
      : `${namesOf(affected)} cannot ${rejected === undefined ? 'connect to' : 'use'} NATS at ${servers}`,
    effect:
      regions.length === 0
        ? 'Replication to other regions can stop for the partitions that an affected node leads.'
        : sentences(
            `Calls within a region are not affected, but replication to and from ${shortListText(regions)} has stopped.`,
            majorityEffect(overview),
            backlogEffect(overview.links.filter(({ from, to }) => regions.includes(from) || regions.includes(to))),
          ),
    nextStep: sentences(
      isDown && 'Restart NATS. Replication then resumes automatically.',
      rejected !== undefined && 'Check the NATS credentials, certificates and permissions (docs/nats.md).',
      !isDown &&
        rejected === undefined &&
        'Other nodes are connected to NATS, so check the network of the affected nodes.',
      example !== undefined && `${example.name} reports: ${example.status?.linkError}.`,
    ),
    startedAtMs: latest(faultStarts(affected, 'natsDown')),
    // A node that has just started is still connecting.
    mayBeTransient: !isDown || affected.some(({ status }) => (status?.uptimeSeconds ?? 0) < 5),
    nodes: isDown ? [] : affected.map(({ id }) => id),
  };
}
