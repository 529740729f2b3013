import type { RegionId } from '@skerry/base';
import { readLockState } from '../../state/regions/lock-regions/stored.ts';
import { isRemoved } from '../../state/regions/removals.ts';
import type { Responder } from '../../node/responder.ts';
import { errorAnswer } from '../../writes/answers.ts';
import type { Admin } from '../../members/admin.ts';
import type { Refusal } from '../../node/refusals.ts';
import type { ReplicaContext } from '../../group/replica-context.ts';

const pollMs = 200;

interface RemovalRequest {
  readonly region: RegionId;
  readonly timeoutMs: number | null;
  readonly responder: Responder;
}

/** Serves `removeRegion`. `first` is partition 0. Removing a region that is already removed succeeds. */
export function removeRegion(
  first: ReplicaContext,
  admin: Admin,
  { region, timeoutMs, responder }: RemovalRequest,
): void {
  // The eviction or the reassignment of a prefix may just have been committed through another node.
  let isCurrent = false;
  first.linearize({ isOpen: responder.isOpen, serve: () => void (isCurrent = true) });
  const isDone = (): boolean => isCurrent && isRemoved(first.state.header, region);
  const act = (): void => {
    if (!isCurrent) return;
    const refusal = refusalOfRemoval(first, region);
    if (refusal === null) admin.propose({ kind: 'regionRemove', region, removal: null });
    else responder.answer(errorAnswer(refusal.code, refusal.detail));
  };
  admin.retryUntil({ isDone, act, timeoutMs, responder, pollMs });
}

function refusalOfRemoval({ state, nodeContext }: ReplicaContext, region: RegionId): Refusal | null {
  const { header } = state;
  const refused = (detail: string): Refusal => ({ code: 'BAD_REQUEST', detail });
  if (region === nodeContext.options.region)
    return refused('a region cannot remove itself; run the command in another region');
  const record = header.regions.get(region);
  if (record === undefined) return { code: 'REGION_UNKNOWN', detail: `region ${region} is unknown` };
  if (!record.evicted)
    return refused(`region ${region} is not evicted; stop it, then run: skerry region evict ${region}`);
  if (header.voters?.set.voters.some((voter) => voter.region === region) === true)
    return refused(
      `region ${region} still votes; skerry region ls shows why. If a majority of the voters is lost for good, run: skerry region evict ${region} --force`,
    );
  const rule = readLockState(state).next.rules.find((one) => one.region === region);
  if (rule === undefined) return null;
  return refused(
    `region ${region} is the lock region of the prefix ${JSON.stringify(rule.prefix)}; assign its prefixes to another region with skerry lock-region set`,
  );
}
