import type { StatePart, TxnMark, WatchSpan, WholeProgress, WholeRequest } from '@skerry/api';
import { bool, integer, keyText, list, record, text, type RecordField } from './layout.ts';
import { afterPartition } from './session-layouts.ts';

const partition = integer(0, 65_535);
const txnMark = record<TxnMark>('transaction mark', { name: text, partitions: list(partition) });
const span = record<WatchSpan>('span', { count: integer(0), partition, txns: list(txnMark) });
const statePart = record<StatePart>('state part', {
  partition,
  txns: list(txnMark),
  inDoubt: bool,
  mayBeLost: bool,
  hasRetiredSeen: bool,
});

export const wholeRequestLayout: RecordField<WholeRequest> = record<WholeRequest>('whole request', {
  prefixes: list(keyText),
  sync: bool,
  seen: list(afterPartition),
});

export const wholeProgressLayout: RecordField<WholeProgress> = record<WholeProgress>('whole progress', {
  parts: list(statePart),
  spans: list(span),
  synced: list(partition),
  final: list(partition),
});

export const wholeWatchRecords: readonly Pick<RecordField<never>, 'name' | 'fields'>[] = [
  wholeRequestLayout,
  wholeProgressLayout,
  statePart,
  span,
  txnMark,
];
