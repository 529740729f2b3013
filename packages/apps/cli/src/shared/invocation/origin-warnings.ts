import type { Client } from '@skerry/client';
import type { Terminal } from '../base/terminal.ts';
import type { ClientInvocation } from '../cluster/client-invocation.ts';

/** Each warning goes to standard error once, so the output and the exit code that scripts use stay the same. */
export function originWarnings(
  db: Client,
  terminal: Terminal,
  { isGlobal = false }: { readonly isGlobal?: boolean } = {},
): ClientInvocation['checkOrigin'] {
  const printed = new Set<string>();
  const warn = (text: string): void => {
    if (!printed.has(text)) terminal.err(`Warning: ${text}\n`);
    printed.add(text);
  };
  return (response) => {
    const { region, behind } = response;
    // A global call has the same result in every region.
    if (!isGlobal && typeof region === 'string' && region !== db.home) warn(otherRegionText(db, region));
    if (behind === true) warn('the node or its region is behind, so this response may lack data; see skerry status');
    return response;
  };
}

function otherRegionText({ home, failover, knownRegions, connection }: Client, region: string): string {
  const known: readonly string[] = knownRegions.map((each) => each.region);
  if (!known.includes(home))
    return `no region named ${home} is known at a usable address, so this response comes from ${region} (known regions: ${known.toSorted().join(', ')})`;
  const hint = failover ? `use --no-failover to wait for ${home}` : '--no-failover does not apply to --local';
  const state = connection?.region === home ? 'has not caught up' : 'is unreachable';
  return `${home} ${state}, so this response comes from ${region} (${hint})`;
}
