import { messageOf } from '@skerry/base';
import { CliError, exitCode } from '@skerry/processes';
import { Command } from 'commander';
import { onRun, withOutput, type CliContext } from '../../shared/invocation/command.ts';
import { resolveOutput } from '../../shared/invocation/settings.ts';
import { formatJson, type OutputFormat } from '../../shared/output/format.ts';
import { filesOf } from '../certs/files.ts';
import { clusterPaths } from '../certs/paths.ts';
import { natsConfigName } from './nats-config.ts';
import { natsUrl } from './nats.ts';
import { natsServersOf } from './plan.ts';
import { readCluster, readText, removedNames } from './read.ts';

export function pruneNatsCommand(context: CliContext): Command {
  const command = withOutput(new Command('prune-nats'))
    .description("take the NATS servers that cluster init --remove has removed out of JetStream's meta group")
    .argument('<directory>', 'directory that skerry cluster init has created')
    .addHelpText(
      'after',
      `
Until then, such a server counts toward the majority that JetStream needs. Stop it first, or it joins again.
The command connects to the client port of a remaining NATS server. See docs/nats.md.

Example:
  skerry cluster prune-nats shop`,
    );
  return onRun<{ readonly output?: OutputFormat }>(context, command, async (flags, [directory = '']) => {
    const { terminal } = context;
    const output = resolveOutput(flags, terminal.env);
    const paths = clusterPaths(directory);
    const plan = readCluster(paths);
    const { natsPasswords } = plan;
    const [first] = natsServersOf(plan);
    const names = removedNames(paths, natsConfigName);
    if (first === undefined || natsPasswords === null || names.length === 0)
      throw new CliError(`no NATS server was removed from ${directory}. First run skerry cluster init with --remove`);
    const { ca, cert, key } = filesOf(paths.natsServer(first.name), first.name);
    const access = {
      servers: natsServersOf(plan).map(({ address }) => natsUrl(address, 'system', natsPasswords)),
      tls: { ca: readText(ca), cert: readText(cert), key: readText(key) },
      signal: terminal.interrupted,
    };
    const { removeFromMetaGroup } = await import('@skerry/link-nats');
    const results = [];
    for (const name of names) {
      const wasMember = await removeFromMetaGroup(name, access).catch((error: unknown) => {
        terminal.interrupted.throwIfAborted();
        throw new CliError(
          `cannot remove ${name}: ${messageOf(error)}. Check that the other NATS servers run with the files of ${directory}`,
        );
      });
      results.push({ name, wasMember });
      if (output !== 'json') terminal.out(wasMember ? `removed ${name}\n` : `${name} is not a member\n`);
    }
    if (output === 'json') terminal.out(formatJson(results));
    return exitCode.valid;
  });
}
