import { replicaId } from '@skerry/base';
import { expect, it } from 'vitest';
import {
  applyOperation,
  CausalContext,
  compactValue,
  documentValue,
  editsCollectedDocument,
  joinValues,
  loadDocumentEngine,
  prepareOperation,
  stampAfter,
  stampZero,
  withoutCollectedEdits,
  type Discarded,
  type Operation,
  type Value,
  type WriteRequest,
} from '../../index.ts';

it('a change of a collected document stays out of one that has since been created, deleted and created again', async () => {
  const engine = await loadDocumentEngine();
  let stamp = stampZero;
  const regionOf = (id: number) => ({ id, count: 0, value: null as Value | null, seen: CausalContext.empty() });
  const [here, there] = [regionOf(1), regionOf(2)];
  const apply = (region: typeof here, op: Operation): Operation => {
    const { state } = applyOperation(region.value, op, region.seen);
    region.seen.add(op.dot);
    region.value = compactValue(state, region.seen);
    return op;
  };
  const write = (region: typeof here, request: WriteRequest): Operation => {
    const dot = { replica: replicaId(region.id), sequence: ++region.count };
    stamp = stampAfter(stamp, 0, dot.replica);
    return apply(region, prepareOperation(region.value, request, { dot, stamp })!);
  };
  const edit = (region: typeof here, n: number): Operation => {
    const { change } = engine.change(documentValue(region.value)?.chunks ?? [], `a${n}`, (draft) => (draft['n'] = n));
    return write(region, { type: 'document', action: 'change', ...change! });
  };
  apply(there, edit(here, 1));
  const late = edit(there, 2);
  expect(editsCollectedDocument(late, here)).toBe(false);
  const collected = write(here, { type: 'delete' }).stamp;
  here.value = null;
  edit(here, 3);
  write(here, { type: 'delete' });
  edit(here, 4);
  expect(editsCollectedDocument(late, here)).toBe(true);

  const chunksAfterJoin = (value: Value | null): number | undefined =>
    documentValue(joinValues({ ...here, collected }, { ...there, value, collected: stampZero }).state)?.chunks.length;
  const discarded: Discarded[] = [];
  // The join alone keeps the change, as it must before cluster version 0.7.
  expect([there.value, withoutCollectedEdits(there.value, here, discarded)].map(chunksAfterJoin)).toEqual([2, 1]);
  expect(discarded).toMatchObject([{ reason: 'documentDeleted' }]);
  expect(withoutCollectedEdits(here.value, there, discarded)).toBe(here.value);
});
