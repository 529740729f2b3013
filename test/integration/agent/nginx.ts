import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { startAgent } from '../../support/harness/cli.ts';
import { Program } from '../../support/harness/program.ts';
import { pause } from '../../support/harness/until.ts';

export const hasNginx: boolean = spawnSync('nginx', ['-v']).status === 0;

/** A main configuration with this content in its `http` block, which keeps all files in nginx's own directory. */
export function nginxConfig(http: string): string {
  const paths = ['client_body', 'proxy', 'fastcgi', 'scgi', 'uwsgi'].map((name) => `${name}_temp_path ${name};`);
  return `
    daemon off;
    ${userInfo().uid === 0 ? 'user root;' : ''}
    pid nginx.pid;
    error_log stderr notice;
    events {}
    http {
      access_log off;
      ${paths.join(' ')}
      ${http}
    }`;
}

/** The file that is rolled out. Every response names the release, so a client can tell which one it was served. */
export function siteConfig(release: string, healthStatus = 200): string {
  return `location / { return 200 "${release}"; }\nlocation /healthz { return ${healthStatus}; }\n`;
}

export interface WebServerOptions {
  readonly name: string;
  readonly directory: string;
  readonly port: number;
  readonly endpoint: string;
}

/** A real nginx behind an agent, and a client that sends requests without a break. */
export class WebServer {
  readonly name: string;
  /** Each change in the responses: a release, or the error of a failed request. */
  readonly served: string[] = [];
  readonly #options: WebServerOptions;
  #nginx: Program | null = null;
  #agent: Program | null = null;
  #load: Promise<void> = Promise.resolve();
  #isStopping = false;

  constructor(options: WebServerOptions) {
    this.name = options.name;
    this.#options = options;
  }

  async start(): Promise<void> {
    const { name, directory, port, endpoint } = this.#options;
    mkdirSync(directory);
    writeFileSync(join(directory, 'nginx.conf'), this.#mainConfig('site/site.conf'));
    writeFileSync(join(directory, 'check.conf'), this.#mainConfig('checked.conf'));
    const nginx = `nginx -e stderr -p ${directory}`;
    const files = ['--prefix', 'shop/', '--dir', 'site', '--layout', 'volume'];
    // An agent that failed over would take part in a rollout during its region's outage, or not, depending on timing.
    const agent = [...files, '--endpoint', endpoint, '--no-failover'];
    const once = startAgent([...agent, '--once'], { cwd: directory });
    if ((await once.ended).code !== 0) throw new Error(once.describe());
    this.#nginx = new Program([...nginx.split(' '), '-c', 'nginx.conf'], { cwd: directory });
    await this.#nginx.prints('start worker process');
    const flags = {
      '--instance': name,
      '--check': `cp "$SKERRY_DIR/site.conf" checked.conf && ${nginx} -t -c check.conf`,
      '--reload': `${nginx} -c nginx.conf -s reload`,
      '--health': `http://127.0.0.1:${port}/healthz`,
      '--health-interval': '200ms',
    };
    this.#agent = startAgent([...agent, ...Object.entries(flags).flat()], { cwd: directory });
    this.#load = this.#sendRequests();
    await this.#agent.prints(': healthy');
  }

  /** As nginx itself logs them. */
  get reloads(): number {
    return this.#nginx?.stderr.match(/\(SIGHUP\) received/g)?.length ?? 0;
  }

  /** Whether every replaced worker has exited. Until then, an old worker can still serve the previous release. */
  get isSettled(): boolean {
    return (this.#nginx?.stderr.match(/worker process \d+ exited/g)?.length ?? 0) >= this.reloads;
  }

  get release(): string | undefined {
    return this.served.at(-1);
  }

  get log(): string {
    return this.#agent?.stdout ?? '';
  }

  get isHealthyOnStoredValues(): boolean {
    const states = this.log.match(/(?<=^\S+ )(?:no version|stored version|candidate).*/gm);
    return /^stored version [^:]+: healthy$/.test(states?.at(-1) ?? '');
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#load;
    await this.#agent?.kill();
    await this.#nginx?.kill();
  }

  async #sendRequests(): Promise<void> {
    while (!this.#isStopping) {
      const body = await this.#request();
      if (body !== this.release) this.served.push(body);
      await pause(15);
    }
  }

  #request(): Promise<string> {
    return new Promise((resolve) => {
      const fail = (error: Error): void => resolve(`failed: ${error.message}`);
      get({ host: '127.0.0.1', port: this.#options.port, agent: false }, (response) => {
        let body = response.statusCode === 200 ? '' : `failed: ${response.statusCode} `;
        response.on('data', (data: Buffer) => (body += data.toString()));
        response.on('error', fail).on('end', () => resolve(body));
      }).on('error', fail);
    });
  }

  #mainConfig(included: string): string {
    return nginxConfig(`server { listen 127.0.0.1:${this.#options.port}; include ${included}; }`);
  }
}
