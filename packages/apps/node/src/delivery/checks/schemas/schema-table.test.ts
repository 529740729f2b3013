import { utf8Encode } from '@skerry/base';
import { encodeSchemaRecord, KeyPatterns, schemaKeys } from '@skerry/delivery-records';
import { expect, it, onTestFinished, vi } from 'vitest';
import { schemaPrefix, type RuleChange } from '../../../callers/records.ts';
import { SchemaTable } from './schema-table.ts';
import type { Validator } from './schema.ts';
import { Schemas } from './schemas.ts';

const options = { caller: null, isWanted: () => true };
const common = { format: null, schema: null, secret: false };

function recordOf(prefix: string, pattern: string): RuleChange {
  return { key: schemaKeys(prefix).current, value: encodeSchemaRecord({ schemas: [{ pattern, ...common }] }) };
}

function tableOf(...changes: RuleChange[]): SchemaTable {
  const table = new SchemaTable();
  table.apply([{ key: `${schemaPrefix}zz`, value: utf8Encode(JSON.stringify({ keys: ['**.json'], ...common })) }]);
  table.apply(changes);
  return table;
}

const namesOf = (table: SchemaTable, key: string): string[] => table.matching(key).map(({ name }) => name);

it("the operators' schemas come before those of prefixes, whatever their names", () => {
  const table = tableOf(recordOf('a/b/', '*'), recordOf('a/', '**'));
  expect(namesOf(table, 'a/b/c.json')).toEqual(['zz', 'a/**', 'a/b/*']);
});

it('the schemas of a prefix never match lock keys under skerry/lock/, but do match a key such as a/skerry/lock/x', () => {
  const table = tableOf(recordOf('skerry/', '**'), recordOf('a/', '**'));
  expect([namesOf(table, 'skerry/lock/x'), namesOf(table, 'a/skerry/lock/x')]).toEqual([[], ['a/**']]);
});

it('with schemas for 2,000 prefixes, updating or matching one prefix touches only the patterns of that prefix', () => {
  const table = tableOf(...Array.from({ length: 2_000 }, (_, at) => recordOf(`prod/${at}/`, '**')));
  table.matching('prod/7/a');
  const [add, match] = [vi.spyOn(KeyPatterns.prototype, 'add'), vi.spyOn(KeyPatterns.prototype, 'match')];
  onTestFinished(() => void vi.restoreAllMocks());
  table.apply([recordOf('prod/7/', 'a')]);
  expect(namesOf(table, 'prod/7/a')).toEqual(['prod/7/a']);
  expect([add.mock.calls.length, match.mock.calls.length]).toEqual([1, 2]);
});

it('a valid schema is compiled once for all callers, and an invalid one on each attempt', async () => {
  const texts: string[] = [];
  const compile: Validator['compile'] = async (text) => {
    texts.push(text);
    return { kind: 'done', problem: text === 'bad' ? 'it is bad' : null };
  };
  const schemas = new Schemas(new SchemaTable(), { compile } as Validator);
  for (let round = 0; round < 2; round++)
    await Promise.all(['good', 'good', 'bad'].map((text) => schemas.compile(text, options)));
  expect(texts).toEqual(['good', 'bad', 'bad']);
});

it("if a prefix's schema exceeds a validation limit, the violation of an operator's schema is still reported", async () => {
  const validate: Validator['validate'] = async (candidates) => ({
    kind: 'done',
    violations: candidates.map(({ schemas }) => {
      const [schema, rule] = schemas.length > 1 ? ['a/**', 'limit'] : ['zz', 'type'];
      return [{ schema, rule, path: '', line: null, message: '' }];
    }),
  });
  const schemas = new Schemas(tableOf(recordOf('a/', '**')), { validate } as Validator);
  expect(await schemas.check([{ key: 'a/b.json', value: utf8Encode('1') }], options)).toMatchObject([
    { violations: [{ schema: 'zz' }, { schema: 'a/**' }] },
  ]);
});
