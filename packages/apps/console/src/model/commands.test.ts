import { expect, test } from 'vitest';
import { rolloutCommand } from './commands.ts';

test.each([
  ['shop/', 'skerry rollout undo shop/ a1'],
  ["bob's  $(shop)/", "skerry rollout undo 'bob'\\''s  $(shop)/' a1"],
  ['-x/', "skerry rollout undo -- '-x/' a1"],
  ["a\n'\u202e1\\/", "skerry rollout undo $'a\\012\\'\\342\\200\\2561\\\\/' a1"],
])('a suggested shell command quotes the prefix %j as one argument', (prefix, command) => {
  expect(rolloutCommand('undo', prefix, { id: 'a1' })).toBe(command);
});
