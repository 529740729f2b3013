import type { After, Causality } from '@skerry/api';
import { replicaIdMax, type ReplicaId } from '@skerry/base';
import { integer, list, record, type Field, type RecordField } from './layout.ts';

type Position = Causality['positions'][number];
type Dot = Causality['dots'][number];
type AfterPartition = After['partitions'][number];

const uint = integer(0);
export const replica: Field<ReplicaId> = integer(0, replicaIdMax) as Field<number> as unknown as Field<ReplicaId>;

export const position: RecordField<Position> = record<Position>('position', { origin: replica, sequence: uint });
export const dot: RecordField<Dot> = record<Dot>('dot', { replica, sequence: uint });
export const afterPartition: RecordField<AfterPartition> = record<AfterPartition>('after partition', {
  partition: uint,
  positions: list(position),
  dots: list(dot),
});
