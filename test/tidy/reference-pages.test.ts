import { expect, test } from 'vitest';
import { describeExitReasons } from '../../infra/generate/exit-reasons.ts';
import { describeLimits, size } from '../../infra/generate/limits.ts';
import { describeManifest } from '../../infra/generate/manifest.ts';
import { manifestJsonSchema } from '../../packages/delivery/delivery/src/manifest/options.ts';

const namesIn = (page: string): string[] => [...page.matchAll(/^- `([^`]+)`/gm)].map(([, name = '']) => name);

/** The described properties of a JSON Schema, at any depth. The `region` of a stage is a value, and has no description. */
function propertiesOf(schema: unknown): string[] {
  if (typeof schema !== 'object' || schema === null) return [];
  return Object.entries(schema).flatMap(([key, value]) => [
    ...(key === 'properties' ? Object.keys(value).filter((name) => 'description' in value[name]) : []),
    ...propertiesOf(value),
  ]);
}

test("the manifest's page lists every option of the schema once", () => {
  expect(namesIn(describeManifest()).toSorted()).toEqual([...new Set(propertiesOf(manifestJsonSchema()))].toSorted());
});

test('the page of exit reasons lists no reason twice', () => {
  const reasons = namesIn(describeExitReasons());
  expect(reasons).toContain('gate-failed');
  expect(reasons).toEqual([...new Set(reasons)]);
});

test('the page of limits has a number for every limit, and rounds no size', () => {
  expect(describeLimits()).not.toMatch(/NaN|undefined|Infinity/);
  expect([512, 512_000, 2 ** 20 + 1, 2 ** 36].map(size)).toEqual(['512 bytes', '500 KiB', '1,048,577 bytes', '64 GiB']);
});
