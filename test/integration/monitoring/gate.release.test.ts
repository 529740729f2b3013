import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer, request as send, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { connect } from '@skerry/client';
import { bindConfig } from '@skerry/config';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { skerryBin } from '../../support/harness/cli.ts';
import { endpointOf, startRegion } from '../../support/harness/in-process.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { freePorts } from '../../support/ports.ts';
import { hasPrometheus, startPrometheus, type Prometheus } from './prometheus.ts';

const script = fileURLToPath(new URL('../../../examples/gates/error-rate.mjs', import.meta.url));
const oddNames = ['a"b\\c', '.*', 'x|web-2', '(?i)[', "é 😀\t'$(id)`", '"} or vector(1) #', '__proto__'];

type Environment = Readonly<Record<string, string | undefined>>;

/** An application that exports a request counter. As with most client libraries, a series appears with its first request. */
class App {
  readonly counts = new Map<string, number>();
  isUp = true;
  statusLabel = 'code';

  serve(code: string, count: number): void {
    this.counts.set(code, (this.counts.get(code) ?? 0) + count);
  }

  readonly listener: RequestListener = (_, response) => {
    const lines = [...this.counts].map(
      ([code, count]) => `http_requests_total{${this.statusLabel}="${code}"} ${count}\n`,
    );
    response.writeHead(this.isUp ? 200 : 503, { 'content-type': 'text/plain; version=0.0.4' }).end(lines.join(''));
  };
}

describe.skipIf(!hasPrometheus)('the error rate gate (skipped without prometheus)', () => {
  const apps = new Map(['web.1', 'web-1', 'web-2', 'web.10', ...oddNames].map((name) => [name, new App()]));
  const app = (name: string): App => apps.get(name) as App;
  /** An application of another job, in a pod with the canary's name. */
  const namesake = new App();
  const servers: Server[] = [];
  let directory: string;
  let prometheus: Prometheus;

  async function listen(listener: RequestListener): Promise<string> {
    const server = createServer(listener).listen(0, '127.0.0.1');
    servers.push(server);
    await once(server, 'listening');
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  beforeAll(async () => {
    directory = createTestDirectory('gate');
    const target = async ([pod, { listener }]: [string, App]) => ({
      targets: [await listen(listener)],
      labels: { pod },
    });
    prometheus = await startPrometheus([
      { job_name: 'shop', static_configs: await Promise.all([...apps].map(target)) },
      { job_name: 'search', static_configs: [await target(['web.1', namesake])] },
    ]);
  });
  afterAll(async () => {
    await prometheus.stop();
    for (const server of servers) server.close();
    removeTestDirectory(directory);
  });
  beforeEach(() => {
    for (const each of [...apps.values(), namesake]) {
      Object.assign(each, { isUp: true, statusLabel: 'code' }).counts.clear();
      each.serve('200', 1_000);
    }
  });

  function node(args: readonly string[], env: Environment): Promise<{ code: unknown; output: string }> {
    const options = { env: { PROMETHEUS_URL: prometheus.url, PROMETHEUS_JOB: 'shop', ...env } };
    return new Promise((resolve) => {
      execFile(process.execPath, args, options, (error, out, err) =>
        resolve({ code: error?.code ?? 0, output: out + err }),
      );
    });
  }

  /** Runs a stage, with a scrape before and after each step. The result runs the gate for some instances. */
  async function stage(...steps: (() => void)[]) {
    const startSeconds = Date.now() / 1_000;
    await prometheus.scraped();
    for (const step of steps) {
      step();
      await prometheus.scraped();
    }
    return (names: readonly string[], env: Environment = {}) => {
      const file = join(directory, 'instances');
      writeFileSync(file, names.map((name) => `${name}\n`).join(''));
      return node([script], {
        SKERRY_ROLLOUT_INSTANCES_FILE: file,
        SKERRY_ROLLOUT_STAGE_START: String(startSeconds),
        ...env,
      });
    };
  }

  const passed = (errors: number, requests: number) => ({
    code: 0,
    output: `gate passed: ${errors} of ${requests} requests failed\n`,
  });
  const failed = (reason: string) => ({ code: 1, output: expect.stringContaining(`gate failed: ${reason}`) as string });

  test('passes if there is no time series of errors, and ignores the errors of other instances and jobs', async () => {
    const gate = await stage(() => {
      app('web.1').serve('200', 100);
      for (const other of [app('web-1'), app('web.10'), namesake]) other.serve('500', 100);
    });
    expect(await gate(['web.1'])).toEqual(passed(0, 100));
    const variable = { SKERRY_ROLLOUT_INSTANCES_FILE: undefined, SKERRY_ROLLOUT_INSTANCES: 'web.1\nweb-1' };
    expect(await gate([], variable)).toEqual(failed('100 of 200'));
  });

  test('authenticates with the password in its URL or with a token, and never prints either', async () => {
    const accepted = [`Basic ${Buffer.from('gate:hunter2/é').toString('base64')}`, 'Bearer hunter2'];
    const proxy = await listen((request, response) => {
      if (!accepted.includes(request.headers.authorization ?? '')) return void response.writeHead(401).end();
      const { method, headers } = request;
      request.pipe(
        send(`${prometheus.url}${request.url}`, { method, headers }, (result) =>
          result.pipe(response.writeHead(200, result.headers)),
        ),
      );
    });
    const gate = await stage(() => app('web.1').serve('200', 100));
    const at = (url: string, env: Environment = {}) => gate(['web.1'], { PROMETHEUS_URL: url, ...env });
    expect(await at(`http://gate:hunter2%2Fé@${proxy}/`)).toEqual(passed(0, 100));
    expect(await at(`http://${proxy}`, { PROMETHEUS_TOKEN: 'hunter2\n' })).toEqual(passed(0, 100));
    const refused = [
      await at(`http://gate:hunter2@${proxy}`),
      await at(`http://gate:hunter2%@${proxy}`),
      await at(`http://gate:hunter2/@${proxy}`),
      await at(`gate:hunter2@${proxy}`),
      await at(`http://${proxy}`, { PROMETHEUS_TOKEN: 'hunter2\nx' }),
    ];
    for (const result of refused)
      expect(result).toEqual({ code: 1, output: expect.not.stringContaining('hunter2') as string });
  });

  test('ignores errors from before the rollout stage, even if Prometheus first scraped them during the stage', async () => {
    app('web.1').serve('500', 500);
    const gate = await stage(() => app('web.1').serve('200', 100));
    expect(await gate(['web.1'])).toEqual(passed(0, 100));
  });

  test('counts the first errors of a new series, and fails only above the limit', async () => {
    const gate = await stage(() => {
      for (const [name, errors] of [
        ['web-1', 1],
        ['web-2', 2],
      ] as const) {
        app(name).serve('503', errors);
        app(name).serve('404', 100 - errors);
      }
    });
    expect(await gate(['web-1'])).toEqual(passed(1, 100));
    expect(await gate(['web-2'])).toEqual(failed('2 of 100'));
  });

  test('counts errors across a reset of the counters', async () => {
    app('web-1').serve('500', 50);
    const gate = await stage(() => void app('web-1').counts.set('200', 90).set('500', 10));
    expect(await gate(['web-1'])).toEqual(failed('10 of 100'));
  });

  test('matches instance names literally, even if they contain special characters', async () => {
    const gate = await stage(() => {
      for (const name of oddNames) app(name).serve('200', 10);
      app('web-2').serve('500', 100);
    });
    for (const name of oddNames) expect(await gate([name]), name).toEqual(passed(0, 10));
    expect(await gate(oddNames)).toEqual(passed(0, 10 * oddNames.length));
  });

  test('fails if any instance has no series, no requests, NaN or no status label', async () => {
    app('.*').counts.clear();
    app('web.10').statusLabel = 'status';
    const gate = await stage(() => {
      for (const name of ['web.1', 'web.10']) app(name).serve('200', 100);
      app('web-2').serve('500', Number.NaN);
    });
    for (const name of ['unknown', '.*', 'web-1']) {
      expect(await gate([name])).toEqual(failed('no data for 1 of 1'));
      expect(await gate(['web.1', name])).toEqual(failed(`no data for 1 of 2: ["${name}"]`));
    }
    expect(await gate(['web.1', 'web-2'])).toEqual(failed('http_requests_total is not a number'));
    expect(await gate(['web.10'])).toEqual(failed('http_requests_total has no label code'));
    const many = Array.from({ length: 5_000 }, (_, index) => `shop-5d8f7c9b6-${index}.eu.example.com`);
    expect(await gate([...many, 'web.1'])).toEqual(failed('no data for 5000 of 5001'));
  });

  test('fails if an instance was scraped only early in the stage', async () => {
    const startMs = Date.now();
    const gate = await stage(
      () => ['web-1', 'web-2'].forEach((name) => app(name).serve('200', 100)),
      () => (app('web-2').isUp = false),
    );
    for (const endMs = 2 * Date.now() - startMs; Date.now() < endMs;) await prometheus.scraped();
    expect(await gate(['web-1', 'web-2'])).toEqual(failed('no data for 1 of 2: ["web-2"]'));
  });

  test('fails if Prometheus is unreachable, or responds with an error, a warning or something else', async () => {
    const gate = await stage(() => app('web.1').serve('200', 100));
    const via = (url: string) => gate(['web.1'], { PROMETHEUS_URL: url });
    const responding = async (body: string) => via(`http://${await listen((_, response) => response.end(body))}`);
    expect(await via(`${prometheus.url}/`)).toEqual(passed(0, 100));
    expect(await via(`http://127.0.0.1:${(await freePorts(1))[0]}`)).toEqual(failed('connect ECONNREFUSED'));
    expect(await via(`${prometheus.url}/wrong`)).toEqual(failed('Prometheus responded with 404'));
    expect(await responding('{"status":"error","error":"timeout"}')).toEqual(
      failed('the result is incomplete: timeout'),
    );
    expect(await responding('{"status":"success","warnings":["partial"]}')).toEqual(failed('the result is incomplete'));
    expect(await responding('<html>Sign in</html>')).toEqual(failed(''));
  });

  test('passes without a query only if the list of instances is present and empty', async () => {
    const gate = await stage();
    const [offline, noFile] = [{ PROMETHEUS_URL: undefined }, { SKERRY_ROLLOUT_INSTANCES_FILE: undefined }];
    expect(await gate([], offline)).toEqual({ code: 0, output: '' });
    expect(await gate([], { ...offline, ...noFile, SKERRY_ROLLOUT_INSTANCES: '' })).toEqual({ code: 0, output: '' });
    expect(await gate([], noFile)).toEqual(failed('no list of instances'));
    expect(await gate([], { SKERRY_ROLLOUT_INSTANCES_FILE: join(directory, 'missing') })).toEqual(failed('ENOENT'));
    expect(await gate(['web.1'], offline)).toEqual(failed('set PROMETHEUS_URL'));
    for (const start of [undefined, '', String(Date.now())])
      expect(await gate(['web.1'], { SKERRY_ROLLOUT_STAGE_START: start })).toEqual(
        failed('SKERRY_ROLLOUT_STAGE_START'),
      );
  });

  test('lets apply promote a good change, and abort one that causes errors or has no data', async () => {
    const endpoint = endpointOf(await startRegion(['a']), 'a');
    const files = join(directory, 'config');
    mkdirSync(files);
    const apply = (value: string, ...flags: string[]) => {
      writeFileSync(join(files, 'app'), value);
      return node([skerryBin, 'apply', files, '--prefix', 'shop/', ...flags], { SKERRY_ENDPOINTS: endpoint });
    };
    await expect.poll(() => apply('old'), { timeout: 30_000 }).toMatchObject({ code: 0 });
    const db = await connect({ endpoints: [endpoint] });
    onTestFinished(() => db.close());
    const validate = (value: unknown) => ({ value: value as { app: string } });
    const schema = { '~standard': { version: 1, vendor: 'test', validate } } as const;
    for (const instance of ['web.1', 'a"b\\c']) {
      const rollout = { prefix: 'shop/', instance, health: () => true, healthIntervalMs: 50 };
      const config = await bindConfig(db, { prefix: 'shop/', schema, format: 'text', rollout });
      const traffic = setInterval(() => {
        app(instance).serve(config.value.app === 'bad' ? '500' : '200', 1);
        // This application fails all the time, and takes no part in the rollout.
        app('web-1').serve('500', 1);
      }, 10);
      onTestFinished(async () => {
        clearInterval(traffic);
        await config.close();
      });
    }
    const status = () => node([skerryBin, 'rollout', 'status', 'shop/'], { SKERRY_ENDPOINTS: endpoint });
    const roll = async (value: string, env = '') => {
      await expect.poll(async () => (await status()).output, { timeout: 30_000 }).toMatch(/healthy +2 /);
      const result = await apply(
        value,
        '--stages',
        '1,2,100%',
        '--bake',
        '3s',
        '--gate',
        `${env} '${process.execPath}' '${script}'`,
      );
      return { ...result, stored: (await db.get('shop/app')).value };
    };
    const ended = (code: number, output: RegExp) => ({ code, output: expect.stringMatching(output) as string });
    expect(await roll('good')).toEqual({ ...ended(0, /gate passed: 0 of.*gate passed: 0 of/s), stored: 'good' });
    expect(await roll('bad')).toEqual({ ...ended(2, /gate failed: \d+ of \d+ requests failed/), stored: 'good' });
    expect(await roll('fine', 'PROMETHEUS_JOB=other')).toEqual({ ...ended(2, /gate failed: no data/), stored: 'good' });
  });
});
