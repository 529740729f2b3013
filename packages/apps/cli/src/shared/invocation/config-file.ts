// Reads the file that `--config` names, such as the profile of `skerry cluster init`.
import { realpathSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { isName, isTextList, shownName } from '@skerry/base';
import { CliError } from '@skerry/processes';
import { readSettingsFile } from '../base/text-file.ts';
import { credentialFields, type CredentialSettings } from '../cluster/credentials.ts';
import type { OutputFormat } from '../output/format.ts';

export interface RegionEndpoints {
  readonly region: string;
  /** The client address of each node. */
  readonly endpoints: readonly string[];
}

export interface ConfigFile extends CredentialSettings {
  readonly endpoints?: readonly string[];
  /**
   * Replaces `endpoints`. The first region is the default home. Relative paths in a file with this field start at the
   * file's directory. In other files they start at the working directory.
   */
  readonly regions?: readonly RegionEndpoints[];
  readonly cluster?: string;
  readonly home?: string;
  readonly failover?: boolean;
  readonly allowPlaintext?: boolean;
  readonly output?: OutputFormat;
}

const fileFields: ReadonlySet<string> = new Set<keyof ConfigFile>([
  'endpoints',
  'regions',
  'cluster',
  'home',
  'failover',
  'output',
  'allowPlaintext',
  ...credentialFields,
]);

export function readConfigFile(path: string): ConfigFile {
  const raw = parseJson(path);
  for (const field of Object.keys(raw)) {
    if (!fileFields.has(field))
      throw new CliError(
        `${path}: unknown field ${shownName(field)}; the valid fields are ${[...fileFields].join(', ')}`,
      );
  }
  const { endpoints, home, output } = raw;
  if (endpoints !== undefined && !isTextList(endpoints))
    throw new CliError(`${path}: endpoints must be a list of addresses`);
  if (endpoints !== undefined && raw['regions'] !== undefined)
    throw new CliError(`${path}: endpoints and regions cannot be used together; remove one of them`);
  if (home !== undefined && typeof home !== 'string') throw new CliError(`${path}: home must be the name of a region`);
  const switches = ['failover', 'allowPlaintext'].filter((field) => raw[field] !== undefined);
  const notBoolean = switches.find((field) => typeof raw[field] !== 'boolean');
  if (notBoolean !== undefined) throw new CliError(`${path}: ${notBoolean} must be true or false`);
  const format = parseOutput(output, `${path}: output`);
  const texts = [...credentialFields, 'cluster'].filter((field) => raw[field] !== undefined);
  const wrong = texts.find((field) => typeof raw[field] !== 'string');
  if (wrong !== undefined) throw new CliError(`${path}: ${wrong} must be a string`);
  const file: ConfigFile = {
    ...Object.fromEntries(texts.map((field) => [field, raw[field] as string])),
    ...(home === undefined ? {} : { home }),
    ...Object.fromEntries(switches.map((field) => [field, raw[field] as boolean])),
    ...(endpoints === undefined ? {} : { endpoints }),
    ...(format === undefined ? {} : { output: format }),
  };
  if (raw['regions'] === undefined) return file;
  return { ...file, ...pathsBeside(path, file), regions: parseRegions(raw['regions'], path) };
}

function parseRegions(value: unknown, path: string): RegionEndpoints[] {
  const example = '{"region": "north", "endpoints": ["wss://10.0.1.1:7110"]}';
  if (!Array.isArray(value) || value.length === 0)
    throw new CliError(`${path}: regions must list at least one region, such as ${example}`);
  const names = new Set<string>();
  return value.map((item: Record<string, unknown> | null, index) => {
    const { region, endpoints, ...unknown } = item ?? {};
    const hasEndpoints = isTextList(endpoints) && endpoints.length > 0;
    if (typeof region !== 'string' || !isName(region) || !hasEndpoints || Object.keys(unknown).length > 0)
      throw new CliError(
        `${path}: regions[${index}] must have only a region's name and its addresses, as in ${example}`,
      );
    if (names.has(region)) throw new CliError(`${path}: regions lists ${region} twice`);
    names.add(region);
    return { region, endpoints };
  });
}

/** Resolves the paths of certificates from the file's own directory, also if `path` is a symbolic link to the file. */
function pathsBeside(path: string, file: CredentialSettings): CredentialSettings {
  // A pipe has no directory.
  const directory = statSync(path).isFile() ? dirname(realpathSync(path)) : '.';
  return Object.fromEntries(
    (['tlsCa', 'tlsCert', 'tlsKey'] as const).flatMap((field) =>
      file[field] ? [[field, resolve(directory, file[field])]] : [],
    ),
  );
}

function parseJson(path: string): Record<string, unknown> {
  try {
    return readSettingsFile(path);
  } catch (error) {
    throw new CliError(`cannot read the config file ${path}: ${(error as Error).message}`);
  }
}

export function parseOutput(value: unknown, where: string): OutputFormat | undefined {
  if (value === undefined || value === '') return undefined;
  if (value === 'json' || value === 'table') return value;
  throw new CliError(`${where} must be json or table, not ${JSON.stringify(value)}`);
}
