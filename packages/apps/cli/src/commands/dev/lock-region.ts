import { setTimeout as delay } from 'node:timers/promises';
import { isTypedError } from '../../shared/base/typed-error.ts';
import type { Credentials } from '../../shared/cluster/credentials.ts';
import { clientUrl, type DevRegion } from './layout.ts';

const pollMs = 50;
const waitMsMax = 30_000;

/**
 * Makes the first region the lock region of all keys, unless the empty prefix has a rule from an earlier run, and waits
 * until the rule is in effect. Returns null on success, or else the reason.
 */
export async function assignDefaultLockRegion(
  { name, nodes }: DevRegion,
  { credentials, signal }: { readonly credentials: Credentials; readonly signal: AbortSignal },
): Promise<string | null> {
  const { connectClient } = await import('./connect.ts');
  const db = await connectClient(nodes.map(clientUrl), signal, { ...credentials, timeoutMs: waitMsMax });
  const call = { blocking: false, timeoutMs: waitMsMax, signal };
  const endMs = performance.now() + waitMsMax;
  let problem: string | null = 'the rule was not stored';
  try {
    for (; performance.now() < endMs; await delay(pollMs, undefined, { signal })) {
      try {
        const rule = (await db.lockRegions(call)).find(({ prefix }) => prefix === '');
        if (rule === undefined) await db.setLockRegion('', name, call);
        else problem = rule.pending;
      } catch (error) {
        if (!isTypedError(error) || signal.aborted) throw error;
        if (error.code === 'FORBIDDEN' || error.code === 'UNAUTHENTICATED') return error.message;
        problem = error.message;
      }
      if (problem === null) break;
    }
    return problem;
  } finally {
    await db.close({ force: true });
  }
}
