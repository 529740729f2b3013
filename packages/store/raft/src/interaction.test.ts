import { env } from 'node:process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { runInteraction } from './testing/interaction.ts';

const folder = new URL('testdata/', import.meta.url);

// Run with UPDATE=1 to rewrite the expected output, then review the diff.
describe('interactions in testdata/', () => {
  for (const name of readdirSync(folder).sort()) {
    it(`${name} produces its recorded output`, () => {
      const file = new URL(name, folder);
      const expected = readFileSync(file, 'utf8');
      const actual = runInteraction(expected);
      if (env['UPDATE'] === '1') writeFileSync(file, actual);
      expect(actual).toBe(env['UPDATE'] === '1' ? actual : expected);
    });
  }
});
