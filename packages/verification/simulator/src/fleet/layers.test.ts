import { describe, expect, it } from 'vitest';
import { keysInEffect, showsChange } from './layers.ts';

const directories = ['default/', 'r1/'];
const mapOf = <T>(values: Record<string, T>): Map<string, T> => new Map(Object.entries(values));
const stored = mapOf({ 'default/a': 'a', 'default/b': 'b', 'r1/a': 'a1', 'r2/a': 'a2' });

describe("the rollout checker's model of layers", () => {
  it.each<[string, Record<string, string | null>, string[]]>([
    ['a hidden default', { 'default/a': 'new' }, []],
    ['a visible default', { 'default/b': 'new' }, ['default/b']],
    ['the override of another region', { 'r2/a': 'new' }, []],
    ['a deleted override', { 'r1/a': null }, ['r1/a']],
    ['a default that a delete uncovers', { 'default/a': 'new', 'r1/a': null }, ['default/a', 'r1/a']],
    ['a new override that equals the default', { 'r1/b': 'b' }, []],
    ['an override that changes to the default', { 'r1/a': 'a' }, ['r1/a']],
    ['a default that a new override hides', { 'default/b': 'new', 'r1/b': 'new' }, ['r1/b']],
  ])('finds the keys in effect for %s', (_, changes, expected) => {
    expect(keysInEffect(directories, stored, mapOf(changes))).toEqual(expected);
  });

  it.each<[string, string | null, Record<string, string>, boolean]>([
    ['default/a', 'new', { a: 'a1' }, false],
    ['default/a', 'new', { a: 'new' }, true],
    ['default/a', null, { a: 'a1' }, false],
    ['default/a', null, { b: 'b' }, true],
    ['r1/a', null, { a: 'a1' }, false],
    ['r1/a', null, { a: 'a' }, true],
    ['r2/a', null, { a: 'a' }, false],
  ])('decides whether the change %s=%s is visible in the values %j', (key, value, values, expected) => {
    const candidate = { changes: mapOf({ [key]: value }), replaced: stored };
    expect(showsChange(candidate, key, { directories, values: mapOf(values) })).toBe(expected);
  });
});
