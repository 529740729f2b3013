import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryFolder } from '../../testing/fake-node.ts';
import { readServerSettings } from './settings-file.ts';

const read = async (name: string, text: string | Uint8Array) => {
  using folder = temporaryFolder();
  const path = join(folder.path, name);
  writeFileSync(path, text);
  return await readServerSettings(path);
};

const yaml = `# north
node: a
bootstrap: [a, b]
peers:
  - { node: b, peerUrl: 'ws://10.0.0.2:7111' }
limits:
  valueBytesMax: 1_000
`;

test('a YAML settings file gives the same settings as JSON, also with CRLF or a byte-order mark', async () => {
  const settings = { node: 'a', bootstrap: ['a', 'b'], peers: [{ node: 'b', peerUrl: 'ws://10.0.0.2:7111' }] };
  for (const text of [yaml, `\uFEFF${yaml}`, yaml.replaceAll('\n', '\r\n')])
    expect(await read('node.yaml', text)).toMatchObject(settings);
  expect(await read('node.YML', JSON.stringify(settings))).toEqual(settings);
  expect(await read('node.json', JSON.stringify(settings))).toEqual(settings);
});

test('an invalid YAML settings file is rejected with the cause, and a syntax error with its line', async () => {
  const bombs = [
    'a: &a [1,2,3]',
    ...'bcdefghi'.split('').map((name, i) => `${name}: &${name} [${`*${'abcdefgh'[i]},`.repeat(9)}]`),
  ];
  for (const [text, why] of [
    ['node: a\n  region: b\n', /at line 1/],
    ['node: a\nnode: b\n', /"node" must occur only once.* line 2/],
    ['node: a\n---\nnode: b\n', /multiple documents at line 2/],
    ['- a\n', /must contain a mapping of settings/],
    ['', /must contain a mapping of settings/],
    ['node: !!js/function x\n', /tag/],
    [bombs.join('\n'), /alias/],
  ] as const)
    await expect(read('node.yaml', text), text).rejects.toThrow(why);
});

test.each([
  ['node.json', '{"secure": true, "node": "a", "secure": false}', '"secure" must occur only once'],
  ['node.json', '{"secure": true, "s\\u0065cure": true}', '"secure" must occur only once'],
  ['node.json', '{"peers": [{"node": "a", "node": "b"}]}', 'peers: 0: "node" must occur only once'],
  ['node.yaml', 'limits: { watchersMax: 1, "watchersMax": 2 }', '"watchersMax" must occur only once'],
  ['node.yaml', '&name secure: true\n*name : false\n', '"secure" must occur only once'],
])('a repeated member in %s is refused: %j', async (name, text, why) => {
  await expect(read(name, text)).rejects.toThrow(why);
});

test.each(['!S3CRET', '*S3CRET', '>S3CRET', '|S3CRET', '!a!S3CRET', '@S3CRET'])(
  'the error about the unquoted token %s does not echo it',
  async (token) => {
    await expect(read('node.yaml', `node: a\nbootstrapToken: ${token}\n`)).rejects.toThrow(
      /^(?!.*S3CRET).* at line 2/s,
    );
  },
);

test('a name in YAML that looks like a number keeps its spelling', async () => {
  expect(await read('node.yaml', 'node: 01\nzone: 1.10\n')).toEqual({ node: '01', zone: '1.10' });
});

test.each(['node.json', 'node.yaml'])('the settings file %s is limited to 1 MiB', async (name) => {
  expect(await read(name, '{}'.padEnd(2 ** 20))).toEqual({});
  await expect(read(name, '{}'.padEnd(2 ** 20 + 1))).rejects.toThrow('larger than the limit of 1048576 bytes');
});
