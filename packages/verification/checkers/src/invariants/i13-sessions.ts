import { coversWrite, showSeen, type Facts, type ReadFact, type Seen, type Violation } from './facts.ts';

/** A value that a session has written or read. */
interface Known extends Seen {
  readonly process: string;
  readonly key: string;
  readonly what: 'wrote' | 'read';
  readonly knownAt: number;
}

/**
 * I13: a client session reads its own writes and never reads backwards, even across nodes and regions (Terry et al.
 * 1994: read your writes, monotonic reads). Responses marked `behind` are exempt. Each process is one session. A read
 * must return the value that the session knew before it sent the read, or a later one.
 */
export function checkSessions({ writes, reads }: Facts): Violation[] {
  const known = new Map<string, Known[]>();
  const learn = (fact: Known): void => {
    const name = JSON.stringify([fact.process, fact.key]);
    const list = known.get(name);
    if (list === undefined) known.set(name, [fact]);
    else list.push(fact);
  };
  for (const write of writes) {
    if (Number.isFinite(write.acknowledgedAt)) learn({ ...write, what: 'wrote', knownAt: write.acknowledgedAt });
  }
  // A response marked `behind` reaches the client, but does not replace what the session already knew.
  for (const read of reads) if (!read.behind) learn({ ...read, what: 'read', knownAt: read.returnedAt });

  return reads
    .filter((read) => !read.behind)
    .flatMap((read) =>
      (known.get(JSON.stringify([read.process, read.key])) ?? [])
        .filter((fact) => fact.knownAt < read.invokedAt && !coversWrite(read, fact, writes))
        .map((fact) => violationOf(fact, read)),
    );
}

function violationOf(fact: Known, read: ReadFact): Violation {
  const rule = fact.what === 'wrote' ? 'did not read its own write' : 'read backwards';
  return {
    invariant: 'I13',
    key: read.key,
    message: `${read.process} ${rule}: ${fact.what} ${showSeen(fact)}, then read ${showSeen(read)}${read.node === undefined ? '' : ` from ${read.node}`}`,
  };
}
