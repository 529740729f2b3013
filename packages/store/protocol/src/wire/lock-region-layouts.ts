import type { RegionId } from '@skerry/base';
import type { LockRegionOperation, LockRegionRule, LockRegionsAnswer } from '@skerry/api';
import { keyText, list, name, nullable, record, text, type KindAlternatives, type RecordField } from './layout.ts';

const region = name<RegionId>('region');

export const lockRegionRule: RecordField<LockRegionRule> = record<LockRegionRule>('lock-region rule', {
  prefix: text,
  region: nullable(region),
  acceptedIn: list(region),
  pending: nullable(text),
});

export const lockRegionOperations: KindAlternatives<LockRegionOperation> = {
  lockRegions: [70, {}],
  setLockRegion: [71, { prefix: keyText, region: nullable(region) }],
};

export const lockRegionAnswers: KindAlternatives<LockRegionsAnswer> = {
  lockRegions: [70, { rules: list(lockRegionRule) }],
};
