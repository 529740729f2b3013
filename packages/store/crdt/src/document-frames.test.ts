import { expect, it } from 'vitest';
import { loadDocumentEngine } from './document-engine.ts';
import { lacksDependency } from './document-frames.ts';

it('a dependency counts as missing only if no chunk can contain it', async () => {
  const engine = await loadDocumentEngine();
  const edit = (chunks: Uint8Array[], actor: string): Uint8Array =>
    engine.edit(chunks, actor, (draft) => (draft[actor] = 1)) as Uint8Array;
  const [a, b] = [edit([], 'aa'), edit([], 'bb')];
  const merge = edit([a, b], 'cc');
  expect([[], [a], [b], [b, a]].map((chunks) => lacksDependency(merge, chunks))).toEqual([true, true, true, false]);
  expect(lacksDependency(Uint8Array.of(...merge, ...a), [b])).toBe(false);
  expect(lacksDependency(merge, [engine.compact([a, b]).bytes])).toBe(false);
  for (let length = 0; length < merge.length; length++)
    expect(lacksDependency(merge.subarray(0, length), [])).toBe(false);
});
