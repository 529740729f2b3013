import { expect, test } from 'vitest';
import { nodejsMatrix, nodejsPage } from '../../infra/lib/nodejs-versions.mjs';
import { nodejsRefusal } from '../../packages/apps/cli/src/startup/nodejs-version.ts';
import { codeOnly, isShipped, readFiles, readSource, sourceExtensions } from './source.ts';

const page = readSource(nodejsPage).text;
const detection =
  /(?<![.#\w])process(?: as\b|\.(?:versions?|features)\b)|: \w+ = process[,;)]|\bsetFlagsFromString\b|\btypeof (?:process|crypto|fs|module|net|stream|tls|util|v8|zlib|[A-Z]\w+)\.[\w.]+ [!=]==/;

test('the page on Node.js links every shipped file that detects a version or an API', () => {
  const detecting = readFiles('packages', sourceExtensions)
    // The simulator is in no published package.
    .filter(({ path }) => !path.startsWith('packages/verification/simulator/'))
    .filter(({ path, text }) => isShipped(path) && detection.test(codeOnly(text)))
    .map(({ path }) => path);
  expect(detecting).toContain('packages/apps/cli/src/startup/heap-size.ts');
  expect(detecting.filter((path) => !page.includes(`(../../${path})`))).toEqual([]);
});

test('the command refuses exactly the tested versions that the page lists as refused', () => {
  const { supported, refused } = nodejsMatrix();
  const exact = [...supported, ...refused].filter(({ version }) => version.includes('.'));
  expect(exact.filter(({ version }) => nodejsRefusal(version) !== null)).toEqual(refused);
});

test('a row without a version to test is an error', () => {
  expect(() => nodejsMatrix(page.replace('`22.7.0`', ''))).toThrow('must be a version');
});
