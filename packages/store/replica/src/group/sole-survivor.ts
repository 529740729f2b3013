import type { PartitionId } from '@skerry/base';
import { logIndex, simpleConfig, type Entry } from '@skerry/raft';
import { count, decoded, encoded, record } from '../state/encoding/record.ts';
import type { StateMachine } from '../state/state-machine.ts';
import { raftKeys } from '../store/keys.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { StoredLog } from './stored-log.ts';

/**
 * Records that this node stepped down as leader of `term`, without having acknowledged any entry of that term after
 * `commit`.
 */
interface Resignation {
  readonly term: number;
  readonly commit: number;
}

const resignationLayout = record<Resignation>({ term: count, commit: count });

/**
 * The stored commit index lags, so without this record a sole survivor cannot tell which of its last entries were acknowledged. Only a
 * partition that does not skip dots yet needs to know (`state/regions/own-log.ts`).
 */
export function recordResignation({ store }: NodeContext, id: PartitionId, resignation: Resignation): void {
  store.put(raftKeys(id).resignation, encoded(resignationLayout, resignation));
}

/**
 * Makes this node the only voter without a log entry, because the voters that would have to agree are gone. The node then commits
 * its whole log, so this first blanks the entries that must not take effect.
 */
export function forceSoleVoter(
  { store, options }: NodeContext,
  id: PartitionId,
  { state, log }: { readonly state: StateMachine; readonly log: StoredLog },
): void {
  state.header.config = simpleConfig([options.node]);
  state.trimFeed(state.applied);
  const unapplied = log.entries(logIndex(state.applied + 1), logIndex(log.lastIndex() + 1), Number.POSITIVE_INFINITY);
  const resigned = decoded(resignationLayout, store.get(raftKeys(id).resignation));
  const commit = Math.max(resigned?.commit ?? 0, log.hardState()?.commit ?? 0);
  // A later leader may have committed other writes under the same dots (write IDs). Other regions have those, and a
  // merge would discard them.
  const mayBeReplaced = state.header.regions.size > 0 && unapplied.at(-1)?.term === resigned?.term;
  // A change of members would bring back the voters that are gone, and need their votes.
  const mustBlank = ({ kind, index, term }: Entry): boolean =>
    kind === 'config' || (mayBeReplaced && term === resigned?.term && index > commit);
  const first = unapplied.findIndex(mustBlank);
  if (first < 0) return;
  const data = new Uint8Array();
  log.append(unapplied.slice(first).map((entry) => (mustBlank(entry) ? { ...entry, kind: 'noop', data } : entry)));
}
