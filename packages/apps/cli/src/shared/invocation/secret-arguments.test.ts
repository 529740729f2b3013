import { expect, test } from 'vitest';
import { runCli } from '../../program.ts';
import { listCommands } from '../../testing/command-tree.ts';
import { testTerminal } from '../../testing/test-terminal.ts';
import { inputEncodingProblem } from '../../startup/input-encoding.ts';

const secret = 'S3CRET';

/** Runs a command line that fails before it connects, and returns all its output. */
async function refusal(line: string, env: Record<string, string> = {}): Promise<string> {
  const terminal = testTerminal({ env: { SKERRY_ENDPOINTS: 'ws://127.0.0.1:1', ...env } });
  const args = line.split(' ').map((word) => word.replaceAll('␣', ' '));
  expect(await runCli(args, terminal, () => Promise.reject(new Error('it connected'))), line).not.toBe(0);
  return terminal.printed() + terminal.errors();
}

test('a mistyped option is shown without its value, and with the option that was meant', async () => {
  expect(await refusal(`get k --acces-token=${secret}`)).toBe(
    "error: unknown option '--acces-token=…'\n(Did you mean --access-token?)\n(add --help for usage)\n",
  );
});

test('no command echoes the value of a mistyped option', async () => {
  const leaves = (await listCommands()).filter(({ command }) => command.commands.length === 0);
  // The subcommands of a group parse alike, so one stands for all.
  const groups = new Map(leaves.map(({ path }) => [path.split(' ')[0], path]));
  // This command starts the benchmark runner, which parses the flags itself.
  groups.delete('bench');
  for (const path of groups.values())
    expect(await refusal(`${path} --acces-token=${secret}`), path).not.toContain(secret);
});

test.each([
  `--acces-token=${secret} get k`,
  `--acces-token ${secret} get k`,
  `--access-token= ${secret} get k`,
  `SKERRY_ACCESS_TOKEN=${secret} get k`,
  `get k --acces-token ${secret}`,
  `get k --anything=${secret}`,
  `get k -access-token=${secret}`,
  `get k -t${secret}`,
  `get k --access-token:${secret}`,
  `get k --access-token${secret}`,
  `get k --acces-token${secret}`,
  `get k --token${secret}`,
  `server --bootstrap-tokn${secret}`,
  `get k --access-token␣${secret}`,
  `set k v --acces-token=${secret}`,
  `set k v —access-token=${secret}`,
  `set k v --access-token= ${secret}`,
  `set get k --access-token ${secret}`,
  `put k v --access-token ${secret}`,
  `put k v --acces-tokn=${secret}`,
  `get k --json --access-token=${secret}`,
  `get k --json --endpoint wss://me:${secret}@host`,
  `set k v --ttl 5s --access-token ${secret}`,
  `get k --timeout --access-token=${secret}`,
  `get k --endpoint --access-token=${secret}`,
  `get k --cluster --access-token=${secret}`,
  `get k --endpoint https://me:${secret}@host:7110`,
  `get k --endpoint me:${secret}@host:7110`,
  `get k --endpoint wss://me:${secret}/@host:x`,
  `get k --tls-ca --access-token=${secret}`,
  `lock name --acces-token=${secret} -- true`,
  `agent --prefix p/ --dir d --acces-token=${secret}`,
  `agent --prefix p/ --dir d --health http://me:${secret}@host/`,
  `server --bootstrap-tokn=${secret}`,
  `server --nats-server=nats://me:${secret}@host`,
  `server --node --bootstrap-token=${secret}`,
  `server --peers wss://me:${secret}@host`,
  `access issuer set corp --url https://a --audience b --client-secrt=${secret}`,
])('skerry %j does not echo the secret', async (line) => {
  expect(await refusal(line)).not.toContain(secret);
});

test.each([
  { SKERRY_ENDPOINTS: `https://me:${secret}@host:7110` },
  { SKERRY_ACCESS_TOKEN_FILE: secret.padEnd(16, '0') },
  { SKERRY_ACCESS_TOKEN_FILE: `eyJhbGc.eyJzdWI.${secret}` },
  { SKERRY_TLS_CA: `-----BEGIN EC PRIVATE KEY-----\n${secret}\n-----END EC PRIVATE KEY-----` },
])('the error about %j does not echo the secret', async (env) => {
  expect(await refusal('get k', env)).not.toContain(secret);
});

test('a secret that is not UTF-8 is not echoed', () => {
  const broken = `${secret}\uFFFD`;
  expect(inputEncodingProblem(['--access-token', broken], {})).not.toContain(secret);
  expect(inputEncodingProblem([], { SKERRY_ACCESS_TOKEN: broken })).not.toContain(secret);
});
