import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { delimiter, dirname, join } from 'node:path';
import { json } from 'node:stream/consumers';
import { parse } from 'yaml';
import { KeyServer } from '../../../packages/apps/server/src/testing/key-server.ts';
import { writeSkerryScript } from '../../support/harness/cli.ts';
import { Program } from '../../support/harness/program.ts';
import { commandsOf } from '../../tidy/documents.ts';
import { readSource } from '../../tidy/source.ts';
import type { Site } from './repository-site.ts';

export interface Comment {
  readonly id: number;
  readonly user: { readonly login: string };
  body: string;
}

interface Workflow {
  readonly jobs: Readonly<Record<string, { readonly steps: readonly { readonly run?: string }[] }>>;
}

export const workflowPath = '.github/workflows/skerry.yml';

/** The claims that GitHub documents for the events that the example's workflow handles. */
export const claimsOf = {
  push: { event_name: 'push', ref: 'refs/heads/main' },
  schedule: { event_name: 'schedule', ref: 'refs/heads/main' },
  pullRequest: { event_name: 'pull_request', ref: 'refs/pull/7/merge' },
} as const;

/** A mock of GitHub on loopback: its identity provider, a job's token endpoint, and the comments of pull request 7. */
export class MockGitHub {
  /** The claims of the tokens that jobs receive. */
  claims: object = claimsOf.push;
  tokenLifetimeMs = 300_000;
  /** When each token that a job received expires, in milliseconds since the Unix epoch. */
  readonly expiriesMs: number[] = [];
  /** The number of the next token requests that fail. */
  refusals = 0;
  readonly comments: Comment[] = [];
  readonly #site: Site;
  readonly #provider: KeyServer;
  readonly #jobs: Program[] = [];
  readonly #server: Server = createServer((request, response) => {
    void this.#respond(request).then((body) => response.writeHead(body === null ? 404 : 200).end(JSON.stringify(body)));
  });

  private constructor(site: Site, provider: KeyServer) {
    this.#site = site;
    this.#provider = provider;
  }

  /** Makes the site trust the mock, with the commands that the manual gives for GitHub. */
  static async start(site: Site): Promise<MockGitHub> {
    const github = new MockGitHub(site, await KeyServer.start());
    await once(github.#server.listen(0, '127.0.0.1'), 'listening');
    for (const { words } of commandsOf(readSource('docs/git.md'), ['skerry'])) {
      if (words[0] !== 'access') continue;
      const line = words.map((word) => (word.startsWith('https://') ? github.#provider.url : word)).join(' ');
      const { code, err } = await site.run(line);
      if (code !== 0) throw new Error(`skerry ${line}: ${err}`);
    }
    mkdirSync(join(site.root, 'bin'));
    writeSkerryScript(join(site.root, 'bin'));
    return github;
  }

  sign(claims: object): Promise<string> {
    return this.#provider.sign({ sub: 'repo:shop/config', actor: 'alice', repository_id: '123456', ...claims });
  }

  /** Starts a `run` step of the workflow as a runner does. `index` counts only such steps. */
  step(job: string, index: number, env: Readonly<Record<string, string>> = {}): Program {
    const { checkout, root, endpoint } = this.#site;
    const { jobs } = parse(checkout.read(workflowPath)) as Workflow;
    const script = jobs[job]?.steps.flatMap(({ run }) => run ?? [])[index];
    if (script === undefined) throw new Error(`the job ${job} has no step ${index}`);
    const url = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
    const runner = {
      PATH: [join(root, 'bin'), dirname(process.execPath), process.env['PATH']].join(delimiter),
      SKERRY_ENDPOINTS: endpoint,
      RUNNER_TEMP: root,
      ACTIONS_ID_TOKEN_REQUEST_URL: `${url}/token?api-version=2.0`,
      ACTIONS_ID_TOKEN_REQUEST_TOKEN: 'job-token',
      GITHUB_TOKEN: 'job-token',
      GITHUB_API_URL: url,
      GITHUB_SERVER_URL: url,
      GITHUB_REPOSITORY: 'shop/config',
      GITHUB_RUN_ID: '42',
      GITHUB_STEP_SUMMARY: join(root, 'summary.md'),
      PULL_REQUEST: '7',
    };
    const bash = ['bash', '--noprofile', '--norc', '-eo', 'pipefail', '-c', script];
    const program = new Program(bash, { cwd: checkout.directory, env: { ...runner, HOME: root, ...env } });
    this.#jobs.push(program);
    return program;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#jobs.map((job) => job.kill()));
    this.#provider.stop();
    this.#server.close().closeAllConnections();
  }

  async #respond(request: IncomingMessage): Promise<object | null> {
    if (request.headers.authorization !== 'Bearer job-token') return null;
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://127.0.0.1');
    const route = `${request.method} ${pathname.replace('/repos/shop/config/issues', '')}`;
    if (route === 'GET /token') return this.#token(searchParams.get('audience'));
    if (route === 'GET /7/comments') {
      const [size, page] = [Number(searchParams.get('per_page')), Number(searchParams.get('page'))];
      return this.comments.slice((page - 1) * size, page * size);
    }
    const { body } = (await json(request)) as { readonly body: string };
    if (body.length > 65_536) return null;
    if (route === 'POST /7/comments') return this.addComment('github-actions[bot]', body);
    const comment = this.comments.find(({ id }) => route === `PATCH /comments/${id}`);
    return comment === undefined ? null : Object.assign(comment, { body });
  }

  addComment(login: string, body: string): Comment {
    const comment = { id: 1_000 + this.comments.length, user: { login }, body };
    this.comments.push(comment);
    return comment;
  }

  async #token(aud: string | null): Promise<object | null> {
    if (this.refusals > 0) {
      this.refusals--;
      return null;
    }
    const expiryMs = Date.now() + this.tokenLifetimeMs;
    this.expiriesMs.push(expiryMs);
    return { value: await this.sign({ ...this.claims, aud, exp: expiryMs / 1_000 }) };
  }
}
