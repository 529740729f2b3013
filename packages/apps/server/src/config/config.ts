import { isRecord, shownName, withoutSecrets } from '@skerry/base';
import { z } from 'zod';
import { fields, type ServerConfig } from './fields.ts';
import { effectiveConfig, clampToRanges } from './ranges.ts';
import { relationProblems } from './relations.ts';
import { dashed, environmentName, readValue, type ConfigFieldKind } from './text.ts';

export {
  describeConfig,
  type ConfigDescription,
  type LinkKind,
  type LogLevel,
  type PeerAddress,
  type RegionAddress,
  type ServerConfig,
} from './fields.ts';
export type { ConfigFieldKind } from './text.ts';

/** Validates a whole configuration, including the constraints between fields. An unknown field is an error. */
export const serverConfigSchema: z.ZodType<ServerConfig> = z
  .strictObject(Object.fromEntries(Object.entries(fields).map(([field, { schema }]) => [field, schema])))
  .superRefine((raw, context) => {
    for (const [field, message] of relationProblems(raw as unknown as ServerConfig)) {
      context.addIssue({ code: 'custom', path: [field], message });
    }
  }) as unknown as z.ZodType<ServerConfig>;

/** The configuration is invalid. `problems` has one message per problem. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
  readonly problems: readonly string[];
  constructor(problems: readonly string[]) {
    const shown = problems.map(withoutSecrets);
    super(`invalid configuration: ${shown.join('; ')}`);
    this.problems = shown;
  }
}

/**
 * The sources of settings. `file` and `flags` are keyed by the fields of {@link ServerConfig}, and hold typed values or
 * text.
 */
export interface ConfigSources {
  /** Defaults that depend on the machine. Every other source overrides them. */
  readonly defaults?: Readonly<Record<string, unknown>>;
  readonly file?: Readonly<Record<string, unknown>>;
  readonly environment?: Readonly<Record<string, string | undefined>>;
  readonly flags?: Readonly<Record<string, unknown>>;
}

/**
 * Merges and validates the settings. Flags override the environment, which overrides the file. Groups such as `timing`
 * and `limits` are merged member by member. Throws {@link ConfigError} with every problem found, including unknown
 * fields.
 */
export function loadConfig(
  { defaults = {}, file = {}, environment = {}, flags = {} }: ConfigSources,
  warn: (warning: string) => void = () => {},
): ServerConfig {
  const problems: string[] = [];
  const merged: Record<string, unknown> = {};
  const inherited = fromEnvironment(environment);
  const variables: Variables = new Map();
  for (const field of new Set([defaults, file, inherited, flags].flatMap((source) => Object.keys(source)))) {
    const given = [defaults, file, inherited, flags].filter((source) => source[field] !== undefined);
    // An overridden value is not parsed. Kubernetes sets SKERRY_CLIENT_PORT=tcp://… in every container if there is a
    // service named skerry-client, and --client-port must still start a node there.
    for (const source of kindOf(field) === 'overrides' ? given : given.slice(-1)) {
      const variable = source === inherited ? environmentName(field) : null;
      try {
        const value = readField(field, source[field]);
        merged[field] = isRecord(merged[field]) && isRecord(value) ? { ...merged[field], ...value } : value;
        const paths = isRecord(value) ? Object.keys(value).map((name) => `${field}.${name}`) : [field];
        for (const path of paths) variables.set(path, variable);
      } catch (error) {
        const { message } = error as Error;
        if (variable === null) problems.push(`${field}: ${message}`);
        else problems.push(`${field} (${variable}): ${message}${serviceLinkHint(field, source[field])}`);
      }
    }
  }
  const result = serverConfigSchema.safeParse(merged, { reportInput: true });
  if (!result.success) problems.push(...result.error.issues.map((issue) => formatIssue(issue, variables)));
  if (!result.success || problems.length > 0) throw new ConfigError(problems);
  return effectiveConfig(clampToRanges(result.data, warn));
}

/**
 * The environment variable that each value came from, or null for another source. Keyed by field, or by `field.name`
 * for overrides.
 */
type Variables = Map<string, string | null>;

function kindOf(field: string): ConfigFieldKind | null {
  return Object.hasOwn(fields, field) ? fields[field as keyof ServerConfig].kind : null;
}

function readField(field: string, value: unknown): unknown {
  const kind = kindOf(field);
  return kind === null ? value : readValue(field, kind, value);
}

/** Explains the origin of a value such as `tcp://10.96.0.7:7110`, which the operator did not set. */
function serviceLinkHint(field: string, value: unknown): string {
  if (!/^(tcp|udp|sctp):\/\//.test(String(value))) return '';
  const service = `skerry-${dashed(field.replace(/Port$/, ''), '-')}`;
  return `; Kubernetes and Docker set this variable for a service named ${service}: override it with --${dashed(field, '-')}`;
}

function fromEnvironment(environment: Readonly<Record<string, string | undefined>>): Record<string, unknown> {
  const values: Record<string, string> = {};
  for (const field of Object.keys(fields)) {
    const value = environment[environmentName(field)];
    if (value !== undefined && value !== '') values[field] = value;
  }
  return values;
}

function formatIssue(issue: z.core.$ZodIssue, variables: Variables): string {
  const named = (path: readonly PropertyKey[]): string => {
    const variable = variables.get(path.slice(0, 2).join('.')) ?? variables.get(String(path[0])) ?? null;
    return `${path.join('.')}${variable === null ? '' : ` (${variable})`}`;
  };
  if (issue.code === 'unrecognized_keys') {
    return issue.keys.map((key) => `${named([...issue.path, shownName(key)])}: unknown field`).join('; ');
  }
  const missing = issue.code === 'invalid_type' && issue.input === undefined && issue.path.length === 1;
  return `${named(issue.path)}: ${missing ? 'is required' : issue.message}`;
}
