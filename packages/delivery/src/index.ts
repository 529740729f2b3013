export { findApplied, type Applied } from './find-applied.ts';
export type * from './plan-types.ts';
export type { ApplyRecord, Attribution } from './record.ts';
