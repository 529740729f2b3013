import { expect, test } from 'vitest';
import { runtimeProblem } from '../../infra/lib/archive.mjs';

const variables = { node_shared: false, node_shared_openssl: false, icu_gyp_path: 'tools/icu/icu-generic.gyp' };
const official = { variables, isMusl: false, license: '/usr/local/LICENSE' };

test('the archive takes a self-contained Node.js', () => {
  expect(runtimeProblem(official)).toBeNull();
});

test.each([
  [{ variables: { ...variables, node_shared: true } }, 'shared libraries'],
  [{ variables: { ...variables, node_shared_openssl: true } }, 'shared libraries'],
  [{ variables: { ...variables, icu_gyp_path: 'tools/icu/icu-system.gyp' } }, 'shared libraries'],
  [{ isMusl: true }, 'glibc'],
  [{ license: null }, 'license'],
])('the archive refuses a Node.js with %j', (difference, problem) => {
  expect(runtimeProblem({ ...official, ...difference })).toContain(problem);
});
