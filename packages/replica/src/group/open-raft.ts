import { logIndex, Raft, term, type ConfigState } from '@skerry/raft';
import type { Turn } from '../turn/turn.ts';
import type { StoredLog } from './stored-log.ts';

const applyBytesMax = 4 * 1_024 * 1_024;

/** Raft over what is stored of it; `initial`: where the log of a new node starts. */
export function openRaft(
  { options }: Turn,
  log: StoredLog,
  {
    config,
    applied,
    initial,
  }: {
    readonly config: ConfigState;
    readonly applied: number;
    readonly initial: { readonly index: number; readonly term: number };
  },
): Raft {
  const hardState = log.hardState() ?? { term: term(initial.term), vote: null, commit: logIndex(initial.index) };
  return new Raft(
    {
      id: options.node,
      random: options.random,
      heartbeatTicks: options.timing.heartbeatTicks,
      electionTicksMin: options.timing.electionTicksMin,
      electionTicksMax: options.timing.electionTicksMax,
      appendBytesMax: options.limits.batchBytesMax,
      inflightAppendsMax: 256,
      inflightBytesMax: 16 * options.limits.batchBytesMax,
      uncommittedBytesMax: options.limits.uncommittedBytesMax,
      // What stays longer outlives two young collections, and waits for a full one with the frame that it came in.
      entriesCachedBytesMax: options.limits.batchBytesMax,
      applyBytesMax,
    },
    log,
    { hardState, config, applied: logIndex(applied) },
  );
}
