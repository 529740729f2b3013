export {
  ConfigError,
  type ConfigClient,
  type ConfigOptions,
  type ConfigProblem,
  type ConfigSource,
  type ConfigVersion,
} from './binding/config-types.ts';
export { bindConfig, type Config } from './binding/config.ts';
export type { Decrypt, EncryptedValue } from './values/secrets.ts';
export type { Format } from './values/entries.ts';
export { followPrefix } from './binding/follow-prefix.ts';
export type * from './instance-types.ts';
export { clusterOfMemory } from './values/memory.ts';
export { storedDigests } from './values/stored-digests.ts';
export type { ConfigIssue, SchemaIssue, SchemaResult, StandardSchema } from './values/schema.ts';
