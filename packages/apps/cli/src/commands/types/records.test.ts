import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parseJson } from '../../shared/base/json.ts';
import { linesOf } from '../../shared/files/lines.ts';
import { formatLine, lineOf, type ExportLine, type ExportedValue } from './records.ts';

const parseLine = (text: string): ReturnType<typeof lineOf> => lineOf(parseJson(text));

const bytes = fc.oneof(
  fc.string().map((text) => Buffer.from(text)),
  fc.uint8Array().map((raw) => Buffer.from(raw)),
);
const stored: fc.Arbitrary<ExportedValue> = fc.oneof(
  fc.record({ type: fc.constant('register' as const), value: bytes }),
  fc.record({ type: fc.constant('multiRegister' as const), values: fc.array(bytes, { minLength: 1 }) }),
  fc.record({ type: fc.constant('counter' as const), total: fc.bigInt() }),
  fc.record({ type: fc.constant('set' as const), elements: fc.array(bytes) }),
  fc.record({ type: fc.constant('flag' as const), enabled: fc.boolean() }),
  fc.record({ type: fc.constant('document' as const), changes: bytes }),
);

test('formatLine writes a key with a value of any type as one line, which parses back to the same value', () => {
  fc.assert(
    fc.property(fc.string(), stored, (key, value) => {
      const line: ExportLine = { kind: 'key', key, stored: value };
      const text = formatLine(line);
      expect(text.indexOf('\n')).toBe(text.length - 1);
      expect(parseLine(text.slice(0, -1))).toEqual(line);
    }),
  );
});

test.each([
  ['"value":"x"', 'expiresAtMs'],
  ['"value":"x"', 'consulFlags'],
  ['"value":"x"', 'valueBase64'],
  ['"valueBase64":"/w=="', 'value'],
  ['"type":"document","changesBase64":""', 'operations'],
])('in a line with %s, a null %s counts as absent', (fields, name) => {
  expect(parseLine(`{"key":"a",${fields},"${name}":null}`)).toEqual(parseLine(`{"key":"a",${fields}}`));
});

describe('an invalid line of an export is rejected with the reason', () => {
  test.each([
    ['{"key":"a","value":5}', '"value" must be a string: quote it, as in "5", or encode JSON values with jq\'s tojson'],
    ['{"key":"a","value":{"b":1}}', '"value" must be a string, not an object: encode it'],
    ['{"key":"a","value":"x","expiresAtMs":"1900000000000"}', 'not the string "1900000000000"'],
    ['{"key":"a","value":"x","expiresAtMs":[1900000000000]}', 'not an array'],
    ['{"key":"a","value":"x","ttl":1}', 'a register has no field "ttl"'],
    ['{"key":"a"}', '"value" is missing'],
    ['{"value":"a"}', '"key" is missing or is not a string'],
    ['{"key":"a","valueBase64":"x"}', '"valueBase64" is not valid base64'],
    ['{"key":"a","type":"counter","total":1.5}', '"total" must be an integer'],
    ['{"key":"a","type":"multiRegister","values":[]}', 'a multiRegister needs at least one value'],
    ['{"key":"a","type":"list"}', 'unknown type "list"; the types are register'],
    ['{"skerry":"export","format":2}', 'has format 2, but this version of skerry reads only format 1'],
    ['{"skerry":"backup","format":1}', 'this is a backup, not an export. Load it with skerry backup restore'],
    ['{"key":"a","value":"\\ud83d"}', '"value" contains an unpaired surrogate, such as half of an emoji'],
  ])('%s', (text, problem) => {
    expect(() => parseLine(text)).toThrow(problem);
  });
});

describe('the lines of an import file', () => {
  const text = '{"key":"é"}\n\n{"key":"\u{1f600}"}\n';

  async function read(all: Uint8Array, chunkBytes: number): Promise<[number, string][]> {
    const found: [number, string][] = [];
    async function* chunks(): AsyncGenerator<Uint8Array> {
      for (let at = 0; at < all.length; at += chunkBytes) yield all.subarray(at, at + chunkBytes);
    }
    for await (const line of linesOf(chunks())) found.push([line.number, line.text]);
    return found;
  }

  test.each([
    ['in UTF-8', Buffer.from(text)],
    ['without a final newline', Buffer.from(text.trimEnd())],
    ['with a byte-order mark', Buffer.from(`\ufeff${text}`)],
    ['with CRLF', Buffer.from(text.replaceAll('\n', '\r\n'))],
    ['with CR alone as the line ending', Buffer.from(text.replaceAll('\n', '\r'))],
  ])('are read correctly from a file %s', async (name, all) => {
    for (const chunkBytes of [1, 2, 3, 7, 1_000]) {
      const lines = await read(all, chunkBytes);
      expect(lines.map(([, each]) => each)).toEqual(['{"key":"é"}', '{"key":"\u{1f600}"}']);
      if (!name.includes('CR alone')) expect(lines.map(([number]) => number)).toEqual([1, 3]);
    }
  });

  test('are rejected with the line number if the file is in Latin-1', async () => {
    await expect(read(Buffer.from('{"key":"a"}\n{"key":"é"}', 'latin1'), 100)).rejects.toThrow('line 2 is not UTF-8');
  });
});
