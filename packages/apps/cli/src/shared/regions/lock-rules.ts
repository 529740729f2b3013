import type { RegionId } from '@skerry/base';
import { isTypedError } from '../base/typed-error.ts';
import { visible } from '../output/format.ts';
import type { Invocation } from '../invocation/command.ts';

/** A prefix, and its lock region or `any`. */
export interface LockAssignment {
  readonly prefix: string;
  readonly region: RegionId;
}

/** An eviction during an outage must not wait long for its preview. */
const timeoutMs = 2_000;

/** The shell command that makes the assignment. */
export function assignCommand({ prefix, region }: LockAssignment): string {
  const word = /^[\w./@:+-]+$/.test(prefix) ? prefix : `'${prefix.replaceAll("'", `'\\''`)}'`;
  return visible(`skerry lock-region set ${prefix.startsWith('-') ? '-- ' : ''}${word} ${region}`);
}

/** The prefixes whose lock region is `region`, or null if the connected region cannot list its rules. */
export async function lockPrefixesOf({ db, terminal }: Invocation, region: RegionId): Promise<string[] | null> {
  try {
    const rules = await db.lockRegions({ blocking: false, timeoutMs, signal: terminal.interrupted });
    return rules.filter((rule) => rule.region === region).map(({ prefix }) => prefix);
  } catch (error) {
    if (isTypedError(error) && !terminal.interrupted.aborted) return null;
    throw error;
  }
}

/** The lines of an eviction's preview that explain how to move these prefixes to `successor`. */
export function reassignmentText(prefixes: readonly string[] | null, successor: RegionId): string {
  if (prefixes === null) return '  Whether it is a lock region is unknown; see skerry lock-region ls.\n';
  if (prefixes.length === 0) return '';
  return [
    `  It is the lock region of ${visible(prefixes.map((prefix) => JSON.stringify(prefix)).join(', '))}. ` +
      'No other region accepts etcd or Consul locks there until you run, after the eviction:',
    ...prefixes.map((prefix) => `    ${assignCommand({ prefix, region: successor })}`),
    '',
  ].join('\n');
}
