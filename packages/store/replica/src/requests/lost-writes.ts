import type { PartitionId, ReplicaId } from '@skerry/base';
import { lifeIn, shortLogId, type After, type Answer, type Causality } from '@skerry/api';
import type { NodeContext } from '../node/node-context.ts';
import type { Places } from '../placement/places.ts';
import type { Replica } from '../replica.ts';
import { errorAnswer } from '../writes/answers.ts';
import type { RequestForwarder } from './forwarding/request-forwarder.ts';
import type { OpenRequest } from './open-request.ts';

/** A log that this region has never heard of may be that of a new region, whose first heartbeat gets this long to arrive. */
const unknownLogMsMax = 4_000;
/** Beyond this many, the unknown logs are forgotten, which only repeats their wait. */
const unknownLogsMax = 1_024;

/** A partition has the writes of a session, may still receive those that it lacks, or will receive none of them. */
type Fate = 'present' | 'awaited' | 'lost';

const answers: Readonly<Record<Fate, Answer>> = {
  present: { kind: 'replicated', replicatedTo: [], timeout: false },
  awaited: { kind: 'replicated', replicatedTo: [], timeout: true },
  lost: errorAnswer('WRITES_LOST', 'their region was evicted or rebuilt'),
};

interface LostWritesParts {
  readonly replicas: readonly Replica[];
  readonly places: Places;
  readonly forwarder: RequestForwarder;
}

/**
 * Responds to a session's `lossQuery`. A write is lost if no running region continues its log, and every region that is not evicted
 * reports that it has no more of such logs than this one. The response is `WRITES_LOST` only if the node has all other writes of
 * the session, so that the session can replace its positions with the node's and still keep I13 for those.
 */
export class LostWrites {
  readonly #nodeContext: NodeContext;
  readonly #parts: LostWritesParts;
  /** When a session first named each unknown log, by its short ID. */
  readonly #unknownSinceMs: Map<number, number> = new Map();

  constructor(nodeContext: NodeContext, parts: LostWritesParts) {
    this.#nodeContext = nodeContext;
    this.#parts = parts;
  }

  serve(open: OpenRequest): void {
    const after = open.request.after as After;
    const { replicas, places, forwarder } = this.#parts;
    const { slices } = this.#nodeContext;
    const ids = (open.partitions ?? slices.all()).filter((id) => forwarder.mayBeMissingWrites(id, after));
    const fates: Fate[] = [];
    const report = (fate: Fate): void => {
      if (fates.push(fate) <= ids.length) return;
      open.answer(answers[fates.includes('awaited') ? 'awaited' : fates.includes('lost') ? 'lost' : 'present']);
    };
    for (const id of ids) {
      const seen = after.partitions.find(({ partition }) => partition === id % slices.roots) as Causality;
      if (places.isRemote(id)) this.#forward(open, id, report);
      else report(this.#fateOf(replicas[id] as Replica, seen));
    }
    report('present');
  }

  /** With `waitOnly`, a node of 0.8 responds as to a read, which counts as `awaited`. */
  #forward(open: OpenRequest, id: PartitionId, report: (fate: Fate) => void): void {
    let isOpen = true;
    const answer = (given: Answer): void => {
      if (!isOpen) return;
      isOpen = false;
      if (given.kind === 'error' && given.code === 'WRITES_LOST') report('lost');
      else report(given.kind === 'replicated' && !given.timeout ? 'present' : 'awaited');
    };
    const responder = { isOpen: () => isOpen && open.open, answer };
    this.#parts.forwarder.send({ ...open.request, waitOnly: true }, [id], responder);
  }

  #fateOf(replica: Replica, seen: Causality): Fate {
    const missing = replica.hasState && replica.outOfService === null ? replica.causality.uncommitted(seen) : null;
    if (missing === null) return 'awaited';
    if (missing.positions.length + missing.dots.length === 0) return 'present';
    // The life of a region is its log in partition 0, which every node has.
    const first = this.#parts.replicas[0] as Replica;
    const lives = missing.dots.map((dot) => lifeIn(seen.positions, dot));
    const hasEnded = [
      ...missing.positions.map(({ origin }) => this.#hasEnded(replica, shortLogId(origin))),
      ...lives.map((life) => life !== null && this.#hasEnded(first, life) && hasAllOfEndedLogs(first)),
    ];
    return hasEnded.every(Boolean) && hasAllOfEndedLogs(replica) ? 'lost' : 'awaited';
  }

  #hasEnded(replica: Replica, log: number): boolean {
    const isLog = (origin: ReplicaId): boolean => shortLogId(origin) === log;
    if (runningLogs(replica).some(isLog)) return false;
    const { origins, regions } = replica.state.header;
    const reported = [...regions.values()].flatMap(({ report }) => report?.origin ?? []);
    if ([...origins.keys(), ...reported].some(isLog)) return true;
    const { monoMs } = this.#nodeContext.now;
    if (this.#unknownSinceMs.size > unknownLogsMax) this.#unknownSinceMs.clear();
    const sinceMs = this.#unknownSinceMs.get(log) ?? monoMs;
    this.#unknownSinceMs.set(log, sinceMs);
    return monoMs - sinceMs >= unknownLogMsMax;
  }
}

/** The logs that this region and the regions that are up write now. An evicted region that is up is about to rejoin. */
function runningLogs({ state: { header }, links: { heartbeats } }: Replica): ReplicaId[] {
  const up = [...header.regions.keys()].filter((region) => heartbeats.isUp(region));
  return [header.origin, ...up.flatMap((region) => heartbeats.of(region)?.heartbeat.origin ?? [])];
}

/** True if every region that is not evicted is known to have no more of the logs that nobody writes than this replica. */
function hasAllOfEndedLogs(replica: Replica): boolean {
  const { nodeContext, state, links } = replica;
  if (!nodeContext.isSynchronized || !replica.canPropose) return false;
  const running = runningLogs(replica);
  return [...state.header.regions.keys()].every((region) => {
    if (!links.heartbeats.isFresh(region)) return state.regions.isEvicted(region);
    const positions = [...(links.heartbeats.of(region)?.positions ?? [])];
    return positions.every(([origin, sequence]) => running.includes(origin) || sequence <= state.regions.taken(origin));
  });
}
