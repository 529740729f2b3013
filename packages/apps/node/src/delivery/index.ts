export type { RuleWrite } from './checks/record-access/rule-changes.ts';
export { readSchema, inForceMsMax, SchemaTable } from './checks/schemas/schema-table.ts';
export type { Schema, Candidate, ValidationOptions, Unavailable, Validator } from './checks/schemas/schema.ts';
export { Schemas, type CheckOptions } from './checks/schemas/schemas.ts';
export { schemaTextsOf, jobValueOf } from './checks/schemas/validation-jobs.ts';
