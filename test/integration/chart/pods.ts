import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { delimiter, dirname, join } from 'node:path';
import { skerryBin, writeSkerryScript } from '../../support/harness/cli.ts';
import { Program } from '../../support/harness/program.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { freePorts } from '../../support/ports.ts';
import { render } from './chart.ts';

interface Container {
  readonly command: readonly string[];
  readonly env: readonly { readonly name: string; readonly value?: string }[];
}

const podCountMax = 4;
const firstPort = 7_110;
const token = 'of-the-service-account';
const scalePath = '/apis/apps/v1/namespaces/shop/statefulsets/north/scale';

/**
 * Runs the chart's pods as local processes, with their rendered command and environment. Directories replace volumes,
 * and loopback ports replace host names. The mock Kubernetes API serves only the StatefulSet's desired replica count.
 */
export class Pods {
  /** Null: the pod is not allowed to ask. */
  replicas: number | null = 3;
  readonly #home: string = createTestDirectory('pods');
  readonly #container: Container;
  readonly #ports: readonly number[];
  readonly #api: Server;
  /** The latest process of each pod. */
  readonly #containers: Map<number, Program> = new Map();

  private constructor(values: readonly string[], ports: readonly number[]) {
    const { StatefulSet, ConfigMap } = render(values) as {
      StatefulSet: { spec: { template: { spec: { containers: [Container] } } } };
      ConfigMap: { data: Record<string, string> };
    };
    [this.#container] = StatefulSet.spec.template.spec.containers;
    this.#ports = ports;
    const at = (name: string): string => join(this.#home, name);
    for (const [name, text] of Object.entries(ConfigMap.data)) writeFileSync(at(name), text);
    writeSkerryScript(this.#home);
    execFileSync('node', [
      skerryBin,
      'certs',
      'create',
      at('certs'),
      '--cluster',
      'skerry',
      '--node',
      'k/api=127.0.0.1',
    ]);
    copyFileSync(at('certs/ca.pem'), at('ca.crt'));
    writeFileSync(at('token'), token);
    const tls = { cert: readFileSync(at('certs/api.pem')), key: readFileSync(at('certs/api-key.pem')) };
    this.#api = createServer(tls, ({ url, headers }, response) => {
      const isAllowed = url === scalePath && headers.authorization === `Bearer ${token}` && this.replicas !== null;
      response.statusCode = isAllowed ? 200 : 403;
      response.end(JSON.stringify(isAllowed ? { spec: { replicas: this.replicas } } : { message: 'forbidden' }));
    });
  }

  static async plan(values: readonly string[]): Promise<Pods> {
    const pods = new Pods(values, await freePorts(3 * podCountMax));
    await once(pods.#api.listen(0, '127.0.0.1'), 'listening');
    return pods;
  }

  /** Where a port of a pod is here. */
  address(ordinal: number, port: number): string {
    return `127.0.0.1:${this.#port(ordinal, port)}`;
  }

  /** Since its last start. */
  log(ordinal: number): string {
    return this.#containers.get(ordinal)?.output ?? '';
  }

  /** Makes the certificate of a pod, and gives the environment that leads to it, in place of the mounted `tls.secret`. */
  certificates(ordinal: number): Record<string, string> {
    const at = (name: string): string => join(this.#home, 'certs', name);
    const node = `north-${ordinal}`;
    const args = ['certs', 'create', at(''), '--cluster', 'skerry', '--node', `north/${node}=127.0.0.1`];
    execFileSync('node', [skerryBin, ...args]);
    return { SKERRY_TLS_CA: at('ca.pem'), SKERRY_TLS_CERT: at(`${node}.pem`), SKERRY_TLS_KEY: at(`${node}-key.pem`) };
  }

  start(ordinal: number, more: Readonly<Record<string, string>> = {}): void {
    const node = `north-${ordinal}`;
    mkdirSync(join(this.#home, node), { recursive: true });
    const here = (text: string): string =>
      text
        .replaceAll('$(SKERRY_NODE)', node)
        .replaceAll(/north-(\d)\.north-nodes[a-z.]*:(\d+)/g, (_, pod, port) => this.address(Number(pod), Number(port)))
        .replace(/^\/data\b/, join(this.#home, node))
        .replace(/^\/pod\//, `${this.#home}/`)
        .replace(/^\/tmp\/skerry\.pid$/, join(this.#home, node, 'pid'))
        .replace('/var/run/secrets/kubernetes.io/serviceaccount', this.#home);
    const env = {
      ...Object.fromEntries(
        this.#container.env.map(({ name, value = name === 'SKERRY_NODE' ? node : '' }) => [name, here(value)]),
      ),
      PATH: [this.#home, dirname(process.execPath), process.env['PATH']].join(delimiter),
      SKERRY_HOST: '127.0.0.1',
      SKERRY_CLIENT_PORT: String(this.#port(ordinal, firstPort)),
      SKERRY_PEER_PORT: String(this.#port(ordinal, firstPort + 1)),
      SKERRY_ADMIN_PORT: String(this.#port(ordinal, firstPort + 2)),
      KUBERNETES_SERVICE_HOST: '127.0.0.1',
      KUBERNETES_SERVICE_PORT: String((this.#api.address() as AddressInfo).port),
      ...more,
    };
    this.#containers.set(ordinal, new Program(this.#container.command.map(here), { env, cwd: this.#home, input: '' }));
  }

  /** SIGTERM to its first process, or SIGKILL to all of them. Resolves to the exit code. */
  async end(ordinal: number, signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<number | null> {
    const container = this.#containers.get(ordinal);
    if (container?.isRunning !== true) throw new Error(`pod ${ordinal} does not run: ${this.log(ordinal)}`);
    if (signal === 'SIGKILL') await container.kill();
    else container.signal(signal);
    await container.ended;
    return container.child.exitCode;
  }

  async remove(): Promise<void> {
    await Promise.all([...this.#containers.values()].map((container) => container.kill()));
    this.#api.close();
    removeTestDirectory(this.#home);
  }

  #port(ordinal: number, port: number): number {
    return this.#ports[3 * ordinal + port - firstPort] as number;
  }
}
