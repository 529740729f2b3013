import { restoreLimits } from '@skerry/protocol';

const amountMax = BigInt(Number.MAX_SAFE_INTEGER);

/**
 * Splits a total into the amounts of single changes, because it can exceed the limit of one. A total that needs more
 * changes than a restore takes is returned unsplit, and refused. The result for 0 is one amount of 0.
 */
export function amountsOf(total: bigint): bigint[] {
  const part = total < 0n ? -amountMax : amountMax;
  const whole = total / part;
  if (whole >= restoreLimits.changesMax) return [total];
  const rest = total % part;
  return [...Array<bigint>(Number(whole)).fill(part), ...(whole === 0n || rest !== 0n ? [rest] : [])];
}
