import type { OutOfServiceWarning } from './out-of-service.ts';

/** Describes a conflict of histories for which neither side stands aside yet. */
export function differingPeersWarnings(node: string, peers: readonly string[]): OutOfServiceWarning[] {
  if (peers.length === 0) return [];
  return [
    {
      id: `differing peers ${node}`,
      title: 'Nodes have conflicting histories',
      what: `${node} ignores ${peers.join(', ')}, because their histories differ.`,
      todo: 'Start all other voters, so that the side without a majority stands aside: see docs/lost-disks.md#recover-from-conflicting-histories.',
    },
  ];
}
