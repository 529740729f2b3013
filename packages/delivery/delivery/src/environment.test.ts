import { expect, test } from 'vitest';
import { EnvironmentError, readEnvironment } from './environment.ts';

function read(files: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(readEnvironment(Object.entries(files).map(([path, text]) => [path, Buffer.from(text)])));
}

test('a later file replaces the variables of an earlier one, also with an empty value', () => {
  expect(read({ 'app.env': 'A=1\nB=2\nC=3\n', 'db.env': 'C=\nB=4\n' })).toEqual({ A: '1', B: '4', C: '' });
});

test('an error names the file and the line, but nothing in that line', () => {
  expect(() => read({ 'app.env': 'A=1\n', 'db.env': 'hunter2=\nhunter2=\n' })).toThrow(
    new EnvironmentError(
      'db.env, line 2: the file sets a variable that line 1 has already set; remove one of the lines',
    ),
  );
});

test('the size limit applies to the variables of all files that are not replaced', () => {
  const fileOf = (name: string): string =>
    Array.from({ length: 6 }, (_, index) => `${name}${index}=${'x'.repeat(100_000)}\n`).join('');
  expect(Object.keys(read({ 'a.env': fileOf('A'), 'b.env': fileOf('A') }))).toHaveLength(6);
  expect(() => read({ 'a.env': fileOf('A'), 'b.env': fileOf('B') })).toThrow(/^a.env, b.env: .* more than 1 MiB/);
});
