import {
  isEncryptionFormat,
  valueFormats,
  violationText,
  type HttpSchemaResponse,
  type HttpSchemaSummary,
  type HttpViolation,
  type HttpViolationsResponse,
  type ValueFormat,
} from '@skerry/protocol';
import { unconfirmedWarnings } from '@skerry/delivery-records';
import { Command, Option } from 'commander';
import { exitCode, type ExitCode } from '@skerry/processes';
import type { Terminal } from '../../../shared/base/terminal.ts';
import { isTypedError } from '../../../shared/base/typed-error.ts';
import { countOf, formatJson, formatTable, visible, type OutputFormat } from '../../../shared/output/format.ts';
import { Spinner } from '../../../shared/output/spinner.ts';
import { SchemaApi } from '../../shared/rules/schema-api.ts';
import { inputName, readSchemaFile } from './schema-file.ts';
import { confirmationOf, printWarnings } from '../../shared/rules/confirmation.ts';
import {
  onRun,
  runInvocation,
  settingsOf,
  withConnection,
  type CliContext,
} from '../../../shared/invocation/command.ts';
import { ApiError } from '../../../shared/invocation/http-api.ts';
import type { ConnectionFlags } from '../../../shared/invocation/settings.ts';

interface SchemaInvocation {
  readonly schemas: SchemaApi;
  readonly terminal: Terminal;
  readonly output: OutputFormat;
}

interface SetFlags extends ConnectionFlags {
  readonly keys: readonly string[];
  readonly format?: ValueFormat;
  readonly secret?: boolean;
  readonly allowExisting?: boolean;
}

export function schemaCommand(context: CliContext): Command {
  const schema = new Command('schema').addHelpText(
    'after',
    `
Nodes refuse a write that violates a schema of its key, through every API. See docs/schemas.md.
A schema whose name contains "/" comes from a manifest: ls, show and check include it, and only skerry apply changes it.

Examples:
  skerry schema set app schemas/app.json --keys 'shop/*/app.yaml'
  skerry schema set json-files --keys 'shop/**.json'
  skerry schema set passwords --keys 'shop/secrets/**' --format text --secret
  skerry schema set sops-files --keys 'prod/**.sops.*' --format sops
  skerry schema check`,
  );
  for (const make of [setCommand, listCommand, showCommand, checkCommand, removeCommand])
    schema.addCommand(make(context));
  return schema;
}

function onSchemas<Flags extends ConnectionFlags>(
  context: CliContext,
  command: Command,
  body: (invocation: SchemaInvocation, flags: Flags, args: readonly string[]) => Promise<ExitCode>,
): Command {
  return onRun<Flags>(context, withConnection(command), (flags, args) => {
    const { terminal } = context;
    const settings = settingsOf(context, flags);
    return body({ schemas: new SchemaApi(settings, terminal), terminal, output: settings.output }, flags, args);
  });
}

function setCommand(context: CliContext): Command {
  const command = new Command('set')
    .description('create or replace a schema; exit code 2 if stored values violate it')
    .argument('<name>')
    .argument('[file]', 'JSON Schema in JSON or YAML, or - for standard input; omit it to check only the syntax')
    .requiredOption(
      '--keys <pattern>',
      'keys to validate, in quotes: * matches within one segment, and ** matches anything; repeatable',
      (pattern: string, before: readonly string[] | undefined) => [...(before ?? []), pattern],
    )
    .addOption(
      new Option(
        '--format <format>',
        "format of the values; dotenv checks variables as strings, and age and sops require encrypted files (default: the key's extension, otherwise json)",
      ).choices(valueFormats),
    )
    .option('--secret', 'hide the values in tables, diffs and errors; this is not access control')
    .option('--allow-existing', 'set the schema even if stored values violate it');
  return onSchemas<SetFlags>(context, command, async (invocation, flags, [name = '', file]) => {
    const { schemas, terminal, output } = invocation;
    const { keys, format = null, secret = false, allowExisting = false } = flags;
    const schema = file === undefined ? null : await readSchemaFile(file, terminal);
    let stored: HttpSchemaResponse;
    try {
      stored = await showingTime(terminal, schemas.set(name, { keys, format, schema, secret }, { allowExisting }));
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (error.problem.code === 'SCHEMA_VIOLATION') return printRefusal(invocation, error.problem);
      if (error.problem.code === 'BAD_REQUEST' && file !== undefined)
        error.message = `cannot set the schema from ${inputName(file)}: ${error.message}`;
      throw error;
    }
    if (output !== 'json') terminal.out(schemaTable([stored]));
    const { violating } = allowExisting ? await check(schemas.violations(name, true), terminal) : { violating: 0 };
    printWarnings(terminal, stored.warnings ?? []);
    printWarnings(terminal, await regionWarnings(context, flags));
    if (output === 'json') terminal.out(formatJson({ ...stored, violating }));
    else if (violating > 0)
      terminal.err(
        `Warning: the schema rejects ${countOf(violating, 'stored value')}; see skerry schema check ${name}\n`,
      );
    return exitCode.valid;
  });
}

/** A region enforces only the schemas that it knows (I21). Only a client's connection can wait for the regions. */
async function regionWarnings(context: CliContext, flags: ConnectionFlags): Promise<string[]> {
  let unconfirmed: readonly string[] | null = null;
  try {
    await runInvocation(context, flags, async (invocation) => {
      ({ unconfirmed } = await confirmationOf(invocation, {}, {}));
      return exitCode.valid;
    });
  } catch (error) {
    // The change is stored, which a failed connection must not hide.
    if (!isTypedError(error)) throw error;
  }
  return unconfirmedWarnings(unconfirmed);
}

/** The node checks all stored values within one request, so only the elapsed time is known. */
async function showingTime<Result>(terminal: Terminal, request: Promise<Result>): Promise<Result> {
  const spinner = new Spinner(terminal);
  let seconds = 0;
  const timer = setInterval(() => spinner.show(`Checking the stored values: ${++seconds} s`), 1_000);
  try {
    return await request;
  } finally {
    clearInterval(timer);
    spinner.end();
  }
}

function printRefusal({ terminal, output }: SchemaInvocation, problem: ApiError['problem']): ExitCode {
  const { code, detail = '', violations = [] } = problem;
  const { countMin, count = countMin } = problem.details ?? {};
  // The detail ends with the first violation, which the list repeats.
  const values = `${countMin === undefined ? '' : 'at least '}${count} stored ${count === 1 ? 'value violates' : 'values violate'}`;
  const summary = count === undefined ? detail : `${values} the schema, so it was not set`;
  if (output === 'json') terminal.out(formatJson({ code, detail, violations }));
  else
    terminal.err(
      `${violationLines(violations)}${code}: ${visible(summary)}. Fix the values, or use --allow-existing\n`,
    );
  return exitCode.refused;
}

function listCommand(context: CliContext): Command {
  const command = new Command('ls').description('list the schemas of the keys that the token may read');
  return onSchemas(context, command, async ({ schemas, terminal, output }) => {
    const all = await schemas.list();
    terminal.out(output === 'json' ? formatJson(all) : schemaTable(all));
    return exitCode.valid;
  });
}

function showCommand(context: CliContext): Command {
  const command = new Command('show')
    .description('print a schema and its key patterns; exit code 2 if it does not exist')
    .argument('<name>');
  return onSchemas(context, command, async ({ schemas, terminal, output }, _, [name = '']) => {
    const found = await schemas.get(name);
    const lines = found.schema === null ? [] : ['', ...found.schema.trimEnd().split(/\r?\n/)];
    const text = lines.map((line) => `${line.split('\t').map(visible).join('\t')}\n`).join('');
    terminal.out(output === 'json' ? formatJson(found) : schemaTable([found]) + text);
    return exitCode.valid;
  });
}

function checkCommand(context: CliContext): Command {
  const command = new Command('check')
    .description('validate the stored values that the token may read; exit code 2 if one violates a schema')
    .argument('[name]', 'check only this schema')
    .option('--local', 'read from a single node, without a quorum; the result may be stale');
  return onSchemas<ConnectionFlags & { local?: boolean }>(context, command, async (invocation, flags, [name]) => {
    const { schemas, terminal, output } = invocation;
    const violations: HttpViolation[] = [];
    const { checked, violating } = await check(schemas.violations(name, flags.local !== true), terminal, (found) => {
      if (output === 'json') violations.push(...found);
      else terminal.out(violationLines(found));
    });
    if (output === 'json') terminal.out(formatJson({ checked, violating, violations }));
    else terminal.out(`checked ${countOf(checked, 'value')}; ${violating} invalid\n`);
    return violating === 0 ? exitCode.valid : exitCode.refused;
  });
}

/** Counts the checked values and the invalid ones. One value can have several violations. */
async function check(
  pages: AsyncIterable<HttpViolationsResponse>,
  terminal: Terminal,
  onViolations: (violations: readonly HttpViolation[]) => void = () => {},
): Promise<{ readonly checked: number; readonly violating: number }> {
  const spinner = new Spinner(terminal);
  const counts = { checked: 0, violating: 0 };
  try {
    for await (const { checked, violations } of pages) {
      counts.checked += checked;
      counts.violating += new Set(violations.map(({ key }) => key)).size;
      if (violations.length > 0) {
        spinner.end();
        onViolations(violations);
      }
      spinner.show(`Checking: ${countOf(counts.checked, 'value')}`);
    }
  } finally {
    spinner.end();
  }
  return counts;
}

function removeCommand(context: CliContext): Command {
  const command = new Command('rm').description('delete a schema; its keys stay').argument('<name>');
  return onSchemas(context, command, async ({ schemas, terminal, output }, flags, [name = '']) => {
    const gone = await schemas.delete(name);
    terminal.out(output === 'json' ? formatJson(gone) : 'deleted\n');
    printWarnings(terminal, [...(gone.warnings ?? []), ...(await regionWarnings(context, flags))]);
    return exitCode.valid;
  });
}

function violationLines(violations: readonly HttpViolation[]): string {
  return violations.map((one) => `${visible(violationText(one.key, one))}\n`).join('');
}

function checksOf({ format, syntaxOnly }: HttpSchemaSummary): string {
  if (isEncryptionFormat(format)) return 'encryption';
  return syntaxOnly ? 'syntax' : 'JSON Schema';
}

function schemaTable(schemas: readonly HttpSchemaSummary[]): string {
  const rows = schemas.flatMap((schema) => schema.keys.map((pattern) => ({ ...schema, pattern })));
  return formatTable(rows, [
    { heading: 'SCHEMA', cell: ({ name }) => name },
    { heading: 'KEYS', cell: ({ pattern }) => pattern },
    { heading: 'FORMAT', cell: ({ format }) => format ?? 'by extension' },
    { heading: 'CHECKS', cell: checksOf },
    { heading: 'SECRET', cell: ({ secret, format }) => (secret || isEncryptionFormat(format) ? 'yes' : 'no') },
  ]);
}
