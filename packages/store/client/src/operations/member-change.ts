import type { NodeId } from '@skerry/base';
import type { MemberSpec } from '@skerry/protocol';
import { SkerryError } from '../errors.ts';

export interface MemberChange {
  readonly add: readonly MemberSpec[];
  readonly remove: readonly NodeId[];
}

/**
 * Requests a membership change, and retries whenever the connection is lost before the response. Removing a node can
 * take a long time, because it first transfers its replicas. The region rejects the parts that an earlier attempt has
 * completed, so later attempts omit them.
 */
export async function untilChanged(change: MemberChange, ask: (change: MemberChange) => Promise<void>): Promise<void> {
  let isRepeated = false;
  for (let left = change; ;) {
    try {
      await ask(left);
      return;
    } catch (error) {
      const code = error instanceof SkerryError ? error.code : null;
      if (code === 'CONNECTION_LOST') isRepeated = true;
      else if (isRepeated && code === 'MEMBER_EXISTS' && left.add.length === 1) left = { ...left, add: [] };
      else if (isRepeated && code === 'MEMBER_UNKNOWN' && left.remove.length === 1) left = { ...left, remove: [] };
      else throw isRepeated && error instanceof SkerryError ? afterLostAttempt(error) : error;
      if (left.add.length + left.remove.length === 0) return;
    }
  }
}

/** The refusal of a retry says nothing about the attempt whose response was lost (I8). */
function afterLostAttempt({ code, detail, details, region }: SkerryError): SkerryError {
  const earlier = 'an earlier attempt got no response, and may still take effect';
  return new SkerryError({
    code,
    detail: detail === '' ? earlier : `${detail}; ${earlier}`,
    details,
    region,
    definite: false,
  });
}
