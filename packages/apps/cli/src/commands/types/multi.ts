import type { MultiResponse } from '@skerry/client';
import { Command } from 'commander';
import type { ViewResult } from '../../shared/cluster/results.ts';
import { bytesOf } from '../../shared/invocation/call-flags.ts';
import { without } from './bytes.ts';
import type { CliTypeOf, TypeContext } from './type.ts';
import { onUpdate, readCommand, withUpdateFlags } from './typed.ts';

const bytes = { as: 'bytes' as const };

export const multi: CliTypeOf<'multiRegister'> = {
  command: (cli) => command({ cli, type: multi }),
  read: async (client, key, options) => result(await client.multi(key, bytes).get(options)),
  update: async (client, { key, change: { value, context } }, options) =>
    result(await client.multi(key, bytes).set(value, { ...options, context })),
  /** The first value replaces all existing values, and the others are added as its siblings. */
  changesTo({ values }, shown) {
    const now = shown?.type === 'multiRegister' ? shown : null;
    const isSame = now?.values.length === values.length && without(values, now.values).length === 0;
    if (isSame) return [];
    return values.map((value, i) => ({
      type: 'multiRegister',
      value,
      context: i === 0 ? (now?.context ?? null) : null,
    }));
  },
  restore: (loser) =>
    (loser.type === 'multiRegister' ? loser.values : []).map((value) => ({
      type: 'multiRegister',
      value,
      context: null,
    })),
};

function result({ values, context, ...rest }: MultiResponse<Uint8Array>): ViewResult {
  return { ...rest, view: context === null ? null : { type: 'multiRegister', values, context } };
}

function command(context: TypeContext): Command {
  const all = new Command('multi').addHelpText(
    'after',
    `
Examples:
  skerry multi set app/owner anna
  skerry multi get app/owner                            print all values, and their context on standard error
  skerry multi set app/owner anna --context CONTEXT     replace the values that were read with CONTEXT`,
  );
  all.addCommand(readCommand(context, 'print the values, one per line; exit code 2 if there are none'));
  const set = withUpdateFlags('set', 'write a value')
    .argument('<value>', 'the value, or - to read it from standard input')
    .option(
      '--context <context>',
      'replace the values that multi get printed with this context (default: keep all existing values)',
    );
  all.addCommand(
    onUpdate<{ context?: string }>(context, set, async (invocation, [, value = ''], flags) => ({
      type: 'multiRegister',
      value: await bytesOf(value, invocation),
      context: flags.context ?? null,
    })),
  );
  return all;
}
