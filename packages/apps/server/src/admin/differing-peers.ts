import type { Warning } from '@skerry/node';

/** Describes a conflict of histories for which neither side stands aside yet. */
export function differingPeersWarnings(node: string, peers: readonly string[]): Warning[] {
  if (peers.length === 0) return [];
  return [
    {
      what: `${node} ignores ${peers.join(', ')}, because their histories differ.`,
      todo: 'Start all other voters, so that the side without a majority stands aside: see docs/lost-disks.md#recover-from-conflicting-histories.',
    },
  ];
}
