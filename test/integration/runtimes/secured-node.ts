import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, type TestContext } from 'vitest';
import { nodejsProgram } from '../../../infra/lib/nodejs-versions.mjs';
import { isOnPath } from '../../../infra/lib/system-programs.mjs';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startAgent, startCli, type CliOptions } from '../../support/harness/cli.ts';
import { startNodeProgram } from '../../support/harness/node.ts';
import { outputOf, Program } from '../../support/harness/program.ts';
import { until } from '../../support/harness/until.ts';
import { MemoryLimit } from '../../support/memory-limit.ts';
import { freePorts } from '../../support/ports.ts';

const token = 'the-bootstrap-token-of-this-test';
/** Every version of Node.js chooses a heap that exceeds the node's share of this limit. */
const limitBytes = 2 * 2 ** 30;
/** This many connections in a second make a node change V8's flags on Node.js 20. */
const burstConnections = 25;

type Place = CliOptions & { readonly runtime: string; readonly cwd: string };

/** Returns the options that run a command on this version in a new directory. Skips the test if the version is missing. */
export function onNodejs(version: string, { skip }: TestContext): Place {
  const runtime = nodejsProgram(version);
  skip(!isOnPath(runtime), `${runtime} is not installed`);
  return { runtime, cwd: temporaryDirectory() };
}

/** Returns a wrapper that runs a command under a memory limit. Skips the test if it cannot create a cgroup. */
export function withMemoryLimit({ skip }: TestContext): readonly string[] {
  const limit = MemoryLimit.create(limitBytes) ?? skip('a memory limit needs root and writable cgroups');
  onTestFinished(async () => {
    await until('the end of the node and its workers', () => limit.isEmpty);
    limit.remove();
  });
  return limit.runner;
}

/** Writes `node.json`, which is enough to start an open node if the environment is lost. Resolves to the client port. */
export async function writeSettings(directory: string): Promise<number> {
  const [clientPort = 0, peerPort, adminPort] = await freePorts(3);
  const identity = { cluster: 'shop', region: 'north', node: 'n1', bootstrap: ['n1'], dataFolder: 'data' };
  writeFileSync(join(directory, 'node.json'), JSON.stringify({ ...identity, clientPort, peerPort, adminPort }));
  return clientPort;
}

/** Runs a node that only its environment secures, an agent and the commands, all on one version of Node.js. */
export async function expectSecuredDelivery(version: string, context: TestContext): Promise<void> {
  const place = onNodejs(version, context);
  const wrapper = withMemoryLimit(context);
  const port = await writeSettings(place.cwd);
  await outputOf(startCli(['certs', 'create', '.', '--cluster', 'shop', '--node', 'north/n1=127.0.0.1'], place));
  const trust = { SKERRY_TLS_CA: 'ca.pem' };
  const env = { ...trust, SKERRY_TLS_CERT: 'n1.pem', SKERRY_TLS_KEY: 'n1-key.pem', SKERRY_BOOTSTRAP_TOKEN: token };
  // The nodes of a `Region` have an IPC channel, and therefore never restart.
  const node = killedAtEnd(startNodeProgram(['--config', 'node.json'], { ...place, wrapper, env }));
  await node.prints('node started');
  await expectRestartIfPossible(node, version);

  const plaintext = await Promise.all(Array.from({ length: burstConnections }, () => acceptsPlaintextWrite(port)));
  expect(plaintext, 'the node accepted an anonymous write without TLS').not.toContain(true);
  const anonymous = { ...trust, SKERRY_ENDPOINTS: `wss://127.0.0.1:${port}` };
  const refused = await startCli(['set', 'open', 'yes'], { ...place, env: anonymous }).ended;
  expect(refused.stderr).toContain('UNAUTHENTICATED');

  const authorized = { ...place, env: { ...anonymous, SKERRY_ACCESS_TOKEN: token } };
  expect((await startCli(['get', 'open'], authorized).ended).code).toBe(2);
  await expectWorkers(authorized);
  await expectDelivery(authorized);
  node.signal('SIGTERM');
  // V8 reports an unknown flag, and Node.js a deprecated API, on standard error.
  expect(await node.ended).toMatchObject({ code: 0, stderr: '' });
  expect(node.stdout).not.toMatch(/is not a function|"level":"(?:error|fatal)"/);
}

async function expectRestartIfPossible(node: Program, version: string): Promise<void> {
  const proc = `/proc/${node.child.pid}`;
  const facts = await outputOf(new Program([`${proc}/exe`, '-p', 'process.version + ". " + typeof process.execve']));
  expect(facts).toContain(`v${version}.`);
  const hasRestarted = readFileSync(`${proc}/cmdline`, 'utf8').includes('--max-old-space-size=');
  expect(hasRestarted, 'the node restarts exactly if Node.js has execve').toBe(facts.includes('function'));
}

function acceptsPlaintextWrite(port: number): Promise<boolean> {
  return fetch(`http://127.0.0.1:${port}/v1/kv/open`, { method: 'PUT', body: 'yes' }).then(
    ({ ok }) => ok,
    () => false,
  );
}

/** Schemas and documents run in child processes with their own V8 flags. */
async function expectWorkers(place: Place): Promise<void> {
  writeFileSync(join(place.cwd, 'schema.json'), JSON.stringify({ type: 'string', pattern: '^caf' }));
  await outputOf(startCli(['schema', 'set', 'app', 'schema.json', '--keys', 'app/*.json'], place));
  expect((await startCli(['set', 'app/name.json', '"tea"'], place).ended).stderr).toContain('^caf');
  await outputOf(startCli(['doc', 'set', 'note', '{"title":"café"}'], place));
  expect(JSON.parse(await outputOf(startCli(['doc', 'get', 'note'], place)))).toEqual({ title: 'café' });
}

async function expectDelivery(place: Place): Promise<void> {
  const loaded = join(place.cwd, 'loaded');
  const hasLoaded = (value: string): boolean => existsSync(loaded) && readFileSync(loaded, 'utf8') === value;
  await outputOf(startCli(['set', 'app/name.json', '"café 1"'], place));
  const application = ['sh', '-c', 'cat files/name.json > loaded && exec tail -f /dev/null'];
  const flags = ['--prefix', 'app/', '--dir', 'files', '--min-healthy', '0'];
  const agent = killedAtEnd(startAgent([...flags, '--', ...application], place));
  await agent.until('the start of the application', () => hasLoaded('"café 1"'));
  await outputOf(startCli(['set', 'app/name.json', '"café 2"'], place));
  await agent.until('the restart with the change', () => hasLoaded('"café 2"'));
  agent.signal('SIGTERM');
  await agent.ended;
}
