import { Command, InvalidArgumentError, Option } from 'commander';
import { CliError } from '@skerry/processes';
import { runDev } from './run-dev.ts';
import { parseBounds, type Bounds } from './scaler.ts';
import type { OutputFormat } from '../../shared/output/format.ts';
import { onRun, parseCount, withOutput, type CliContext } from '../../shared/invocation/command.ts';
import { groupOptions } from '../../shared/invocation/help.ts';
import { dataDirOf, resolveOutput } from '../../shared/invocation/settings.ts';

interface DevFlags {
  readonly regions?: number;
  readonly nodes: readonly number[];
  readonly partitions?: number;
  readonly voters?: number;
  readonly replication?: number;
  readonly scale?: Bounds;
  readonly data?: string;
  readonly basePort: number;
  readonly link: 'direct' | 'nats';
  readonly open?: boolean;
  readonly tls?: boolean;
  readonly etcd?: boolean;
  readonly consul?: boolean;
  readonly output?: OutputFormat;
}

const defaultCopies = 3;
/** The default partition count with `--replication`: enough to spread over nine nodes. */
const placedPartitions = 16;

export function devCommand(context: CliContext, run: typeof runDev = runDev): Command {
  const command = withOutput(new Command('dev'))
    .option('--regions <count>', 'number of regions (default: 3, or the number of counts in --nodes)', parseCount)
    .option(
      '--nodes <counts>',
      'nodes per region, up to 9, or a comma-separated count for each region',
      parseCounts,
      [3],
    )
    .option('--voters <count>', 'how many regions vote, counted from the first (default: all)', parseCount)
    .option(
      '--partitions <count>',
      `number of partitions; applies only to a new data directory (default: 1, or ${placedPartitions} with ` +
        '--replication)',
      parseCount,
    )
    .option(
      '--replication <count>',
      'replication factor; partitions are rebalanced as nodes are added and removed (default: every node ' +
        'stores every partition)',
      parseCount,
    )
    .addOption(
      new Option(
        '--scale <range>',
        'autoscale each region with its load within this range of nodes, such as 3..7 (--replication then defaults to 3)',
      )
        .argParser(parseBounds)
        .conflicts('nodes'),
    )
    .option(
      '--data <dir>',
      'directory for data and logs, kept between runs (environment: SKERRY_DATA; default: .skerry)',
    )
    .option(
      '--base-port <port>',
      'base port; node n of region r uses the ports starting at base + 100*r + 10*n',
      parseCount,
      7_000,
    )
    .addOption(
      new Option('--link <kind>', 'transport for replication between regions')
        .choices(['direct', 'nats'])
        .default('direct'),
    )
    .option('--open', 'open the console in a browser when the cluster is ready')
    .option('--tls', 'use TLS for all connections, with certificates generated in the data directory')
    .option('--etcd', 'serve the etcd v3 API on every node, at the client port plus 3')
    .option('--consul', 'serve the Consul API on every node, at the client port plus 4')
    .addHelpText(
      'after',
      `
Each node listens on three consecutive ports of 127.0.0.1: the client port, the peer port, and the admin port (health,
metrics, administration and the console). With -o json, the command prints a single line when the cluster is ready.
With --link nats, it also starts nats-server, which must be on PATH.

Examples:
  skerry dev
  skerry dev --nodes 5,3,1
  skerry dev --regions 8 --nodes 1 --voters 3
  skerry dev --link nats
  skerry dev --etcd --consul
  skerry dev --regions 1 --replication 3 --base-port 8000 --data .skerry/scaling
  skerry dev --regions 1 --scale 3..7 --base-port 8000 --data .skerry/scaling
  skerry dev --regions 1 --nodes 5 --base-port 9000 --data /var/tmp/five`,
    );
  groupOptions(command, {
    'Size the cluster:': ['--regions', '--nodes', '--voters', '--partitions', '--replication', '--scale'],
    'Run on this machine:': ['--data', '--base-port', '--open'],
    'Choose protocols:': ['--link', '--tls', '--etcd', '--consul'],
  });
  return onRun<DevFlags>(context, command, (flags) => {
    const dataDir = dataDirOf(flags.data, context.terminal.env);
    const { scale, basePort, link, open = false, tls = false, etcd = false, consul = false } = flags;
    const { replication = scale === undefined ? undefined : defaultCopies } = flags;
    const { partitions = replication === undefined ? 1 : placedPartitions } = flags;
    const options = {
      sizes: sizesOf(flags),
      partitions,
      ...(replication === undefined ? {} : { replication }),
      ...(flags.voters === undefined ? {} : { voters: flags.voters }),
      basePort,
      dataDir,
      link,
      open,
      ...(tls ? { tls } : {}),
      ...(etcd ? { etcd } : {}),
      ...(consul ? { consul } : {}),
      ...(scale === undefined ? {} : { scale }),
      json: resolveOutput(flags, context.terminal.env) === 'json',
    };
    return run(options, context.terminal);
  });
}

function sizesOf({ regions, nodes, scale }: DevFlags): number[] {
  const [size = 0] = scale === undefined ? nodes : [scale.min];
  if (nodes.length === 1) return Array.from({ length: regions ?? 3 }, () => size);
  if (regions !== undefined && regions !== nodes.length)
    throw new CliError(`--nodes has ${nodes.length} counts for ${regions} regions`);
  return [...nodes];
}

function parseCounts(text: string): number[] {
  const counts = text.split(',').map((part) => (/^[1-9]\d*$/.test(part) ? Number(part) : Number.NaN));
  if (counts.some(Number.isNaN))
    throw new InvalidArgumentError('It must be a positive integer, or a comma-separated list of them.');
  return counts;
}
