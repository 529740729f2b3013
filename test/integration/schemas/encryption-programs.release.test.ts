import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { describeSops, encryptionProblem } from '../../../packages/delivery/schemas/src/encrypted/index.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import {
  ageEncrypt,
  createIdentity,
  hasSops,
  sopsDecrypt,
  sopsEncrypt,
  type Identity,
} from '../../support/encryption.ts';

/* The recognizer of encrypted files against the programs that write them. */

const characters = [...'ab1 #;:=-"\'`[]{}\\\n\r\t,&*!|>%é\u0085\u2028\uFEFF😀'];
const text = fc.string({ unit: fc.constantFrom(...characters), maxLength: 6 });
const line = text.map((each) => each.replaceAll(/[\n\r\u0085\u2028\uFEFF]/g, ''));
const withSuffix = (names: fc.Arbitrary<string>): fc.Arbitrary<string> =>
  fc.tuple(names, fc.constantFrom('', '', '_unencrypted')).map((parts) => parts.join(''));
const word = withSuffix(fc.stringMatching(/^[a-c]{1,3}$/));
const { mapping } = fc.letrec<{ value: unknown; mapping: Record<string, unknown> }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(text, fc.integer(), fc.boolean(), fc.constant(null)),
    fc.array(tie('value'), { maxLength: 3 }),
    tie('mapping'),
  ),
  mapping: fc.dictionary(fc.oneof(word, withSuffix(text)), tie('value'), { maxKeys: 4 }),
}));

/** Block style, with a comment for each `$`. */
function yamlOf(value: unknown, indent: string): string {
  const entries = typeof value === 'object' && value !== null ? Object.entries(value) : [];
  if (entries.length === 0) return ` ${JSON.stringify(value)} $\n`;
  const lines = entries.map(
    ([key, child]) =>
      `${indent}$\n${indent}${Array.isArray(value) ? '-' : `${JSON.stringify(key)}:`}${yamlOf(child, `${indent}  `)}`,
  );
  return ` $\n${lines.join('')}${indent}$\n`;
}

const commentText = fc.oneof(line, fc.constant(' mark!'));
const comments = fc.array(fc.option(commentText, { freq: 2 }), { minLength: 7, maxLength: 7 });
const yaml = fc.tuple(fc.array(mapping, { minLength: 1, maxLength: 2 }), comments).map(([documents, texts]) => {
  let count = 0;
  const commented = (): string => texts[count++ % texts.length]?.replace(/^/, '#') ?? '';
  return documents.map((each) => yamlOf(each, '').trimStart().replaceAll('$', commented)).join('---\n');
});
const linesOf = (...kinds: fc.Arbitrary<string>[]): fc.Arbitrary<string> =>
  fc.array(fc.oneof(...kinds), { minLength: 1 }).map((lines) => `${lines.join('\n')}\n`);
const field = fc.tuple(fc.oneof(word, word, withSuffix(line)), line).map((parts) => parts.join('='));
const comment = commentText.map((each) => `#${each}`);
const multiline = fc.tuple(word, text).map(([key, value]) => `${key} = """${value}"""`);
const section = word.map((name) => `[${name}]`);
const rules = fc.oneof(fc.constant([]), {
  weight: 4,
  arbitrary: fc.constantFrom(
    ['--encrypted-regex', '^a'],
    ['--unencrypted-regex', '^a'],
    ['--encrypted-suffix', 'a'],
    ['--unencrypted-suffix', 'a'],
    ['--encrypted-regex', '(?i)\\A(?:[[:upper:]]{2}|data|;)\\b'],
    ['--encrypted-comment-regex', 'mark!'],
    ['--unencrypted-comment-regex', 'mark!'],
  ),
});

// Skipped where age or sops is not installed.
describe.skipIf(!hasSops)(
  'the encryption check, on output of the real programs (skipped without age and sops)',
  { timeout: 300_000 },
  () => {
    let directory: string;
    let to: Identity[];
    beforeAll(() => {
      directory = createTestDirectory('recipients');
      to = ['one', 'two'].map((name) => createIdentity(directory, name));
    });
    afterAll(() => removeTestDirectory(directory));

    test.each([0, 1, 47, 65_535, 65_536, 65_537, 131_072])(
      'accepts every file that age writes for %i bytes of input',
      (size) => {
        for (const armor of [false, true])
          for (const recipients of [to, to.slice(1)])
            expect(encryptionProblem(ageEncrypt(Buffer.alloc(size), recipients, { armor }), 'age', 'a.age')).toBeNull();
      },
    );

    test.each<[string, fc.Arbitrary<string | Uint8Array>]>([
      ['a.sops.yaml', yaml],
      ['a.sops.json', mapping.map((value) => JSON.stringify(value))],
      ['a.sops.env', linesOf(field, comment)],
      ['a.sops.ini', linesOf(field, comment, multiline, section)],
      ['a.sops.bin', fc.uint8Array()],
    ])(
      'accepts every file with an encrypted value that sops writes and reads as %s, and rejects it once a value is plain',
      (name, plaintexts) => {
        const encrypt = (plaintext: string | Uint8Array, flags: readonly string[]): Buffer | null => {
          try {
            const file = sopsEncrypt(name, plaintext, { to, flags });
            sopsDecrypt(name, file, to[0] as Identity);
            return file;
          } catch {
            // Some generated texts are not valid in their syntax, and for a few, sops writes a file that it cannot read.
            // The property fails if too many are skipped.
            return null;
          }
        };
        fc.assert(
          fc.property(plaintexts, rules, (plaintext, flags) => {
            const file = encrypt(plaintext, flags);
            const values = [
              ...(file?.toString().matchAll(/(?<!mac"?\s*[:=]\s*"?)ENC\[[^\]]*type:(?!comment)\w+\]/g) ?? []),
            ];
            fc.pre(file !== null && values.length > 0);
            expect(encryptionProblem(file, 'sops', name), file.toString()).toBeNull();
            expect(describeSops(file, name)?.recipients).toEqual(to.map(({ recipient }) => recipient));
            expect(encryptionProblem(Buffer.from(plaintext), 'sops', name)).not.toBeNull();
            for (const [value] of values) {
              const edited = file.toString().replace(value, 'hunter2');
              expect(encryptionProblem(Buffer.from(edited), 'sops', name)?.plaintext, edited).toBeDefined();
            }
          }),
          { numRuns: 50, maxSkipsPerRun: 6 },
        );
      },
    );
  },
);
