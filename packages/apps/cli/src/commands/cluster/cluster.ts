import { randomBytes } from 'node:crypto';
import { basename, resolve } from 'node:path';
import { CliError, exitCode } from '@skerry/processes';
import { Command, Option } from 'commander';
import { planChange, type ClusterChange } from './change.ts';
import { newNatsPasswords } from './nats.ts';
import { pruneNatsCommand } from './prune-nats.ts';
import { isClusterDirectory, readCluster, removedNames } from './read.ts';
import { clusterPaths, type ClusterPaths } from '../certs/paths.ts';
import { planCluster, uniqueClusterName, type ClusterPlan, type ClusterRequest } from './plan.ts';
import { reportJson, reportText } from './report.ts';
import { noticesText, planWarnings } from './warnings.ts';
import { writeChange, writeCluster } from './write.ts';
import { formatJson, type OutputFormat } from '../../shared/output/format.ts';
import { collect, onRun, parseCount, withOutput, type CliContext } from '../../shared/invocation/command.ts';
import { groupOptions } from '../../shared/invocation/help.ts';
import { resolveOutput } from '../../shared/invocation/settings.ts';

export function clusterCommand(context: CliContext): Command {
  return new Command('cluster').addCommand(initCommand(context)).addCommand(pruneNatsCommand(context));
}

interface InitFlags {
  readonly region?: readonly string[];
  readonly natsServer?: readonly string[];
  readonly nats?: readonly string[];
  readonly natsCredentials?: readonly string[];
  readonly allowPlaintext?: boolean;
  readonly cluster?: string;
  readonly remove?: readonly string[];
  readonly rebuild?: readonly string[];
  readonly ca?: string;
  readonly partitions?: number;
  readonly listen?: string;
  readonly days: number;
  readonly output?: OutputFormat;
}

const helpText = `
An address is HOST, HOST:PORT or [IPV6]:PORT. The port is the client port (default: 7110, or 4222 for a NATS server),
and the next two are used too. The command contacts no machine. See docs/deploy.md and docs/nats.md.

In a directory that it has created, the command adds the regions, nodes and NATS servers whose addresses are new, and updates
the files of the others. It keeps your changes to those files, and prints the steps that change the running cluster.

Examples:
  skerry cluster init shop --region north=10.0.1.1,10.0.1.2,10.0.1.3 --region south=10.0.2.1,10.0.2.2,10.0.2.3
  skerry cluster init shop --region a=a1 --region b=b1 --region c=c1 --nats-server a=a1 --nats-server b=b1 --nats-server c=c1
  skerry cluster init trial --region north=localhost:7110,localhost:7120,localhost:7130
  skerry cluster init shop --region north=10.0.1.4 --remove north-3`;

function initCommand(context: CliContext): Command {
  const command = withOutput(new Command('init'))
    .description(
      'write a directory for each node of a cluster with TLS and access control, or add and remove nodes and regions',
    )
    .argument('<directory>', 'directory to create, or one that this command has created')
    .option('--region <name=addresses>', 'a region and the comma-separated addresses of its nodes; repeatable', collect)
    .option(
      '--nats-server <region=addresses>',
      "link the regions through new NATS servers at a region's comma-separated addresses; repeat it for each region",
      collect,
    )
    .option(
      '--nats <urls>',
      'link the regions through these existing, comma-separated NATS servers; repeat it as REGION=URLS for the servers of each region',
      collect,
    )
    .option(
      '--nats-credentials <file>',
      'NATS credentials file to copy to the nodes; repeat it as REGION=FILE for the file of each region',
      collect,
    )
    .option('--allow-plaintext', 'accept nats:// addresses, with which passwords and writes may travel in clear text')
    .option('--cluster <name>', "name of the cluster (default: the directory's name with a random suffix)")
    .option('--partitions <count>', 'initial number of partitions (default: 1)', parseCount)
    .addOption(
      new Option(
        '--listen <address>',
        "listen on all interfaces, as behind NAT (default: the node's IP address, or 0.0.0.0 for a host name)",
      ).choices(['0.0.0.0', '::']),
    )
    .option('--days <count>', 'days until the certificates expire', parseCount, 365)
    .option('--remove <name>', 'take a region, a node or a NATS server out of the directory; repeatable', collect)
    .option(
      '--rebuild <region>',
      'let the nodes that were added to a region create it too, because all its nodes start empty; repeatable',
      collect,
    )
    .option('--ca <directory>', "directory with the CA's key, if you have moved it")
    .addHelpText('after', helpText);
  groupOptions(command, {
    'Cluster options:': ['--region', '--cluster', '--partitions', '--listen', '--days'],
    'Options for an existing directory:': ['--remove', '--rebuild', '--ca'],
    'NATS options:': ['--nats-server', '--nats', '--nats-credentials', '--allow-plaintext'],
  });
  return onRun<InitFlags>(context, command, (flags, [directory = '']) => init(context, flags, directory));
}

async function init({ terminal }: CliContext, flags: InitFlags, directory: string): Promise<number> {
  const output = resolveOutput(flags, terminal.env);
  const paths = clusterPaths(directory);
  const change = isClusterDirectory(paths) ? await extend(paths, flags) : null;
  const plan = change?.after ?? (await create(paths, flags));
  const warnings = planWarnings(plan);
  terminal.err(noticesText(plan, warnings));
  terminal.out(
    output === 'json' ? formatJson(reportJson(plan, paths, { warnings, change })) : reportText(plan, paths, change),
  );
  return exitCode.valid;
}

async function create(paths: ClusterPaths, flags: InitFlags): Promise<ClusterPlan> {
  if ((flags.remove ?? flags.rebuild ?? flags.ca) !== undefined)
    throw new CliError(
      `--remove, --rebuild and --ca need a directory that skerry cluster init has created, and ${paths.root} is none`,
    );
  const plan = planCluster({
    ...layoutOf(flags),
    cluster: flags.cluster ?? uniqueClusterName(basename(resolve(paths.root)), randomBytes(4).toString('hex')),
    ownNats: flags.natsServer === undefined ? null : { regions: flags.natsServer, passwords: newNatsPasswords() },
    partitions: flags.partitions ?? 1,
  });
  await writeCluster(plan, paths, flags.days);
  return plan;
}

async function extend(paths: ClusterPaths, flags: InitFlags): Promise<ClusterChange> {
  const before = readCluster(paths);
  for (const field of ['cluster', 'partitions'] as const)
    if (flags[field] !== undefined && flags[field] !== before[field])
      throw new CliError(`${paths.root} already exists with --${field} ${before[field]}, which cannot change`);
  const change = planChange(before, {
    ...layoutOf(flags),
    natsServers: flags.natsServer ?? [],
    remove: flags.remove ?? [],
    rebuild: flags.rebuild ?? [],
    removedNames: removedNames(paths),
  });
  await writeChange(change, paths, { authority: flags.ca ?? paths.authority, days: flags.days });
  return change;
}

function layoutOf(flags: InitFlags): Pick<ClusterRequest, 'regions' | 'nats' | 'listen' | 'allowPlaintext'> {
  return {
    regions: flags.region ?? [],
    nats: { servers: flags.nats ?? [], credentials: flags.natsCredentials ?? [] },
    listen: flags.listen ?? null,
    allowPlaintext: flags.allowPlaintext === true,
  };
}
