import { shellWord } from '@skerry/base';
import type { Client, Response, TxnCompare } from '@skerry/client';
import { readCurrentRollout, rolloutKeys } from '@skerry/delivery-records';
import { explainForbidden, inTime, waitOf } from '../../store.ts';
import { readStart } from './formats.ts';
import { RolloutRefusal } from './reasons.ts';
import type { RolloutCallOptions } from './store.ts';

/** Refuses if a rollout of the prefix is open. Returns the condition under which none has started since. */
export async function requireNoRollout(
  db: Pick<Client, 'get'>,
  prefix: string,
  { signal, ...options }: RolloutCallOptions,
): Promise<TxnCompare> {
  const keys = rolloutKeys(prefix);
  const call = { ...waitOf(options), ...(signal && { signal }) };
  const get = async (key: string): Promise<Response<Uint8Array>> =>
    inTime(
      await db.get(key, { ...call, as: 'bytes' }).catch((error: unknown) => explainForbidden(error, 'read', prefix)),
      prefix,
    );
  const current = await get(keys.current);
  const id = readCurrentRollout(current.value)?.id;
  if (id !== undefined) {
    const [start, ...endings] = await Promise.all([get(keys.start(id)), get(keys.abort(id)), get(keys.promotion(id))]);
    if (readStart(start.value)?.id === id && endings.every(({ version }) => version === null))
      throw new RolloutRefusal(
        'open',
        `a rollout of ${prefix} is open; see skerry rollout status ${shellWord(prefix)}, and wait for it to end, or pass --abort-open to abort it`,
      );
  }
  return { key: keys.current, version: current.version };
}
