import { SkerryError, type BypassOptions } from '@skerry/client';
import { isRuleRefusal } from '@skerry/delivery-records';
import { Store } from './store.ts';

export interface BypassRequest {
  readonly refusal: SkerryError;
  /** Takes the reason, or null if the user gives up the change. */
  readonly settle: (reason: string | null) => void;
}

/** Set while a refused change waits for the user's reason. */
export const bypassWanted: Store<BypassRequest | null> = new Store(null);

/** Runs a write. If it needs a bypass, this asks the user for a reason, and runs it again with that bypass. */
export async function withBypass<T>(write: (options: BypassOptions) => Promise<T>): Promise<T> {
  try {
    return await write({});
  } catch (error) {
    // After a lost response, the write may have been applied before the rule began.
    if (!(error instanceof SkerryError && needsBypass(error) && error.definite)) throw error;
    const bypass = await askReason(error);
    if (bypass !== null) return write({ bypass });
    if (error.code === 'FORBIDDEN')
      throw new Error('nothing was changed, because your role needs a bypass for it', { cause: error });
    const kind = error.code === 'FROZEN' ? 'freeze' : 'protection';
    throw new Error(`nothing was changed, because of the ${kind} ${error.details.rule}`, { cause: error });
  }
}

/** A role with `bypass` and without `write` needs a bypass even where no rule applies. */
function needsBypass({ code, details }: SkerryError): boolean {
  return isRuleRefusal(code) || (code === 'FORBIDDEN' && details.action === 'bypass');
}

function askReason(refusal: SkerryError): Promise<string | null> {
  bypassWanted.value?.settle(null);
  return new Promise((resolve) => {
    const settle = (reason: string | null): void => {
      bypassWanted.set(null);
      resolve(reason);
    };
    bypassWanted.set({ refusal, settle });
  });
}
