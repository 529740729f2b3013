import { isPortFree } from '@skerry/sockets';
import { CliError } from '@skerry/processes';
import { portsOf, type DevNode } from './layout.ts';

/** Throws with a list of the ports in use, unless all ports of these nodes and those in `more` are free. */
export async function requireFreePorts(nodes: readonly DevNode[], more: readonly number[] = []): Promise<void> {
  const ports = [...nodes.flatMap(portsOf), ...more];
  const free = await Promise.all(ports.map(isPortFree));
  const taken = ports.filter((_, i) => free[i] !== true);
  if (taken.length === 0) return;
  throw new CliError(
    `port${taken.length > 1 ? 's' : ''} ${taken.join(', ')} of 127.0.0.1 ${taken.length > 1 ? 'are' : 'is'} ` +
      'in use, possibly by another dev cluster. Stop that process or choose another --base-port (default 7000; ' +
      'node n of region r uses up to five ports starting at base + 100*r + 10*n)',
  );
}
