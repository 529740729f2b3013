export * from './change-rules.ts';
export * from './delivery-keys.ts';
export * from './encrypted-names.ts';
export * from './fixed-stages.ts';
export * from './instance-trouble.ts';
export { KeyPatterns, patternProblem, prefixesOf } from './key-patterns.ts';
export * from './rollout-archive.ts';
export * from './rollout-effect.ts';
export * from './rollout-presence.ts';
export * from './rollout-values.ts';
export * from './rollouts.ts';
export { RuleMatcher } from './rule-matcher.ts';
export * from './schema-records.ts';
export * from './stages.ts';
export * from './pattern-warnings.ts';
export * from './rule-log.ts';
export * from './safeguard-text.ts';
export {
  coversSomeUnder,
  exceptionsOf,
  operatorSchemasPrefix,
  safeguardChanges,
  safeguardLabel,
  safeguardsIn,
  schemaPrefixOf,
  schemaSafeguard,
  type Safeguard,
  type SafeguardChange,
  type SchemaSafeguard,
} from './safeguards.ts';
export * from './weakenings.ts';
export * as shapes from './shapes.ts';
