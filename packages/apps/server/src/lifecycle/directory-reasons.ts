import type { NotReadyReason } from '@skerry/node';
import type { ServerConfig } from '../config/config.ts';

/* The reasons for which the state of its data directory keeps a node from serving. */

const rebuildAdvice = 'start it with --rebuild, and with --via and the client address of a running node';

/** The node has lost its data: the peer `knownBy` has seen it with a different data directory. */
export function lostDataDirectory(
  { node, autoJoin }: Pick<ServerConfig, 'node' | 'autoJoin'>,
  knownBy: string,
): NotReadyReason {
  const remedy = autoJoin
    ? 'this happens automatically once every partition has a healthy majority, unless the directory holds outdated data, which needs --rebuild'
    : rebuildAdvice;
  return {
    code: 'WRONG_INCARNATION',
    detail:
      `${node} has lost its data: ${knownBy} knows it with a different data directory. It cannot vote or serve requests until it is rebuilt ` +
      `from its peers: ${remedy}. If the region has lost its quorum, see docs/lost-disks.md`,
  };
}

/** The node has lost its data: the peer `knownBy` has shown that the directory lacks entries that the region relies on. */
export function outdatedDataDirectory(
  { node, dataFolder }: Pick<ServerConfig, 'node' | 'dataFolder'>,
  knownBy: string,
): NotReadyReason {
  return {
    code: 'WRONG_INCARNATION',
    detail:
      `${node} has lost its data: ${knownBy} has shown that it lacks committed entries, as when ${dataFolder} is an older copy. It cannot vote or ` +
      `serve requests until it is rebuilt from its peers: ${rebuildAdvice}. If the region has lost its quorum, see docs/lost-disks.md`,
  };
}

/**
 * The data directory is empty, and the voters in `waitsFor` have not yet reported whether the region already exists.
 */
export function waitingForVoters(node: string, waitsFor: readonly string[]): NotReadyReason {
  return {
    code: 'NO_LEADER',
    detail:
      `the data directory of ${node} is empty, so it waits for the other voters to report whether the region has data: ${waitsFor.join('; ')}. ` +
      'Start all voters without waiting for any to become ready (a Kubernetes StatefulSet needs podManagementPolicy: Parallel). ' +
      'If they cannot be started, --new-region creates the region without them, and any data that only they have is lost',
  };
}

/** The data directory is empty, but the peer `knownBy` reports that the region already exists without this node. */
export function regionAlreadyExists(node: string, knownBy: string): NotReadyReason {
  return {
    code: 'NO_LEADER',
    detail:
      `${node} has no data and is configured to create a region, but the region already exists and ${knownBy} does not list ${node} as a member. ` +
      'Start it with --join instead of --bootstrap and add it with skerry member add, or start it with --rebuild',
  };
}
