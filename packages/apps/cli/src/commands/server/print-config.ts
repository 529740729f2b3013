import { hiddenSecret, withoutCredentials } from '@skerry/base';
import { describeConfig, type ServerConfig } from '@skerry/server';
import { secretSettings } from '@skerry/processes';
import { formatTable } from '../../shared/output/format.ts';

/** The sources of settings, in order of precedence. */
export interface ConfigOrigins {
  readonly flags: Readonly<Record<string, unknown>>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly file: Readonly<Record<string, unknown>>;
  readonly fileName: string;
}

interface Row {
  readonly name: string;
  readonly value: unknown;
  readonly from: string;
  readonly reloads: boolean;
}

/** Formats every setting with its effective value and its source. */
export function configTable(config: ServerConfig, { flags, environment, file, fileName }: ConfigOrigins): string {
  const rows = describeConfig().flatMap(({ field, flag, environment: variable, reloads, parts }): Row[] => {
    // Hide the bootstrap token: a user who may view the settings must not gain full access.
    const value: unknown = field === 'bootstrapToken' && config[field] !== null ? hiddenSecret : config[field];
    const given = [
      ...(flags[field] === undefined ? [] : [{ from: flag, value: flags[field] }]),
      ...((environment[variable] ?? '') === '' ? [] : [{ from: variable, value: environment[variable] }]),
      ...(secretSettings.some((name) => name === variable) && (environment[`${variable}_FILE`] ?? '') !== ''
        ? [{ from: `${variable}_FILE`, value }]
        : []),
      ...(file[field] === undefined ? [] : [{ from: fileName, value: file[field] }]),
    ];
    if (parts.length === 0) return [{ name: field, value, from: given[0]?.from ?? 'default', reloads }];
    // Each part of a compound setting can come from a different source.
    return parts.map(({ name, ...part }) => ({
      name: `${field}.${name}`,
      value: Reflect.get(value as object, name) as unknown,
      from: given.find((source) => setsPart(source.value, name))?.from ?? 'default',
      reloads: part.reloads,
    }));
  });
  return formatTable(rows, [
    { heading: 'SETTING', cell: ({ name }) => name },
    { heading: 'VALUE', cell: ({ value }) => shown(value) },
    { heading: 'SOURCE', cell: ({ from }) => from },
    { heading: 'CHANGED BY', cell: ({ reloads }) => (reloads ? 'reload' : 'restart') },
  ]);
}

/** Whether a source sets the part `name`. As text, parts are written `name=value,name=value`. */
function setsPart(source: unknown, name: string): boolean {
  if (typeof source === 'string') return source.split(',').some((part) => part.split('=')[0]?.trim() === name);
  return typeof source === 'object' && source !== null && Object.hasOwn(source, name);
}

function shown(value: unknown): string {
  if (typeof value === 'string') return shownSetting(value);
  return JSON.stringify(value, (_, part: unknown) => (typeof part === 'string' ? shownSetting(part) : part));
}

/** Hides the credentials in a setting, if it is an address. */
export function shownSetting(text: string): string {
  return text.replace(/\w+:\/\/.*/s, withoutCredentials);
}
