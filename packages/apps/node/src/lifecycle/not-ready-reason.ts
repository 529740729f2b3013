import type { ErrorCode } from '@skerry/protocol';
import type { HistoryConflict } from '@skerry/replica';

/** Why a running node does not serve requests, and how to fix it. Reported in `/readyz`, in the log and to clients. */
export interface NotReadyReason {
  readonly code: ErrorCode;
  readonly detail: string;
}

/** The reason until the data directory has been read. */
export const starting: NotReadyReason = { code: 'STOPPING', detail: 'the node is starting' };

export function joining(node: string): NotReadyReason {
  return {
    code: 'NO_LEADER',
    detail:
      `${node} is joining the region and has not caught up yet. ` +
      'If skerry member ls does not list it, run skerry member add or skerry member replace',
  };
}

export function regionRemoved(region: string): NotReadyReason {
  return {
    code: 'NO_LEADER',
    detail:
      `the region ${region} was removed from its cluster, so it refuses writes. ` +
      'Use another region, or add it again with skerry region add in a remaining region',
  };
}

export function standsAside(node: string, conflict: HistoryConflict): NotReadyReason {
  const where = conflict.map(({ partition, index }) => `partition ${partition} at entry ${index}`).join(', ');
  return {
    code: 'NO_LEADER',
    detail:
      `${node} stands aside, because its history differs from that of the majority (${where}), as after another node has returned with an older disk. ` +
      'Its data is in place, and may be the only copy of acknowledged writes. Save it with skerry backup save --local before you rebuild the node: ' +
      'see docs/lost-disks.md#recover-from-conflicting-histories',
  };
}

export function awaitsCopies(nodes: readonly string[]): NotReadyReason {
  return {
    code: 'NO_LEADER',
    detail:
      `the data directory was restored or copied, so this node waits for ${nodes.join(', ')} in order to elect the newest copy. Start every voter. ` +
      'If a voter is lost for good, continue with --sole-survivor: see docs/lost-disks.md#restore-data-directories',
  };
}

export function removed(node: string): NotReadyReason {
  return {
    code: 'NO_LEADER',
    detail: `${node} was removed from its region and serves no requests. Stop it, or add it again with skerry member add`,
  };
}
