import { expect, test } from 'vitest';
import { runtimeProblem } from '../../infra/lib/archive.mjs';

const variables = { node_shared: false, node_shared_openssl: false, icu_gyp_path: 'tools/icu/icu-generic.gyp' };
const official = { version: '24.1.0', variables, isMusl: false, license: '/usr/local/LICENSE' };
const options = { now: new Date('2027-01-08'), allowsUnsupported: false };

test('the archive takes a self-contained Node.js', () => {
  expect(runtimeProblem(official, options)).toBeNull();
});

test.each([
  [{ variables: { ...variables, node_shared: true } }, 'shared libraries'],
  [{ variables: { ...variables, node_shared_openssl: true } }, 'shared libraries'],
  [{ variables: { ...variables, icu_gyp_path: 'tools/icu/icu-system.gyp' } }, 'shared libraries'],
  [{ isMusl: true }, 'glibc'],
  [{ license: null }, 'license'],
])('the archive refuses a Node.js with %j', (difference, problem) => {
  expect(runtimeProblem({ ...official, ...difference }, { ...options, allowsUnsupported: true })).toContain(problem);
});

test.each([
  ['18.20.8', '2027-01-08', 'gets no security fixes'],
  ['20.20.2', '2027-01-08', 'since 2026-04-30'],
  ['22.22.0', '2027-05-01', 'since 2027-04-30'],
  ['25.9.0', '2027-01-08', 'since 2026-06-01'],
  ['27.0.0-alpha.1', '2027-01-08', 'prerelease'],
  ['28.1.0', '2031-05-01', 'since 2031-04-30'],
])('the archive refuses Node.js %s on %s, unless a flag allows it', (version, day, problem) => {
  const [build, now] = [{ ...official, version }, new Date(day)];
  expect(runtimeProblem(build, { ...options, now })).toMatch(new RegExp(`${problem}.*--allow-unsupported-node`));
  expect(runtimeProblem(build, { now, allowsUnsupported: true })).toBeNull();
});

test.each([
  ['22.22.0', '2027-04-30T23:59:00Z'],
  ['25.9.0', '2026-05-01'],
  ['27.1.0', '2029-01-01'],
])('the archive takes Node.js %s on %s', (version, day) => {
  expect(runtimeProblem({ ...official, version }, { ...options, now: new Date(day) })).toBeNull();
});
