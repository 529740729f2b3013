export {
  ConfigError,
  type ConfigClient,
  type ConfigOptions,
  type ConfigProblem,
  type ConfigSource,
  type ConfigVersion,
} from './config-types.ts';
export { bindConfig, type Config } from './config.ts';
export type { Decrypt, EncryptedValue } from './secrets.ts';
export type { Format } from './entries.ts';
export { followPrefix } from './follow-prefix.ts';
export type * from './instance-types.ts';
export { clusterOfMemory } from './memory.ts';
export type { ConfigIssue, SchemaIssue, SchemaResult, StandardSchema } from './schema.ts';
