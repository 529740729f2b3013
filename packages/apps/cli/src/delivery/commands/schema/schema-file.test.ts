import { expect, test } from 'vitest';
import { testTerminal } from '../../../testing/test-terminal.ts';
import { readSchemaFile } from './schema-file.ts';

test('a configuration file is refused as a schema, because it would accept every value', async () => {
  const read = (input: string): Promise<string> => readSchemaFile('-', testTerminal({ input }));
  await expect(read('timeoutMs: 1')).rejects.toThrow(/no JSON Schema keyword.*omit the file/);
  expect(await read('type: object')).toBe('type: object');
});
