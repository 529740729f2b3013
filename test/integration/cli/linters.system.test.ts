import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { loadConfig } from '../../../packages/apps/server/src/index.ts';

/** The directory of the deployment files. Each test checks a file with the program that consumes it. */
const infra = fileURLToPath(new URL('../../../infra/', import.meta.url));
const chart = `${infra}helm/skerry`;
const has = (program: string): boolean => spawnSync('which', [program]).status === 0;

function run(program: string, ...args: string[]): { readonly code: number | null; readonly said: string } {
  const { status, stdout, stderr } = spawnSync(program, args, { encoding: 'utf8' });
  return { code: status, said: stdout + stderr };
}

describe.skipIf(!has('promtool'))('alert rules (skipped without promtool)', () => {
  test('pass promtool check rules', () => {
    expect(run('promtool', 'check', 'rules', `${infra}monitoring/alerts.yaml`)).toMatchObject({ code: 0 });
  });

  test('fire as alerts.test.yaml expects', () => {
    expect(run('promtool', 'test', 'rules', `${infra}monitoring/alerts.test.yaml`)).toMatchObject({ code: 0 });
  });
});

describe.skipIf(!has('helm'))('the chart (skipped without helm)', () => {
  const template = (...values: string[]) =>
    run('helm', 'template', 'north', chart, ...['insecure=true', ...values].flatMap((value) => ['--set', value]));

  test('passes helm lint --strict', () => {
    expect(run('helm', 'lint', '--strict', chart, '--set', 'insecure=true')).toMatchObject({ code: 0 });
  });

  test('renders the TLS addresses of the peers and of other regions', () => {
    const { code, said } = template('tls.secret=certs', 'qualifiedNames=true', 'regions.south={wss://s:7111}');
    expect(code, said).toBe(0);
    expect(said).toContain('north-2=wss://north-2.north-nodes.default.svc.cluster.local:7111');
    expect(said).toContain('south=wss://s:7111');
  });

  test('renders a versioned image, and short host names if it cannot see the certificates', () => {
    const { code, said } = template('tls.secret=certs');
    expect(code, said).toBe(0);
    expect(said).toMatch(/image: 'skerry:\d/);
    expect(said).toContain('wss://$(SKERRY_NODE).north-nodes:7110');
    expect(template().said).toContain('ws://$(SKERRY_NODE).north-nodes.default.svc.cluster.local:7110');
  });

  test('mounts the listed Secrets', () => {
    const { said } = template('secrets={nats}');
    expect(said).toContain('{ name: secret-0, mountPath: /secrets/nats, readOnly: true }');
    expect(said).toContain('{ name: secret-0, secret: { secretName: "nats"');
  });

  test('keeps the short host names on request', () => {
    const { code, said } = template('qualifiedNames=false');
    expect(code, said).toBe(0);
    expect(said).toContain('ws://$(SKERRY_NODE).north-nodes:7110');
  });

  test('has a startup probe and a readiness probe for rollouts, and sets a variable only once when `env` overrides it', () => {
    const { said } = template('env.SKERRY_ZONE=rack-1');
    expect(said).toContain('startupProbe:');
    expect(said).toContain('/readyz?mode=rolling');
    expect(said.match(/name"?: ?"?SKERRY_ZONE/g)).toHaveLength(1);
  });

  test.each([
    [['tls.secret=certs', 'tls.certManager.issuerRef.name=ca'], 'not both'],
    [['external.serviceType=ClusterIP'], 'needs external.domain'],
    [['external.domain=example.com', 'external.serviceType=LoadBalancer'], 'enable TLS first'],
    [['nodes=2'], '/nodes'],
    [['region=-x'], '/region'],
    [['region=north.'], '/region'],
    [['storage.size=big'], '/storage/size'],
    [['storage.siez=1Gi'], "'siez' not allowed"],
    [['regions.south={http://s:7111}'], '/regions/south'],
    [['regions.north={ws://n:7111}'], 'north is the name of this region'],
    [['tls.secret=certs', 'regions.south={ws://s:7111}'], 'ws://s:7111 is not a TLS address'],
    // The chart sets this variable itself.
    [['env.SKERRY_NODE=x'], "propertyName 'SKERRY_NODE'"],
    [['nope=1'], "'nope' not allowed"],
  ])('refuses %s before anything is installed', (values, why) => {
    const { code, said } = template(...values);
    expect(code).toBe(1);
    expect(said).toContain(why);
  });
});

interface ComposeService {
  readonly environment: Record<string, string>;
  readonly restart: string;
  readonly ports: readonly { readonly published: string; readonly target: number }[];
  readonly networks: { readonly default: { readonly aliases?: readonly string[] } | null };
}

describe.skipIf(!has('docker-compose'))('containers (skipped without docker-compose)', () => {
  test.each(['compose.yaml', 'compose-regions.yaml'])(
    '%s gives every node a valid configuration, a restart policy, and addresses for the host and for the project',
    (file) => {
      const { code, said } = run('docker-compose', '-f', `${infra}containers/${file}`, 'config', '--format', 'json');
      expect(code, said).toBe(0);
      const services = Object.entries((JSON.parse(said) as { services: Record<string, ComposeService> }).services);
      expect(services).toHaveLength(3);
      // The image sets these variables itself.
      const image = { SKERRY_HOST: '0.0.0.0', SKERRY_DATA_FOLDER: '/data' };
      for (const [name, { environment, restart, ports, networks }] of services) {
        // Docker does not apply `on-failure` after a reboot.
        expect(restart).toBe('unless-stopped');
        const config = loadConfig({ environment: { ...image, ...environment } });
        const { clientPort, adminPort } = config;
        expect(ports).toMatchObject([clientPort, adminPort].map((target) => ({ published: String(target), target })));
        expect(config.advertiseClientUrl).toBe(`ws://127.0.0.1:${clientPort}`);
        expect(config.advertiseAdminUrl).toBe(`http://${name}.localhost:${adminPort}`);
        expect(networks.default?.aliases).toEqual([`${name}.localhost`]);
        expect(environment['SKERRY_ENDPOINTS']?.split(',')).toContain(`ws://${name}:${clientPort}`);
      }
    },
  );
});

test.skipIf(!has('systemd-analyze'))('the systemd units are valid (skipped without systemd-analyze)', () => {
  const units = ['skerry', 'skerry-agent', 'skerry-fetch'].map((name) => `${infra}systemd/${name}.service`);
  expect(run('systemd-analyze', 'verify', ...units)).toEqual({ code: 0, said: '' });
});
