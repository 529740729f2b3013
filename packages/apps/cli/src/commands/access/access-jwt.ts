import { readText } from '@skerry/base';
import { Command, Option } from 'commander';
import { CliError, exitCode } from '@skerry/processes';
import { checkAssignedName } from '../../shared/base/assignment.ts';
import {
  callAccess,
  confirmedLine,
  recordPath,
  type Binding,
  type Issuer,
  type Login,
  type Rule,
} from '../../shared/invocation/access-api.ts';
import { bindingTable, issuerTable, loginLine, ruleTable } from './access-text.ts';
import { readKeySetFile } from './key-set-file.ts';
import { readTextFile, settingsBytesMax } from '../../shared/base/text-file.ts';
import { formatJson, formatTable, visible } from '../../shared/output/format.ts';
import {
  collect,
  onRun,
  parseDuration,
  settingsOf,
  withConnection,
  type CliContext,
} from '../../shared/invocation/command.ts';
import { groupOptions } from '../../shared/invocation/help.ts';
import type { ConnectionFlags } from '../../shared/invocation/settings.ts';

interface IssuerFlags extends ConnectionFlags {
  readonly url: string;
  readonly audience: string;
  readonly clientId?: string;
  readonly clientSecret?: string;
  readonly promptConsent?: 'always' | 'never';
  readonly scope?: readonly string[];
  readonly nameClaim?: string;
  readonly caFile?: string;
  readonly jwksFile?: string;
  readonly keepKeys?: number;
  readonly allowUnsafe?: boolean;
}

interface BindingFlags extends ConnectionFlags {
  readonly issuer: string;
  readonly claim: readonly string[];
  readonly role: readonly string[];
  readonly allowUnsafe?: boolean;
}

interface Explanation {
  readonly refusal: { readonly reason: string; readonly detail: string } | null;
  readonly login: Login | null;
  readonly bindings: readonly (Pick<Binding, 'name' | 'roles'> & { readonly mismatch: string | null })[];
  readonly rules: readonly Rule[];
}

export function setIssuerCommand(context: CliContext): Command {
  const command = new Command('set')
    .description(
      'create an issuer or replace all its settings; its tokens have no rights until an identity rule matches',
    )
    .argument('<name>')
    .requiredOption('--url <url>', "the tokens' iss claim, exactly; https://, except on loopback")
    .requiredOption('--audience <text>', "value that the tokens' aud claim must have")
    .option('--client-id <id>', 'public client with which people sign in, in the CLI and the console')
    .option(
      '--client-secret <text>',
      'for a provider that requires one from a public client, as Google does; anybody can read it',
    )
    .addOption(
      new Option(
        '--prompt-consent <when>',
        'whether a login sends prompt=consent (default: if a refresh token needs it)',
      ).choices(['always', 'never']),
    )
    .option(
      '--scope <scope>',
      'scope to request at a login; repeatable (default: profile, email, groups and offline_access, if supported)',
      collect,
    )
    .option('--name-claim <claim>', 'claim that the history and the audit log show (default: sub)')
    .option('--ca-file <file>', "PEM file of the CA certificates to trust for the provider's HTTPS")
    .option('--jwks-file <file>', 'fixed signing keys, as a JSON Web Key Set, not PEM (default: the nodes fetch them)')
    .addOption(
      new Option('--keep-keys <duration>', 'how long nodes use the last keys while fetching fails (default: 7d)')
        .argParser(parseDuration)
        .conflicts('jwksFile'),
    )
    .option(
      '--allow-unsafe',
      'accept a client secret that becomes public, or a URL at which identity rules admit strangers',
    );
  groupOptions(command, {
    'Accept tokens:': ['--url', '--audience', '--name-claim'],
    'Let people sign in:': ['--client-id', '--client-secret', '--scope', '--prompt-consent'],
    'Get the signing keys:': ['--ca-file', '--jwks-file', '--keep-keys'],
    'Override a safety check:': ['--allow-unsafe'],
  });
  return onRun<IssuerFlags>(context, withConnection(command), async (flags, [name = '']) => {
    const settings = settingsOf(context, flags);
    const { url, audience, clientId, clientSecret, nameClaim } = flags;
    const ca = readGiven(flags.caFile, (path) => readTextFile(path, settingsBytesMax));
    const jwks = readGiven(flags.jwksFile, readKeySetFile);
    const scopes = flags.scope?.flatMap((text) => text.trim().split(/\s+/));
    const promptConsent = flags.promptConsent === undefined ? undefined : flags.promptConsent === 'always';
    const client = { clientId, clientSecret, promptConsent, scopes };
    const body = { url, audience, ...client, nameClaim, ca, jwks, keepKeysMs: flags.keepKeys };
    const path = recordPath('issuer', name, flags.allowUnsafe);
    const issuer = await callAccess<Issuer>(settings, context, { method: 'PUT', path, body });
    context.terminal.out(
      settings.output === 'json' ? formatJson(issuer) : issuerTable([issuer]) + confirmedLine(issuer),
    );
    return exitCode.valid;
  });
}

function readGiven<Content>(path: string | undefined, read: (path: string) => Content): Content | undefined {
  try {
    return path === undefined ? undefined : read(path);
  } catch (error) {
    throw new CliError(`cannot read ${path}: ${(error as Error).message}`);
  }
}

export function setBindingCommand(context: CliContext): Command {
  const command = new Command('set')
    .description(
      "create or replace an identity rule, which grants roles to an issuer's tokens that have all of its claims",
    )
    .argument('<name>')
    .requiredOption('--issuer <name>', 'issuer of the tokens')
    .requiredOption(
      '--claim <name=value>',
      'claim that must equal the value, or contain it if it is a list; a.b names a nested claim; repeatable',
      collect,
    )
    .requiredOption('--role <name>', 'role to grant; repeatable', collect)
    .option('--allow-unsafe', 'accept a rule that admits strangers, such as the pull_request_target jobs of GitHub');
  return onRun<BindingFlags>(context, withConnection(command), async (flags, [name = '']) => {
    const settings = settingsOf(context, flags);
    const body = { issuer: flags.issuer, claims: flags.claim.map(claimOf), roles: flags.role };
    const path = recordPath('binding', name, flags.allowUnsafe);
    const binding = await callAccess<Binding>(settings, context, { method: 'PUT', path, body });
    context.terminal.out(
      settings.output === 'json' ? formatJson(binding) : bindingTable([binding]) + confirmedLine(binding),
    );
    return exitCode.valid;
  });
}

function claimOf(text: string): Binding['claims'][number] {
  const [, name, value] = /^([^=]+)=(.+)$/s.exec(text) ?? [];
  if (name === undefined || value === undefined)
    throw new CliError(`invalid --claim ${text}: expected NAME=VALUE, such as groups=platform`);
  checkAssignedName(name, `--claim ${text}`);
  return { name, value };
}

export function explainCommand(context: CliContext): Command {
  const command = new Command('explain')
    .description('show why a JWT is accepted or refused; the exit code is 2 if it is refused')
    .argument('<jwt>', "the token, or - to read it from standard input, which keeps it out of the shell's history");
  return onRun<ConnectionFlags>(context, withConnection(command), async (flags, [given = '']) => {
    const { terminal } = context;
    const settings = settingsOf(context, flags);
    const token = (given === '-' ? readText(await terminal.readInput()) : given).trim().replace(/^Bearer +/i, '');
    const order = { method: 'POST', path: 'explain', body: { token }, isQuery: true } as const;
    const explanation = await callAccess<Explanation>(settings, context, order);
    terminal.out(settings.output === 'json' ? formatJson(explanation) : explanationText(explanation));
    return explanation.refusal === null ? exitCode.valid : exitCode.refused;
  });
}

function explanationText({ refusal, login, bindings, rules }: Explanation): string {
  const verdict = `${visible(refusal === null ? `accepted as ${login?.author}` : `refused: ${refusal.detail}`)}\n`;
  if (login === null) return verdict;
  const matches = formatTable(bindings, [
    { heading: 'BINDING', cell: ({ name }) => name },
    { heading: 'ROLES', cell: ({ roles }) => roles.join(' ') },
    { heading: 'MATCHES', cell: ({ mismatch }) => (mismatch === null ? 'yes' : `no: ${mismatch}`) },
  ]);
  return [verdict + loginLine(login), matches, ...(refusal === null ? [ruleTable(rules)] : [])].join('\n');
}
