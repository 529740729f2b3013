import { isReadStep, type KeyInterval } from '@skerry/api';
import type { CrossPartitionTxn } from '../transactions/cross-partition-txn.ts';

type Txn = Pick<CrossPartitionTxn, 'compares' | 'then' | 'otherwise'>;

/** The keys on whose values the writes of a transaction depend. */
export function dependenciesOfTxn({ compares, then, otherwise }: Txn): readonly KeyInterval[] {
  const steps = [...then, ...otherwise].filter((step) => step.kind !== 'letIn');
  return steps.every(isReadStep) ? [] : [...compares, ...steps.filter(isReadStep)].map(({ key }) => ({ key }));
}
