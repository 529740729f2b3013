import { readdirSync } from 'node:fs';
import { basename } from 'node:path';
import { describe, expect, test } from 'vitest';
import layersFile from '../../infra/layers.json' with { type: 'json' };
import { packageDirectories } from '../../infra/lib/packages.mjs';
import { halfFindings } from './halves.ts';
import { layerFindings, manifestFindings, layerGraphProblems, type Layers } from './layers.ts';
import { cycleFindings, moduleFindings } from './modules.ts';
import {
  concurrentTestFindings,
  defaultExportFindings,
  enumFindings,
  impureFindings,
  machinePathFindings,
  skippedTestFindings,
  socketFindings,
  sleepingTestFindings,
  suppressionFindings,
  testDirectoryFindings,
} from './rules.ts';
import {
  readFiles,
  readSource,
  report,
  repositoryRoot,
  sourceExtensions,
  type Finding,
  type SourceFile,
} from './source.ts';

const { comment: _, ...declared } = layersFile;
const layers: Layers = declared;
const sources = ['packages', 'test', 'infra'].flatMap((folder) => readFiles(folder, sourceExtensions));
const documents = [
  ...['docs', 'examples', 'packages'].flatMap((directory) => readFiles(directory, ['.md'])),
  ...readdirSync(repositoryRoot)
    .filter((name) => /\.(md|json|yaml|ts)$/.test(name) && name !== 'pnpm-lock.yaml')
    .map(readSource),
];

function findingsOf(rule: (file: SourceFile) => Finding[], files: readonly SourceFile[] = sources): string {
  return report(files.flatMap(rule));
}

describe('repository rules:', () => {
  test('sources and documents are found, .tsx included', () => {
    expect(sources.length).toBeGreaterThan(50);
    expect(sources.some(({ path }) => path.endsWith('.tsx'))).toBe(true);
    expect(documents.length).toBeGreaterThan(3);
  });

  test('the layer graph is valid and lists every package', () => {
    const packages = packageDirectories().map((directory) => basename(directory));
    expect(layerGraphProblems(layers)).toEqual([]);
    expect(Object.keys(layers).toSorted()).toEqual(packages.toSorted());
  });

  test('imports between packages follow the layers and go through the index file of the imported package', () => {
    expect(findingsOf((file) => layerFindings(file, layers))).toBe('');
  });

  test('no package has an import cycle', () => {
    expect(report(cycleFindings(sources))).toBe('');
  });

  test('imports between modules run downward', () => {
    expect(findingsOf((file) => moduleFindings(file, layers))).toBe('');
  });

  test('the store imports code of delivery only in the wiring files', () => {
    expect(report(halfFindings(sources, layers))).toBe('');
  });

  test('dependencies in package.json follow the layers', () => {
    const manifests = readFiles('packages', ['/package.json']);
    expect(findingsOf((file) => manifestFindings(file, layers), manifests)).toBe('');
  });

  test('pure packages use no clock, randomness or I/O', () => {
    expect(findingsOf((file) => impureFindings(file, layers))).toBe('');
  });

  test.each<[string, (file: SourceFile) => Finding[]]>([
    ['no default exports', defaultExportFindings],
    ['no enums', enumFindings],
    ['sockets are opened in one place', socketFindings],
    ['no skipped test without a reason', skippedTestFindings],
    ['no concurrent tests', concurrentTestFindings],
    ['no suppression without a reason', suppressionFindings],
    ['tests create and remove directories through one helper', testDirectoryFindings],
    ['no test that sleeps without a reason', sleepingTestFindings],
  ])('%s', (_name, rule) => {
    expect(findingsOf(rule)).toBe('');
  });

  test('no machine-specific paths in sources or documents', () => {
    expect(findingsOf(machinePathFindings, [...sources, ...documents])).toBe('');
  });
});
