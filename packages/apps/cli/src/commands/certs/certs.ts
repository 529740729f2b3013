import type { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { isName, shellWord } from '@skerry/base';
import { dateOf, parseAll, splitNames } from '@skerry/sockets';
import { Command } from 'commander';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import { loopback, makeCertificates, type NodeCertificateRequest } from './folder.ts';
import { renewCertificates, subdirectoriesOf } from './renew.ts';
import { clusterPaths } from './paths.ts';
import { formatJson, formatTable, type OutputFormat } from '../../shared/output/format.ts';
import { collect, onRun, parseCount, withOutput, type CliContext } from '../../shared/invocation/command.ts';
import { resolveOutput } from '../../shared/invocation/settings.ts';

export function certsCommand(context: CliContext): Command {
  return new Command('certs')
    .addCommand(createCommand(context))
    .addCommand(renewCommand(context))
    .addCommand(showCommand(context));
}

interface CreateFlags {
  readonly node?: readonly string[];
  readonly natsServer?: readonly string[];
  readonly client?: readonly string[];
  readonly cluster: string;
  readonly days: number;
  readonly output?: OutputFormat;
}

function createCommand(context: CliContext): Command {
  const command = withOutput(new Command('create'))
    .description('create node and client certificates in a directory, and a certificate authority (CA) if it has none')
    .argument('<folder>')
    .option(
      '--node <region/node=hosts>',
      'create a node certificate for these comma-separated host names and IP addresses (default: localhost); repeatable',
      collect,
    )
    .option('--nats-server <name=hosts>', 'create a certificate for a NATS server; repeatable', collect)
    .option('--client <name>', 'create a client certificate for this user or application; repeatable', collect)
    .option('--cluster <name>', 'name of the cluster that the nodes belong to', 'skerry')
    .option('--days <count>', 'days until the certificates expire', parseCount, 365)
    .addHelpText(
      'after',
      `
The command writes NAME.pem and NAME-key.pem for each node and client. Copy ca.pem and the node's own two files to
each machine. Keep ca-key.pem, the CA's signing key, off the nodes. See docs/security.md.

Examples:
  skerry certs create certs --node north/a=a.example.com,10.0.0.1 --node north/b=b.example.com --client deploy
  skerry server --tls-ca certs/ca.pem --tls-cert certs/a.pem --tls-key certs/a-key.pem --config a.json`,
    );
  return onRun<CreateFlags>(context, command, async (flags, [folder = '']) => {
    const nodes = (flags.node ?? []).map((text) => nodeOf(text, flags.cluster));
    const servers = (flags.natsServer ?? []).map(natsServerOf);
    const clients = flags.client ?? [];
    if (nodes.length + servers.length + clients.length === 0)
      throw new CliError('specify at least one certificate, such as --node north/a=a.example.com or --client deploy');
    const wrong = [flags.cluster, ...clients].find((name) => !isName(name));
    if (wrong !== undefined)
      throw new CliError(`${wrong} is not a valid name: use 1 to 64 characters from A-Z a-z 0-9 . _ -`);
    const made = await makeCertificates({ folder, nodes, servers, clients, days: flags.days });
    return show(
      context,
      resolveOutput(flags, context.terminal.env),
      made.map(({ cert }) => cert),
    );
  });
}

function nodeOf(text: string, cluster: string): NodeCertificateRequest {
  const [, region = '', node = '', hosts = ''] = /^([^/=]+)\/([^/=]+)(?:=(.+))?$/.exec(text) ?? [];
  if (!isName(region) || !isName(node))
    throw new CliError(`invalid --node ${text}: expected REGION/NODE=HOSTS, such as north/a=a.example.com,10.0.0.1`);
  return { cluster, region, node, hosts: hosts === '' ? loopback : hosts.split(',').map((host) => host.trim()) };
}

function natsServerOf(text: string): { name: string; hosts: string[] } {
  const [, name = '', hosts = ''] = /^([^=]+)=(.+)$/.exec(text) ?? [];
  if (!isName(name)) throw new CliError(`invalid --nats-server ${text}: expected NAME=HOSTS, such as nats-1=10.0.1.9`);
  return { name, hosts: hosts.split(',').map((host) => host.trim()) };
}

interface RenewFlags {
  readonly ca?: string;
  readonly days?: number;
  readonly output?: OutputFormat;
}

function renewCommand(context: CliContext): Command {
  const command = withOutput(new Command('renew'))
    .description('replace all certificates and keys in a directory of skerry cluster init or skerry certs create')
    .argument('<directory>')
    .option('--ca <directory>', "directory with the CA's key, if you have moved it")
    .option('--days <count>', 'days until the certificates expire (default: their previous lifetime)', parseCount)
    .addHelpText(
      'after',
      `
The certificates keep their names. The CA and all other files stay as they are.

Examples:
  skerry certs renew shop --ca /media/offline/ca`,
    );
  return onRun<RenewFlags>(context, command, async (flags, [directory = '']) => {
    const output = resolveOutput(flags, context.terminal.env);
    if (!existsSync(directory)) throw new CliError(`the directory ${directory} does not exist`);
    const paths = clusterPaths(directory);
    const servers = [paths.natsServers, paths.nodes].flatMap(subdirectoriesOf);
    const renewed = await renewCertificates({
      directories: [directory, paths.authority, ...servers],
      authority: flags.ca ?? (servers.length > 0 ? paths.authority : directory),
      days: flags.days ?? null,
    });
    if (renewed.length === 0)
      throw new CliError(`${directory} contains no certificate with its key, so nothing was renewed`);
    const code = show(
      context,
      output,
      renewed.map(({ cert }) => cert),
    );
    if (existsSync(paths.deployScript))
      context.terminal.err(`To install the certificates, run: ${shellWord(resolve(paths.deployScript))} --replace\n`);
    if (existsSync(paths.natsServers))
      context.terminal.err('If you started the NATS servers by hand in this directory, send them SIGHUP instead.\n');
    return code;
  });
}

function showCommand(context: CliContext): Command {
  const command = withOutput(new Command('show'))
    .description('show the subject, issuer and expiry of certificates; exit code 2 if any is expired or not yet valid')
    .argument('<files...>');
  return onRun<{ readonly output?: OutputFormat }>(context, command, (flags, files) =>
    show(context, resolveOutput(flags, context.terminal.env), files),
  );
}

interface Row {
  readonly file: string;
  readonly subject: string;
  readonly issuer: string;
  readonly names: readonly string[];
  readonly from: string;
  readonly until: string;
  readonly state: 'valid' | 'ended' | 'not yet';
}

function show({ terminal }: CliContext, output: OutputFormat, files: readonly string[]): ExitCode {
  const rows = files.flatMap((file) => parseAll(file, textOf(file)).map((certificate) => rowOf(file, certificate)));
  if (output === 'json') terminal.out(formatJson(rows));
  else
    terminal.out(
      formatTable(rows, [
        { heading: 'FILE', cell: ({ file }) => file },
        { heading: 'SUBJECT', cell: ({ subject }) => subject },
        { heading: 'ISSUER', cell: ({ issuer }) => issuer },
        { heading: 'EXPIRES', cell: ({ until, state }) => (state === 'valid' ? until : `${until} (${state})`) },
        { heading: 'NAMES', cell: ({ names }) => names.join(' ') },
      ]),
    );
  return rows.every(({ state }) => state === 'valid') ? exitCode.valid : exitCode.refused;
}

function rowOf(file: string, certificate: X509Certificate): Row {
  const [from, until] = [Date.parse(certificate.validFrom), Date.parse(certificate.validTo)];
  const nowMs = Date.now();
  return {
    file,
    subject: commonName(certificate.subject),
    issuer: commonName(certificate.issuer),
    names: splitNames(certificate.subjectAltName ?? '').map((name) => name.replace(/^(DNS|IP Address|URI):/, '')),
    from: dateOf(from),
    until: dateOf(until),
    state: nowMs > until ? 'ended' : nowMs < from ? 'not yet' : 'valid',
  };
}

/** Node reports an empty name, which SPIFFE certificates may have, as undefined. */
function commonName(subject: string = ''): string {
  return /^CN=(.*)$/m.exec(subject)?.[1] ?? subject.replaceAll('\n', ', ');
}

function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    throw new CliError(`cannot read ${file}: ${(error as Error).message}`);
  }
}
