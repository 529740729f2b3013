import { randomBytes } from 'node:crypto';
import { basename, resolve } from 'node:path';
import { exitCode } from '@skerry/processes';
import { Command, Option } from 'commander';
import type { NatsPasswords } from './nats.ts';
import { clusterPaths } from '../certs/paths.ts';
import { planCluster, uniqueClusterName } from './plan.ts';
import { reportJson, reportText } from './report.ts';
import { noticesText, planWarnings } from './warnings.ts';
import { writeCluster } from './write.ts';
import { formatJson, type OutputFormat } from '../../shared/output/format.ts';
import { collect, onRun, parseCount, withOutput, type CliContext } from '../../shared/invocation/command.ts';
import { groupOptions } from '../../shared/invocation/help.ts';
import { resolveOutput } from '../../shared/invocation/settings.ts';

export function clusterCommand(context: CliContext): Command {
  return new Command('cluster').addCommand(initCommand(context));
}

interface InitFlags {
  readonly region?: readonly string[];
  readonly natsServer?: readonly string[];
  readonly nats?: readonly string[];
  readonly natsCredentials?: readonly string[];
  readonly allowPlaintext?: boolean;
  readonly cluster?: string;
  readonly partitions: number;
  readonly listen?: string;
  readonly days: number;
  readonly output?: OutputFormat;
}

const helpText = `
An address is HOST, HOST:PORT or [IPV6]:PORT. The port is the client port (default: 7110, or 4222 for a NATS server),
and the next two are used too. The command contacts no machine. See docs/deploy.md and docs/nats.md.

Examples:
  skerry cluster init shop --region north=10.0.1.1,10.0.1.2,10.0.1.3 --region south=10.0.2.1,10.0.2.2,10.0.2.3
  skerry cluster init shop --region a=a1 --region b=b1 --region c=c1 --nats-server a=a1 --nats-server b=b1 --nats-server c=c1
  skerry cluster init trial --region north=localhost:7110,localhost:7120,localhost:7130`;

function initCommand(context: CliContext): Command {
  const command = withOutput(new Command('init'))
    .description('write a directory for each node of a new cluster with TLS and access control, and a profile for you')
    .argument('<directory>', 'directory to create; it must not exist')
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
    .option('--partitions <count>', 'initial number of partitions', parseCount, 1)
    .addOption(
      new Option(
        '--listen <address>',
        "listen on all interfaces, as behind NAT (default: the node's IP address, or 0.0.0.0 for a host name)",
      ).choices(['0.0.0.0', '::']),
    )
    .option('--days <count>', 'days until the certificates expire', parseCount, 365)
    .addHelpText('after', helpText);
  groupOptions(command, {
    'Cluster options:': ['--region', '--cluster', '--partitions', '--listen', '--days'],
    'NATS options:': ['--nats-server', '--nats', '--nats-credentials', '--allow-plaintext'],
  });
  return onRun<InitFlags>(context, command, (flags, [directory = '']) => init(context, flags, directory));
}

async function init({ terminal }: CliContext, flags: InitFlags, directory: string): Promise<number> {
  const output = resolveOutput(flags, terminal.env);
  const plan = planCluster({
    cluster: flags.cluster ?? uniqueClusterName(basename(resolve(directory)), randomBytes(4).toString('hex')),
    regions: flags.region ?? [],
    nats: { servers: flags.nats ?? [], credentials: flags.natsCredentials ?? [] },
    ownNats: flags.natsServer === undefined ? null : { regions: flags.natsServer, passwords: newNatsPasswords() },
    partitions: flags.partitions,
    listen: flags.listen ?? null,
    allowPlaintext: flags.allowPlaintext === true,
  });
  const paths = clusterPaths(directory);
  await writeCluster(plan, paths, flags.days);
  const warnings = planWarnings(plan);
  terminal.err(noticesText(plan, warnings));
  terminal.out(output === 'json' ? formatJson(reportJson(plan, paths, warnings)) : reportText(plan, paths));
  return exitCode.valid;
}

function newNatsPasswords(): NatsPasswords {
  const [skerry, route, gateway] = [randomBytes(24), randomBytes(24), randomBytes(24)];
  return { skerry: skerry.toString('hex'), route: route.toString('hex'), gateway: gateway.toString('hex') };
}
