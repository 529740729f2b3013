import { listen, makeServer } from '@skerry/sockets';
import { expect, onTestFinished, test } from 'vitest';
import { listProcesses } from '@skerry/processes';
import { probeHealth, runHook } from './hooks.ts';

const options = { name: 'check', env: { PATH: process.env['PATH'] }, timeoutMs: 30_000 };

function reasonOf(hook: Promise<void>): Promise<string> {
  return hook.then(
    () => 'passed',
    (error: Error) => error.message,
  );
}

test.each([
  ['passes its time limit', 'wait', 500, /^check timed out after 500 ms: (\d+)$/],
  ['fails', 'exit 3', 30_000, /^check exited with 3: (\d+)$/],
])('a command that %s leaves no process behind', async (_, end, timeoutMs, pattern) => {
  const reason = await reasonOf(runHook(`sleep 60 & echo $!; ${end}`, { ...options, timeoutMs }));
  expect(reason).toMatch(pattern);
  const child = Number(pattern.exec(reason)?.[1]);
  await expect.poll(() => listProcesses().some(({ pid }) => pid === child)).toBe(false);
});

test('a reload command is complete when its shell exits, even if a background process keeps the output pipe open', async () => {
  expect(await reasonOf(runHook('sleep 3 &', { ...options, timeoutMs: 2_000, mayDetach: true }))).toBe('passed');
});

test('the failure reason stays short however much a command prints', async () => {
  expect(await reasonOf(runHook('head -c 5000000 /dev/zero | tr "\\0" x; false', options))).toMatch(
    /^check exited with 1: x{600}$/,
  );
});

test('a health URL passes with 2xx, and otherwise names the status or the connection error', async ({ signal }) => {
  const server = makeServer(({ url = '' }, response) => void response.writeHead(Number(url.slice(1))).end());
  onTestFinished(() => server.close().closeAllConnections());
  const base = `http://127.0.0.1:${await listen(server, { host: '127.0.0.1', port: 0 })}`;
  const probe = (status: number): Promise<string> => reasonOf(probeHealth(`${base}/${status}`, { env: {}, signal }));
  expect([await probe(204), await probe(502)]).toEqual(['passed', 'health check returned 502']);
  server.close();
  expect(await probe(204)).toMatch(/^health check failed: connect ECONNREFUSED/);
});
