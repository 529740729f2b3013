import { expect, test } from 'vitest';
import { halfFindings } from './halves.ts';

const layers = { server: { packages: [], externals: [], wiring: ['node/wiring.ts'] } };
const delivery = [{ path: 'packages/delivery/schemas/src/index.ts', text: '' }];
const messagesOf = (path: string, specifier: string) =>
  halfFindings([...delivery, { path: `packages/${path}`, text: `import '${specifier}';` }], layers).map(
    ({ message }) => message,
  );

test.each([
  ['store/client/src/a.ts', '@skerry/schemas'],
  ['shared/base/src/a.ts', '@skerry/schemas/encrypted'],
  ['apps/server/src/http/a.ts', '@skerry/schemas'],
  ['apps/server/src/http/a.ts', '../delivery/checks/a.ts'],
])('%s may not import %s', (path, specifier) => {
  expect(messagesOf(path, specifier)).toEqual([expect.stringContaining('is code of delivery')]);
});

test.each([
  ['store/client/src/a.ts', '@skerry/protocol'],
  ['apps/server/src/node/wiring.ts', '../delivery/checks/a.ts'],
  ['apps/server/src/delivery/checks/a.ts', '@skerry/schemas'],
  ['apps/server/src/http/a.test.ts', '@skerry/schemas'],
])('%s may import %s', (path, specifier) => {
  expect(messagesOf(path, specifier)).toEqual([]);
});

test('a wiring file that imports no code of delivery is reported', () => {
  expect(messagesOf('apps/server/src/node/wiring.ts', './a.ts')).toEqual([expect.stringContaining('remove it')]);
});
