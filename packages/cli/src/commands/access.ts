import { Command } from 'commander';
import { onRun, parseCount, parseSize, withConnection, type CliContext } from '../command.ts';
import { CliError, exitCode } from '../exit-code.ts';
import { callApi, settingsOf, type Api, type Order } from '../http-api.ts';
import { formatJson, formatTable } from '../output.ts';
import type { ConnectionFlags } from '../settings.ts';

interface Rule {
  readonly prefix: string;
  readonly allow: readonly string[];
}

interface Limit {
  readonly requestsPerSecond?: number;
  readonly bytesPerSecond?: number;
}

interface Role {
  readonly name: string;
  readonly rules: readonly Rule[];
  readonly limit?: Limit;
}

interface RoleFlags extends ConnectionFlags, Limit {
  readonly allow: readonly string[];
}

interface Token {
  readonly id: string;
  readonly name: string;
  readonly roles: readonly string[];
  readonly endMs: number | null;
  readonly madeMs: number;
}

export function accessCommand(context: CliContext): Command {
  const access = new Command('access').description('manage roles and access tokens');
  access.addHelpText(
    'after',
    `
Access control takes effect once the nodes run with --bootstrap-token and the first role exists. See docs/security.md.

Examples:
  skerry access role set app --allow read,write,watch:app/ --allow read:shared/
  skerry access role set crawler --allow read:shared/ --requests-per-second 100
  skerry access role set admin --allow read,write,watch,operate:
  skerry access token create shop --role app --days 90
  skerry access ls`,
  );
  access.addCommand(selfCommand(context)).addCommand(listCommand(context));
  const role = new Command('role').description('create, update and delete roles');
  access.addCommand(role.addCommand(setRoleCommand(context)).addCommand(deleteCommand(context, 'roles', 'role')));
  const token = new Command('token').description('create and revoke access tokens');
  access.addCommand(
    token.addCommand(createTokenCommand(context)).addCommand(deleteCommand(context, 'tokens', 'id-or-name')),
  );
  return access;
}

function selfCommand(context: CliContext): Command {
  const command = withConnection(new Command('self')).description('show the name and permissions of the current token');
  return onRun<ConnectionFlags>(context, command, async (flags) => {
    const settings = settingsOf(context, flags);
    const self = await call<{ name: string; isOn: boolean; rules: readonly Rule[]; limit?: Limit }>(settings, context, {
      path: 'self',
    });
    const { terminal } = context;
    if (settings.output === 'json') terminal.out(formatJson(self));
    else
      terminal.out(
        `${self.name}${self.isOn ? '' : ': access control is off'}\n${ruleTable(self.rules)}${limitLine(self.limit)}`,
      );
    return exitCode.valid;
  });
}

function listCommand(context: CliContext): Command {
  const command = withConnection(new Command('ls')).description('list roles and tokens, without the token secrets');
  return onRun<ConnectionFlags>(context, command, async (flags) => {
    const settings = settingsOf(context, flags);
    const found = await call<{ roles: readonly Role[]; tokens: readonly Token[] }>(settings, context, { path: '' });
    context.terminal.out(
      settings.output === 'json' ? formatJson(found) : `${roleTable(found.roles)}\n${tokenTable(found.tokens)}`,
    );
    return exitCode.valid;
  });
}

function setRoleCommand(context: CliContext): Command {
  const command = withConnection(new Command('set'))
    .description('create a role or replace its rules; the change applies to its tokens within a second')
    .argument('<name>')
    .requiredOption(
      '--allow <actions:prefix>',
      'actions allowed on keys with this prefix: read, write, watch, report (for instances), or operate (administration, no prefix); repeatable',
      collect,
    )
    .option('--requests-per-second <count>', 'request rate limit per token and node (default: no limit)', parseCount)
    .option(
      '--bytes-per-second <count>',
      'rate limit on key and value bytes read and written, per token and node (default: no limit)',
      parseSize,
    );
  return onRun<RoleFlags>(context, command, async (flags, [name = '']) => {
    const settings = settingsOf(context, flags);
    const { requestsPerSecond, bytesPerSecond } = flags;
    const isLimited = requestsPerSecond !== undefined || bytesPerSecond !== undefined;
    const role = await call<Role>(settings, context, {
      method: 'PUT',
      path: `roles/${encodeURIComponent(name)}`,
      body: {
        rules: flags.allow.map(ruleOf),
        ...(isLimited ? { limit: { requestsPerSecond, bytesPerSecond } } : {}),
      },
    });
    context.terminal.out(settings.output === 'json' ? formatJson(role) : roleTable([role]));
    return exitCode.valid;
  });
}

function createTokenCommand(context: CliContext): Command {
  const command = withConnection(new Command('create'))
    .description('create a token and print its secret, which cannot be shown again')
    .argument('<name>', 'name of the user or application')
    .requiredOption('--role <name>', 'role to grant; repeatable', collect)
    .option('--days <count>', 'days until the token expires (default: never)', parseCount);
  return onRun<ConnectionFlags & { role: readonly string[]; days?: number }>(
    context,
    command,
    async (flags, [name = '']) => {
      const settings = settingsOf(context, flags);
      const endMs = flags.days === undefined ? null : Date.now() + flags.days * 86_400_000;
      const made = await call<Token & { readonly token: string }>(settings, context, {
        method: 'POST',
        path: 'tokens',
        body: { name, roles: flags.role, endMs },
      });
      // Nothing else on standard output, so that a script can take it from there.
      context.terminal.out(settings.output === 'json' ? formatJson(made) : `${made.token}\n`);
      return exitCode.valid;
    },
  );
}

function deleteCommand(context: CliContext, kind: 'roles' | 'tokens', argument: string): Command {
  const command = withConnection(new Command('del'))
    .description(
      kind === 'roles'
        ? 'delete a role that no token uses'
        : 'revoke a token by its ID or name; takes effect within a second',
    )
    .argument(`<${argument}>`);
  return onRun<ConnectionFlags>(context, command, async (flags, [name = '']) => {
    const settings = settingsOf(context, flags);
    const gone = await call<object>(settings, context, {
      method: 'DELETE',
      path: `${kind}/${encodeURIComponent(name)}`,
    });
    context.terminal.out(settings.output === 'json' ? formatJson(gone) : 'deleted\n');
    return exitCode.valid;
  });
}

/** `path` is relative to the routes of access rules. */
export function call<Body>(api: Api, context: CliContext, order: Order): Promise<Body> {
  return callApi(api, context, { ...order, path: `/v1/access${order.path === '' ? '' : `/${order.path}`}` });
}

function collect(text: string, before: readonly string[] = []): string[] {
  return [...before, text];
}

function ruleOf(text: string): Rule {
  const at = text.indexOf(':');
  if (at < 1)
    throw new CliError(
      `invalid --allow ${text}: expected ACTIONS:PREFIX, such as read,write:app/. An empty prefix matches all keys`,
    );
  const allow = text
    .slice(0, at)
    .split(',')
    .map((action) => action.trim());
  return { prefix: text.slice(at + 1), allow };
}

function ruleTable(rules: readonly Rule[]): string {
  return formatTable(rules, [
    { heading: 'PREFIX', cell: ({ prefix }) => shown(prefix) },
    { heading: 'ALLOWED', cell: ({ allow }) => allow.join(' ') },
  ]);
}

function roleTable(roles: readonly Role[]): string {
  const rows = roles.flatMap(({ name, rules, limit }) =>
    rules.map((rule) => ({ name, limit: limitOf(limit), ...rule })),
  );
  return formatTable(rows, [
    { heading: 'ROLE', cell: ({ name }) => name },
    { heading: 'PREFIX', cell: ({ prefix }) => shown(prefix) },
    { heading: 'ALLOWED', cell: ({ allow }) => allow.join(' ') },
    { heading: 'LIMIT', cell: ({ limit }) => limit },
  ]);
}

/** null: none. */
function limitOf({ requestsPerSecond, bytesPerSecond }: Limit = {}): string | null {
  const parts = [
    ...(requestsPerSecond === undefined ? [] : [`${requestsPerSecond} requests/s`]),
    ...(bytesPerSecond === undefined ? [] : [`${bytesPerSecond} bytes/s`]),
  ];
  return parts.length === 0 ? null : parts.join(', ');
}

function limitLine(limit: Limit | undefined): string {
  const text = limitOf(limit);
  return text === null ? '' : `rate limit per node: ${text}\n`;
}

function tokenTable(tokens: readonly Token[]): string {
  return formatTable(tokens, [
    { heading: 'TOKEN', cell: ({ id }) => id },
    { heading: 'NAME', cell: ({ name }) => name },
    { heading: 'ROLES', cell: ({ roles }) => roles.join(' ') },
    { heading: 'EXPIRES', cell: ({ endMs }) => untilOf(endMs) },
  ]);
}

function untilOf(endMs: number | null): string | null {
  if (endMs === null) return null;
  return `${new Date(endMs).toISOString().slice(0, 16)}Z${endMs <= Date.now() ? ' (expired)' : ''}`;
}

function shown(prefix: string): string {
  return prefix === '' ? '(all keys)' : prefix;
}
