import { describe, expect, it } from 'vitest';
import { resources, trendsOf, type Resource, type Sample } from './verdict.ts';

const mebibyte = 2 ** 20;
const level: Sample = {
  heap: 35 * mebibyte,
  code: 15 * mebibyte,
  buffers: 24 * mebibyte,
  descriptors: 40,
  disk: 4 * mebibyte,
  records: 5_000,
};

/** The resources that keep growing in 30 samples, if `resource` is its level times `factorAt` the sample's index. */
function growing(resource: Resource, factorAt: (index: number) => number): Resource[] {
  const samples = Array.from({ length: 30 }, (_, at) => ({ ...level, [resource]: level[resource] * factorAt(at) }));
  return trendsOf(samples).flatMap((trend) => (trend.keepsGrowing ? [trend.resource] : []));
}

describe.each(resources)('the leak check of %s', (resource) => {
  it('reports steady growth, and names only that resource', () => {
    expect(growing(resource, (index) => 1 + 0.05 * index)).toEqual([resource]);
  });

  it('reports growth under a sawtooth that is larger than the growth', () => {
    expect(growing(resource, (index) => 1 + 0.05 * index + (index % 3))).toEqual([resource]);
  });

  it('accepts growth that ends with the warm-up', () => {
    expect(growing(resource, (index) => 1 + Math.min(index, 12))).toEqual([]);
  });

  it('accepts a single step at any time', () => {
    for (let step = 0; step < 30; step++) expect(growing(resource, (index) => (index < step ? 1 : 2))).toEqual([]);
  });

  it('accepts rising peaks that fall back to the same level', () => {
    expect(growing(resource, (index) => (index % 4 === 0 ? 1 : index))).toEqual([]);
  });
});

describe('the leak check', () => {
  it('reports a heap that gains 0.15 MiB a minute in a run of 30 minutes, and accepts a tenth of that', () => {
    const gaining = (perMinute: number) => (index: number) => 1 + (perMinute * mebibyte * index) / level.heap;
    expect(growing('heap', gaining(0.15))).toEqual(['heap']);
    expect(growing('heap', gaining(0.015))).toEqual([]);
  });

  it('accepts buffers that grow by less than the record cache holds', () => {
    expect(growing('buffers', (index) => 1 + 0.02 * index)).toEqual([]);
  });

  it('throws instead of passing if samples are missing or are not numbers', () => {
    expect(() => trendsOf([level, level])).toThrow('needs 15 samples');
    expect(() => growing('records', () => Number.NaN)).toThrow('records is not a number');
  });
});
