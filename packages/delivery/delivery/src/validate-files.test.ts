import { expect, test, vi } from 'vitest';
import { sopsYamlSample } from '../../../../test/support/encrypted-samples.ts';
import { plan } from './plan.ts';
import { filesOf, MemoryStore } from './testing/memory-store.ts';

test('without a manifest, an unencrypted file is sent to the node only if no schema requires its encryption', async () => {
  const store = new MemoryStore();
  const violation = { schema: 'strict', path: '', line: null, rule: 'encryption', message: 'the value is empty' };
  const sent: string[] = [];
  vi.spyOn(store, 'validate').mockImplementation(async (values) =>
    values.map(({ key, value }) => {
      const isEmpty = (value as Uint8Array).length === 0;
      if (!isEmpty) sent.push(key);
      return { schemas: [], secret: false, violations: isEmpty && key.includes('strict') ? [violation] : [] };
    }),
  );
  const files = filesOf([
    ['free.age', 'text'],
    ['strict-1.sops.yaml', sopsYamlSample('a: hunter2\n')],
    ['strict-2.sops.yaml', sopsYamlSample()],
  ]);
  const { problems } = await plan(store.db, files, { prefix: 'a/' });
  expect(sent).toEqual(['a/strict-2.sops.yaml', 'a/free.age']);
  expect(problems.map(({ message }) => message)).toEqual([
    expect.stringMatching(/^a\/strict-1.sops.yaml, line 1: .* has a plain value.*\(schema "strict"\)$/),
  ]);
});
