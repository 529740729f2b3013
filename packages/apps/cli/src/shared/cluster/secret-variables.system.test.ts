import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadConfig } from '@skerry/server';
import { currentToken, type AccessToken } from '@skerry/sockets';
import { expect, test } from 'vitest';
import { runCli } from '../../program.ts';
import { resolveSettings } from '../invocation/settings.ts';
import { temporaryFolder } from '../../testing/fake-node.ts';
import { testTerminal } from '../../testing/test-terminal.ts';

const token = 'a-token-of-sufficient-length';

test('commands take the access token from a variable or a file, without its newline', async () => {
  using folder = temporaryFolder();
  const path = join(folder.path, 'token');
  writeFileSync(path, `${token}\n`);
  const tokenOf = (env: Record<string, string>): AccessToken | undefined =>
    resolveSettings({ endpoint: ['ws://127.0.0.1:1'] }, { SKERRY_DATA: folder.path, ...env }).credentials.accessToken;
  const source = tokenOf({ SKERRY_ACCESS_TOKEN_FILE: path });
  expect(await currentToken(source)).toBe(token);
  // A file that is being rewritten is empty for a moment.
  for (const text of ['renewed\n', '']) {
    writeFileSync(path, text);
    expect(await currentToken(source)).toBe('renewed');
  }
  expect(tokenOf({ SKERRY_ACCESS_TOKEN: 'other\n', SKERRY_ACCESS_TOKEN_FILE: path })).toBe('other');
  expect(() => tokenOf({ SKERRY_ACCESS_TOKEN: 'one\ntwo' })).toThrow('has several lines');
  expect(() => tokenOf({ SKERRY_ACCESS_TOKEN_FILE: `${path}.gone` })).toThrow('SKERRY_ACCESS_TOKEN_FILE: cannot read');
});

test('the bootstrap token is used without its newline', () => {
  const file = { node: 'a', region: 'r', dataFolder: 'data', bootstrap: ['a'] };
  expect(loadConfig({ file, environment: { SKERRY_BOOTSTRAP_TOKEN: `${token}\n` } }).bootstrapToken).toBe(token);
});

test.each([
  ['SKERRY_BOOTSTRAP_TOKEN_FILE', `${token}\n`, 0, /^bootstrapToken +… +SKERRY_BOOTSTRAP_TOKEN_FILE /m],
  ['SKERRY_NATS_SERVERS_FILE', 'nats://u:p@n:1\n', 0, /^natsServers +\["nats:..…@n:1"] +SKERRY_NATS_SERVERS_FILE /m],
  ['SKERRY_BOOTSTRAP_TOKEN_FILE', '\n', 78, /SKERRY_BOOTSTRAP_TOKEN_FILE: \S+ is empty/],
  ['SKERRY_BOOTSTRAP_TOKEN_FILE', `\uFEFF${token}\r\n`, 0, /^bootstrapToken +… /m],
  ['SKERRY_BOOTSTRAP_TOKEN_FILE', Buffer.from(token, 'utf16le').toString(), 78, /secret: line 1 is not UTF-8 text/],
])('a node reads %s that contains %j', async (variable, text, code, output) => {
  using folder = temporaryFolder();
  const path = join(folder.path, 'secret');
  writeFileSync(path, text);
  const terminal = testTerminal();
  const args = 'server --print-config --node a --region r --data-folder data --bootstrap a'.split(' ');
  expect(await runCli(args, { ...terminal, env: { [variable]: path } })).toBe(code);
  expect(terminal.printed() + terminal.errors()).toMatch(output);
});
