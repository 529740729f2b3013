// Invocations for commands whose effect depends on the region that runs them, such as a restore or a change of members.
import type { Command } from 'commander';
import { CliError } from '@skerry/processes';
import { isTypedError } from '../base/typed-error.ts';
import { onRun, remainingTimeout, runInvocation, type CliContext, type Invocation } from './command.ts';
import { homeRegionOf, resolveSettings, type ConnectionFlags } from './settings.ts';

/** Like `onInvocation`, but the command fails if its home region is unreachable, and never continues in another region. */
export function onRegionInvocation<Flags extends ConnectionFlags>(
  context: CliContext,
  command: Command,
  body: (invocation: Invocation, flags: Flags, args: readonly string[]) => Promise<number>,
): Command {
  return onRun<Flags>(context, command, (flags, args) =>
    runInHomeRegion(context, flags, (invocation, connectMs) =>
      body(invocation, { ...flags, ...remainingTimeout(flags, connectMs) }, args),
    ),
  );
}

/** Like {@link runInvocation}, with the guarantee of {@link onRegionInvocation}. */
export async function runInHomeRegion(
  context: CliContext,
  flags: ConnectionFlags,
  body: (invocation: Invocation, connectMs: number) => Promise<number>,
): Promise<number> {
  let hasConnected = false;
  try {
    return await runInvocation(context, { ...flags, failover: false }, (invocation, connectMs) => {
      hasConnected = true;
      requireHome(invocation);
      return body(invocation, connectMs);
    });
  } catch (error) {
    if (hasConnected || !isTypedError(error) || error.code !== 'NO_ENDPOINT') throw error;
    const settings = resolveSettings(flags, context.terminal.env);
    if (settings.regions.length > 1) context.terminal.err(`${stayText(homeRegionOf(settings) ?? '')}\n`);
    throw error;
  }
}

/** Even without failover, a client connects to another region for the calls that any region can serve. */
export function requireHome({ db: { home, connection, knownRegions } }: Invocation): void {
  if (connection === null || connection.region === home) return;
  const known: readonly string[] = knownRegions.map(({ region }) => region).toSorted();
  throw new CliError(
    known.includes(home)
      ? stayText(home)
      : `no region named ${home} is known at a usable address (known regions: ${known.join(', ')}). Nothing was sent`,
  );
}

function stayText(home: string): string {
  return `${home} is unreachable, and this command acts on one region, so nothing was sent. To run it in another region, pass --home`;
}
