import type { Client, WatchBatch, WatchOptions } from '@skerry/client';
import type { Member } from '@skerry/protocol';

/** The fields with which a response reports where it comes from. */
export interface Origin {
  readonly region?: string | null | undefined;
  readonly behind?: boolean | undefined;
}

/** The part of a command's invocation that calls the cluster. */
export interface ClientInvocation {
  readonly db: Client;
  /** Warns the user if a response does not come from the home region, or is marked `behind`. Returns the response. */
  readonly checkOrigin: <Response extends Origin>(response: Response) => Response;
}

/** Returns the nodes of the connected region, with a warning if that is not the home region. */
export function connectedMembers({ db, checkOrigin }: ClientInvocation): readonly Member[] {
  checkOrigin({ region: db.connection?.region });
  return db.members;
}

/** Ends without an error when the signal is aborted, because an interrupt is the normal end of a watch command. */
export async function* watchUntilAborted(
  { db, checkOrigin }: ClientInvocation,
  key: string,
  options: WatchOptions<'bytes'> & { readonly signal: AbortSignal },
): AsyncGenerator<WatchBatch<Uint8Array>> {
  try {
    for await (const batch of db.watch(key, { ...options, as: 'bytes' })) yield checkOrigin(batch);
  } catch (error) {
    if (!options.signal.aborted) throw error;
  }
}
