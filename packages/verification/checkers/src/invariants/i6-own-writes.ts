import { coversWrite, showSeen, type Facts, type Violation } from './facts.ts';

/**
 * Checks I6: after a node has acknowledged a quorum-less write, its local reads return that write or a later one. The
 * history must record the node of each call.
 */
export function checkOwnWrites({ writes, reads }: Facts): Violation[] {
  const violations: Violation[] = [];
  for (const write of writes) {
    if (write.consistent || write.node === undefined) continue;
    for (const read of reads) {
      const concerns =
        read.node === write.node && read.region === write.region && read.key === write.key && !read.consistent;
      if (!concerns || read.invokedAt < write.acknowledgedAt || coversWrite(read, write, writes)) continue;
      violations.push({
        invariant: 'I6',
        key: write.key,
        message: `${write.node} acknowledged ${showSeen(write)} to ${write.process} and later returned ${showSeen(read)} to ${read.process}`,
      });
    }
  }
  return violations;
}
