import { readText } from '@skerry/base';
import { CliError } from '@skerry/processes';
import { fieldsProblem, parseFields, type JsonFields } from '@skerry/protocol';
import { Command } from 'commander';
import { checkAssignedName } from '../../shared/base/assignment.ts';
import { parsePlainJson } from '../../shared/base/json.ts';
import type { Shown } from '../../shared/output/shown.ts';
import { bytesOf } from '../../shared/invocation/call-flags.ts';
import type { Invocation } from '../../shared/invocation/command.ts';
import type { ChangeOf, CliTypeOf, TypeContext } from './type.ts';
import { onUpdate, readCommand, viewResult, withUpdateFlags } from './typed.ts';

export const map: CliTypeOf<'map'> = {
  command: (cli) => command({ cli, type: map }),
  read: async (client, key, options) =>
    viewResult(await client.map(key).get(options), (all) => shown(all as JsonFields)),
  async update(client, { key, change }, options) {
    const handle = client.map(key);
    const written =
      change.action === 'update' ? handle.update(change.fields, options) : handle.remove(change.names, options);
    return viewResult(await written, () => null);
  },
  changesTo(stored, now) {
    const wanted = parseFields(stored.fields);
    if (now?.type !== 'map') return [update(wanted)];
    const had = new Map(Object.entries(now.map).map(([name, value]) => [name, JSON.stringify(value)]));
    const names = [...had.keys()].filter((name) => !Object.hasOwn(wanted, name));
    const changed = Object.entries(wanted).filter(([name, value]) => had.get(name) !== JSON.stringify(value));
    // The removal comes first, because it may make room for the other fields.
    return [
      ...(names.length === 0 ? [] : [{ type: 'map', action: 'remove', names } as const]),
      ...(changed.length === 0 ? [] : [update(Object.fromEntries(changed))]),
    ];
  },
  toValueChange: (change) =>
    change.action === 'update' ? { ...change, fields: Buffer.from(JSON.stringify(change.fields)) } : change,
  restore: (loser) =>
    loser.type === 'map' && Object.keys(loser.map).length > 0
      ? [update(loser.map)]
      : 'it wrote no fields, and the ledger does not record removals',
};

function shown(fields: JsonFields): Shown {
  return { type: 'map', map: fields };
}

function update(fields: JsonFields): ChangeOf<'map'> {
  return { type: 'map', action: 'update', fields };
}

function command(context: TypeContext): Command {
  const all = new Command('map').addHelpText(
    'after',
    `
Examples:
  skerry map update user/7 name=Ana visits:=3
  skerry map update user/7 '{"tags":["new"]}'
  skerry map remove user/7 coupon
  skerry map get user/7`,
  );
  all.addCommand(readCommand(context, 'print the fields as a JSON object; exit code 2 if the key does not exist'));
  const updating = withUpdateFlags('update', 'set fields of a map in one write; other fields stay')
    .alias('set')
    .argument('<fields...>', 'NAME=TEXT, NAME:=JSON, a JSON object, or - to read one from standard input');
  all.addCommand(
    onUpdate(context, updating, async (invocation, [, ...args]) => {
      const fields: JsonFields[] = [];
      for (const argument of args) fields.push(await fieldsIn(argument, invocation));
      return update(Object.fromEntries(fields.flatMap((some) => Object.entries(some))));
    }),
  );
  const removing = withUpdateFlags('remove', 'remove fields of a map in one write').alias('rm').argument('<names...>');
  all.addCommand(
    onUpdate(context, removing, (_invocation, [, ...names]) => ({ type: 'map', action: 'remove', names })),
  );
  return all;
}

async function fieldsIn(argument: string, invocation: Invocation): Promise<JsonFields> {
  if (argument === '-') return objectIn(readText(await bytesOf(argument, invocation)), 'standard input');
  if (argument.trimStart().startsWith('{')) return objectIn(argument, 'the argument');
  const [, name, operator, value = ''] = /^(.*?)(:?=)(.*)$/s.exec(argument) ?? [];
  if (name === undefined)
    throw new CliError(`${argument}: expected NAME=TEXT or NAME:=JSON, without spaces around =, or a JSON object`);
  checkAssignedName(name, argument, ', or give the field in a JSON object');
  if (operator === '=') return { [name]: value };
  checkSyntax(value, `the value of ${name}`, `To set it to text, write ${name}=TEXT`);
  return checked(`{${JSON.stringify(name)}:${value}}`, `the field ${name}`);
}

function objectIn(json: string, source: string): JsonFields {
  checkSyntax(json, source, 'The fields must be a JSON object, such as {"name": "Ana"}');
  return checked(json, source);
}

function checkSyntax(json: string, source: string, advice: string): void {
  try {
    parsePlainJson(json);
  } catch (error) {
    throw new CliError(`${source} is ${(error as Error).message}. ${advice}`);
  }
}

function checked(json: string, source: string): JsonFields {
  const bytes = Buffer.from(json);
  const problem = fieldsProblem(bytes);
  if (problem !== null) throw new CliError(`${source}: ${problem}`);
  return parseFields(bytes);
}
