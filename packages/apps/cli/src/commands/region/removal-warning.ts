import type { RegionStatus } from '@skerry/protocol';
import { isTypedError } from '../../shared/base/typed-error.ts';
import { visible } from '../../shared/output/format.ts';
import type { Invocation } from '../../shared/invocation/command.ts';

/** After `region add`: warns that a region that is down may know of a removal, which would override the addition. */
export async function warnOfUnseenRemoval({ db, terminal }: Invocation, added: string): Promise<void> {
  const regions = await db.regions({ signal: terminal.interrupted }).catch((error: unknown): RegionStatus[] => {
    // The region has been added whatever else went wrong.
    if (isTypedError(error)) return [];
    throw error;
  });
  const down = regions.filter(({ region, state }) => state === 'down' && region !== added).map(({ region }) => region);
  if (down.length === 0) return;
  terminal.err(
    `Warning: this region cannot reach ${visible(down.join(', '))}. If ${added} was removed there in the meantime, the ` +
      `removal wins when they reconnect. Check skerry region ls then, and repeat this command if ${added} is missing.\n`,
  );
}
