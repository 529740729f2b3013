import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { HttpRegion } from '../../../packages/server/src/testing/http-region.ts';
import { until } from '../../../packages/server/src/testing/until.ts';
import { hasCommand } from '../storage/processes.ts';

const page = readFileSync(new URL('../../../docs/http-examples.md', import.meta.url), 'utf8');
const waitMs = 100_000;

interface Example {
  readonly language: string;
  readonly program: string;
  readonly file: string;
  /** Returns the command that runs the saved file. */
  readonly prepare: (file: string) => Promise<readonly string[]>;
}

const examples: readonly Example[] = [
  { language: 'python', program: 'python3', file: 'example.py', prepare: async (file) => ['python3', file] },
  { language: 'go', program: 'go', file: 'main.go', prepare: buildGo },
  // A runtime without the compiler cannot run a source file.
  {
    language: 'java',
    program: 'javac',
    file: 'Example.java',
    prepare: async (file) => ['java', '-XX:TieredStopAtLevel=1', file],
  },
];

/** `go run` would leave its child running. The flags are those of CI's other Go build, so that both share the compiled standard library. */
async function buildGo(file: string): Promise<readonly string[]> {
  const env = { ...process.env, CGO_ENABLED: '0' };
  await promisify(execFile)('go', ['build', '-gcflags=all=-dwarf=false', '-o', `${file}.bin`, file], {
    env,
    cwd: directory,
  });
  return [`${file}.bin`];
}

let region: HttpRegion;
let directory: string;
let token: string;
beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'skerry-examples-'));
  region = await HttpRegion.start(['a', 'b', 'c'], { partitions: 1 });
  token = await region.secure.token('example', [{ prefix: '', allow: ['read', 'write', 'watch'] }]);
});
afterAll(async () => {
  await region.stop();
  rmSync(directory, { recursive: true, force: true });
});

function urlOf(node: string): string {
  return region.secure.region.node(node).server?.clientUrl.replace('ws:', 'http:') ?? '';
}

/** Passes requests on to a node. If `losesResponses`, it closes the connection once the node has responded. */
async function proxyTo(
  node: string,
  losesResponses: boolean,
): Promise<{ server: Server; url: string; statuses: number[] }> {
  const statuses: number[] = [];
  const server = createServer((incoming, outgoing) => {
    const { method, headers, url = '' } = incoming;
    const forwarded = request(urlOf(node) + url, { method, headers, agent: false }, (response) => {
      statuses.push(response.statusCode ?? 0);
      if (losesResponses) outgoing.destroy();
      else response.pipe(outgoing.writeHead(response.statusCode ?? 0, response.headers));
    });
    forwarded.on('error', () => outgoing.destroy());
    outgoing.on('close', () => forwarded.destroy());
    incoming.pipe(forwarded);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => stop(server));
  return { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, statuses };
}

function stop(server: Server): void {
  server.close();
  server.closeAllConnections();
}

for (const { language, program, file, prepare } of examples) {
  // Each example needs its language's tools.
  test.skipIf(!hasCommand(program))(
    `the ${language} example counts once despite a lost response, and resumes its watch at another node (skipped without ${program})`,
    { timeout: 300_000 },
    async () => {
      for (const path of ['/starts', '?prefix=app/']) await region.call(`DELETE /v1/kv${path}`);
      const [, source = ''] = new RegExp(`\`\`\`${language}\\n(.*?)\`\`\``, 's').exec(page) ?? [];
      writeFileSync(join(directory, file), source);
      const [command = '', ...args] = await prepare(join(directory, file));
      const [lossy, failing] = [await proxyTo('a', true), await proxyTo('b', false)];
      const env = { ...process.env, SKERRY_ACCESS_TOKEN: token, no_proxy: '*' };
      const child = spawn(command, [...args, lossy.url, failing.url, urlOf('c')], { env });
      onTestFinished(() => void child.kill('SIGKILL'));
      let [output, errors] = ['', ''];
      child.stdout.on('data', (data: Buffer) => (output += data.toString()));
      child.stderr.on('data', (data: Buffer) => (errors += data.toString()));
      const printed = async (text: string): Promise<void> => {
        await until(`the example prints ${text}`, () => output.includes(text) || child.exitCode !== null, waitMs);
        expect(output, errors).toContain(text);
      };

      await printed('app/mode = fast\n');
      await printed('"reset":"last"');
      expect(lossy.statuses).toContain(200);
      expect((await region.call('GET /v1/counter/starts')).body).toMatchObject({ view: { total: '1' } });

      await region.call('PUT /v1/kv/app/before', { body: 'v' });
      await printed('app/before');
      stop(failing.server);
      await region.call('PUT /v1/kv/app/during', { body: 'v' });
      await printed('app/during');
      expect(output.match(/app\/before|"reset"/g)).toEqual(['"reset"', 'app/before']);
    },
  );
}
