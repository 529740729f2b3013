import { compareText } from '@skerry/base';
import type { Client } from '@skerry/client';
import { readInstanceFailure, readRollCall, readRolloutStart, type RolloutKeys } from '@skerry/delivery-records';
import type { Entry } from '@skerry/recipes/copy';
import type { RolloutView } from '../values/candidates.ts';
import { plainFeed } from '../values/feed.ts';
import { StoreState } from '../values/store-state.ts';

/* The watches through which an instance learns of rollouts. Each runs until its signal aborts, or rejects. */

export interface RecordWatch {
  readonly client: Pick<Client, 'watch'>;
  readonly signal: AbortSignal;
}

interface RecordState {
  readonly held: ReadonlyMap<string, Entry>;
  /** The keys that have had a value since the watch began. */
  readonly everSet: ReadonlySet<string>;
}

/** An instance confirms the roll calls of this many controllers, because its report is limited in size. */
const controllersMax = 8;

export async function watchRecord(
  key: string,
  watch: RecordWatch,
  onValue: (value: Uint8Array | null) => void,
): Promise<void> {
  for await (const { held } of statesOf(key, false, watch)) onValue(bytesOf(held.get(key)));
}

/** Calls `onView` once the rollout's events and failures are both known, and after each change. */
export async function watchRollout(
  { id, keys }: { readonly id: string; readonly keys: RolloutKeys },
  watch: RecordWatch,
  onView: (view: RolloutView) => void,
): Promise<void> {
  let events: Omit<RolloutView, 'hasFailed'> | null = null;
  let hasFailed: boolean | null = null;
  const tell = (): void => {
    if (events !== null && hasFailed !== null) onView({ ...events, hasFailed });
  };
  const watchFailures = async (): Promise<void> => {
    for await (const { held } of statesOf(keys.failure(id, ''), true, watch)) {
      hasFailed = [...held.values()].some((entry) => readInstanceFailure(bytesOf(entry)) !== null);
      tell();
      // The watch ends at the first failure, so that each instance does not receive every failure of a whole fleet.
      if (hasFailed) return;
    }
  };
  const watchEvents = async (): Promise<void> => {
    for await (const { held, everSet } of statesOf(keys.events(id), true, watch)) {
      const start = held.get(keys.start(id));
      events = {
        // A roll call must not make a whole fleet parse the candidate again.
        start: events?.startVersion === start?.version ? (events?.start ?? null) : readRolloutStart(bytesOf(start)),
        startVersion: start?.version ?? '',
        // Cleanup deletes the outcome, and the write and the delete can arrive in one batch.
        isAborted: everSet.has(keys.abort(id)),
        isPromoted: everSet.has(keys.promotion(id)),
        nonces: latestNonces(held, keys.rollCall(id, '')),
      };
      tell();
    }
  };
  await Promise.all([watchFailures(), watchEvents()]);
}

function latestNonces(held: RecordState['held'], prefix: string): string[] {
  return [...held]
    .filter(([key]) => key.startsWith(prefix))
    .toSorted(([, a], [, b]) => compareText(a.version, b.version))
    .flatMap(([, entry]) => readRollCall(bytesOf(entry))?.nonce ?? [])
    .slice(-controllersMax);
}

async function* statesOf(
  key: string,
  prefix: boolean,
  { client, signal }: RecordWatch,
): AsyncGenerator<RecordState, void, undefined> {
  const store = new StoreState();
  const everSet = new Set<string>();
  for await (const batch of plainFeed(client, key, { prefix, signal })) {
    for (const event of batch.events) if (event.value != null) everSet.add(event.key);
    await store.take(batch);
    if (signal.aborted) return;
    yield { held: store.state.held, everSet };
  }
}

function bytesOf(entry: Entry | undefined): Uint8Array | null {
  return entry?.raw.kind === 'register' ? entry.raw.bytes : null;
}
