import { Command } from 'commander';
import { CliError, exitCode } from '@skerry/processes';
import {
  callAccess,
  confirmedLine,
  type AccessRules,
  type Limit,
  type Role,
  type Rule,
  type Self,
  type Token,
} from '../../shared/invocation/access-api.ts';
import { bindingTable, issuerTable, limitLine, loginLine, roleTable, ruleTable, tokenTable } from './access-text.ts';
import { formatJson, visible } from '../../shared/output/format.ts';
import {
  collect,
  onRun,
  parseCount,
  parseSize,
  settingsOf,
  withConnection,
  type CliContext,
} from '../../shared/invocation/command.ts';
import type { ConnectionFlags } from '../../shared/invocation/settings.ts';
import { explainCommand, setBindingCommand, setIssuerCommand } from './access-jwt.ts';

interface RoleFlags extends ConnectionFlags, Limit {
  readonly allow: readonly string[];
}

export function accessCommand(context: CliContext): Command {
  const access = new Command('access');
  access.addHelpText(
    'after',
    `
Access control takes effect once the nodes run with --bootstrap-token and the first role exists. See docs/security.md.

Examples:
  skerry access role set app --allow read,write,watch:app/ --allow read:shared/
  skerry access role set crawler --allow read:shared/ --requests-per-second 100
  skerry access role set admin --allow read,write,watch,operate:
  skerry access token create shop --role app --days 90
  skerry access issuer set corp --url https://login.example.com --audience skerry --client-id skerry --name-claim email
  skerry access binding set platform --issuer corp --claim groups=platform --role admin
  skerry access ls`,
  );
  access.addCommand(selfCommand(context)).addCommand(listCommand(context));
  const role = new Command('role').description('create, update and delete roles');
  access.addCommand(role.addCommand(setRoleCommand(context)).addCommand(deleteCommand(context, 'roles', 'role')));
  const token = new Command('token').description('create and revoke access tokens');
  access.addCommand(
    token.addCommand(createTokenCommand(context)).addCommand(deleteCommand(context, 'tokens', 'id-or-name')),
  );
  const issuer = new Command('issuer').description('trust the JWTs of identity providers');
  access.addCommand(
    issuer.addCommand(setIssuerCommand(context)).addCommand(deleteCommand(context, 'issuers', 'issuer')),
  );
  const binding = new Command('binding').description(
    'manage identity rules, which grant roles to JWTs by their claims',
  );
  access.addCommand(
    binding.addCommand(setBindingCommand(context)).addCommand(deleteCommand(context, 'bindings', 'binding')),
  );
  return access.addCommand(explainCommand(context));
}

function selfCommand(context: CliContext): Command {
  const command = withConnection(new Command('self')).description('show the name and permissions of the current token');
  return onRun<ConnectionFlags>(context, command, async (flags) => {
    const settings = settingsOf(context, flags);
    const self = await callAccess<Self>(settings, context, { path: 'self' });
    const head = `${visible(self.name)}${self.isOn ? '' : ': access control is off'}\n${self.login ? loginLine(self.login) : ''}`;
    const text = head + ruleTable(self.rules) + limitLine(self.limit);
    context.terminal.out(settings.output === 'json' ? formatJson(self) : text);
    return exitCode.valid;
  });
}

function listCommand(context: CliContext): Command {
  const command = withConnection(new Command('ls')).description(
    'list roles, tokens without their secrets, issuers and identity rules',
  );
  return onRun<ConnectionFlags>(context, command, async (flags) => {
    const settings = settingsOf(context, flags);
    const found = await callAccess<AccessRules>(settings, context, { path: '' });
    const { roles, tokens, issuers, bindings } = found;
    const ofJwts = issuers.length + bindings.length === 0 ? [] : [issuerTable(issuers), bindingTable(bindings)];
    const text = [roleTable(roles), tokenTable(tokens), ...ofJwts].join('\n');
    context.terminal.out(settings.output === 'json' ? formatJson(found) : text);
    return exitCode.valid;
  });
}

function setRoleCommand(context: CliContext): Command {
  const command = withConnection(new Command('set'))
    .description('create a role or replace its rules; the change applies to its tokens within a second')
    .argument('<name>')
    .requiredOption(
      '--allow <actions:prefix>',
      'actions allowed on keys with this prefix: read, write, watch, report (for instances), schema (for the schemas of a manifest), bypass (of protections and freezes), or operate (administration, no prefix); repeatable',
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
    const role = await callAccess<Role>(settings, context, {
      method: 'PUT',
      path: `roles/${encodeURIComponent(name)}`,
      body: {
        rules: flags.allow.map(ruleOf),
        ...(isLimited ? { limit: { requestsPerSecond, bytesPerSecond } } : {}),
      },
    });
    context.terminal.out(settings.output === 'json' ? formatJson(role) : roleTable([role]) + confirmedLine(role));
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
      const made = await callAccess<Token & { readonly token: string }>(settings, context, {
        method: 'POST',
        path: 'tokens',
        body: { name, roles: flags.role, endMs },
      });
      // Print only the token to standard output, so that a script can capture it.
      context.terminal.out(settings.output === 'json' ? formatJson(made) : `${made.token}\n`);
      if (settings.output !== 'json') context.terminal.err(confirmedLine(made));
      return exitCode.valid;
    },
  );
}

const deletions = {
  roles: 'delete a role that no token or identity rule uses',
  tokens: 'revoke a token by its ID or name; takes effect within a second',
  issuers: 'stop accepting the JWTs of an issuer; takes effect within a second',
  bindings: 'delete an identity rule; takes effect within a second',
};

function deleteCommand(context: CliContext, kind: keyof typeof deletions, argument: string): Command {
  const command = withConnection(new Command('del')).alias('rm').description(deletions[kind]).argument(`<${argument}>`);
  return onRun<ConnectionFlags>(context, command, async (flags, [name = '']) => {
    const settings = settingsOf(context, flags);
    const gone = await callAccess<object>(settings, context, {
      method: 'DELETE',
      path: `${kind}/${encodeURIComponent(name)}`,
    });
    context.terminal.out(settings.output === 'json' ? formatJson(gone) : `deleted\n${confirmedLine(gone)}`);
    return exitCode.valid;
  });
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
