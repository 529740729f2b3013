import type { Client } from '@skerry/client';
import { readOverview } from '@skerry/delivery';
import { isTypedError } from '../base/exit-code.ts';
import { countOf } from '../output/format.ts';
import { missingLine } from './status-text.ts';

const prefixesShownMax = 20;
/** The status of the nodes must not wait long for the records of a large fleet. */
const waitMsMax = 5_000;

/** The lines of `skerry status` about the prefixes that the token may read, and that have fewer instances than expected. */
export async function missingInstancesText(db: Client, interrupted: AbortSignal): Promise<string> {
  const late = new AbortController();
  const timer = setTimeout(() => late.abort(), waitMsMax);
  try {
    const { prefixes } = await readOverview(db, { signal: AbortSignal.any([interrupted, late.signal]) });
    const lines = prefixes
      .map(({ prefix, instances, expected }) => missingLine(prefix, { registered: instances, expected }))
      .filter((line) => line !== '');
    const more = lines.length - prefixesShownMax;
    const rest =
      more > 0 ? `Missing instances: ${countOf(more, 'more target')}; see the console's Rollouts page\n` : '';
    return lines.slice(0, prefixesShownMax).join('') + rest;
  } catch (error) {
    if (!isTypedError(error) || interrupted.aborted) throw error;
    return error.code === 'FORBIDDEN'
      ? ''
      : 'It is unknown whether instances are missing, because their reports could not be read\n';
  } finally {
    clearTimeout(timer);
  }
}
