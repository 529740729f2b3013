import { Command } from 'commander';
import { CliError } from '@skerry/processes';
import { withMessage, withWriteFlags, writeOptions, type WriteFlags } from '../../shared/invocation/call-flags.ts';
import { onInvocation, withConnection, withDeadline, type CliContext } from '../../shared/invocation/command.ts';
import { directWrite } from '../../shared/invocation/direct-write.ts';
import { parseExpiresIn, withExpiry } from '../../shared/invocation/expiry-flags.ts';
import { printExpire } from '../../shared/invocation/print-responses.ts';

export function expireCommand(context: CliContext): Command {
  const command = withExpiry(withMessage(withWriteFlags(withDeadline(withConnection(new Command('expire'))))))
    .description('change only the deadline of a key; exit code 2 if the key does not exist or has expired')
    .argument('<key>')
    .argument('[duration]', 'the same as --expires-in', parseExpiresIn)
    .addHelpText(
      'after',
      `
The command never brings back a key, and a concurrent set or delete wins over it. Bounded counters and leased keys cannot
have a deadline.

Examples:
  skerry kv expire session/7 1h
  skerry kv expire session/7 never
  skerry kv expire sale/banner --expires-at 2027-12-24T09:00Z`,
    );
  return onInvocation<WriteFlags>(
    context,
    command,
    directWrite(async (invocation, flags, [key = '', duration]) => {
      if ([duration, flags.expiresIn, flags.expiresAt].filter((given) => given !== undefined).length !== 1)
        throw new CliError('expire needs exactly one deadline: a duration such as 1h, never, or --expires-at TIME');
      const given = duration === undefined ? flags : { ...flags, expiresIn: parseExpiresIn(duration) };
      const { expiresInMs = null, expiresAtMs, ...options } = writeOptions(given, invocation);
      const result = await (expiresAtMs === undefined
        ? invocation.db.expire(key, expiresInMs, options)
        : invocation.db.expireAt(key, expiresAtMs, options));
      return printExpire(invocation, invocation.checkOrigin(result));
    }),
  );
}
