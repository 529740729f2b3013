import { spawn } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { existsSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pause, until } from '../../../support/harness/until.ts';
import { Api, apiAddress } from './api.ts';

export interface Directories {
  /** Holds etcd, the Kubernetes programs and Helm. */
  readonly programs: string;
  /** In memory, so that a slow disk does not count as a gap. */
  readonly state: string;
  readonly logs: string;
}

const startMsMax = 300_000;
const controllers = [
  'statefulset',
  'disruption',
  'endpointslice',
  'horizontalpodautoscaling',
  'garbagecollector',
  'pvc-protection',
  'serviceaccount',
  'root-ca-cert-publisher',
];

/** Starts etcd, the API server and the controller manager, and writes `kubeconfig` to the state directory. */
export async function startControlPlane({ programs, state, logs }: Directories): Promise<Api> {
  const start = (program: string, flags: Readonly<Record<string, string>>): void => {
    const log = openSync(join(logs, `${program}.log`), 'a');
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    spawn(join(programs, program), args, { stdio: ['ignore', log, log] }).once('exit', (code) => {
      throw new Error(`${program} exited with code ${code}; see ${logs}`);
    });
  };
  const token = randomUUID();
  const [tokens, key, ca, kubeconfig] = ['tokens', 'accounts.key', 'apiserver.crt', 'kubeconfig'].map((name) =>
    join(state, name),
  ) as [string, string, string, string];
  writeFileSync(tokens, `${token},admin,admin,system:masters\n`);
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  writeFileSync(key, privateKey.export({ type: 'sec1', format: 'pem' }));

  const etcdUrl = 'http://127.0.0.1:2379';
  start('etcd', {
    'data-dir': join(state, 'etcd'),
    'listen-client-urls': etcdUrl,
    'advertise-client-urls': etcdUrl,
  });
  start('kube-apiserver', {
    'etcd-servers': etcdUrl,
    'cert-dir': state,
    'bind-address': apiAddress,
    'advertise-address': apiAddress,
    'secure-port': '443',
    'service-cluster-ip-range': '10.96.0.0/16',
    'endpoint-reconciler-type': 'none',
    'token-auth-file': tokens,
    'authorization-mode': 'RBAC',
    'service-account-issuer': 'https://kubernetes.default.svc',
    'service-account-key-file': key,
    'service-account-signing-key-file': key,
    'enable-priority-and-fairness': 'false',
  });
  await until('the certificate of the API server', () => existsSync(join(state, 'apiserver.key')), startMsMax);
  const api = new Api(readFileSync(ca, 'utf8'), token);
  // The controller manager exits if the API server stays unhealthy for ten seconds.
  const isUp = (): Promise<unknown> =>
    api
      .send('GET /readyz', undefined, [200])
      .then(() => true)
      .catch(() => pause(200));
  await until('the API server', isUp, startMsMax);

  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'test',
    clusters: [{ name: 'test', cluster: { server: `https://${apiAddress}`, 'certificate-authority': ca } }],
    users: [{ name: 'admin', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
  };
  writeFileSync(kubeconfig, JSON.stringify(config), { mode: 0o600 });
  start('kube-controller-manager', {
    kubeconfig,
    controllers: controllers.join(','),
    'root-ca-file': ca,
    'leader-elect': 'false',
    'secure-port': '0',
    'horizontal-pod-autoscaler-sync-period': '5s',
  });
  return api;
}

/** Defines the custom resource of an operator that does not run here. Its fields are not validated. */
export async function defineResource(
  api: Api,
  group: string,
  { kind, scope }: { kind: string; scope: string },
): Promise<void> {
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  await api.send('POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope, names: { kind, plural }, versions: [{ name: 'v1', served: true, storage: true, schema }] },
  });
  await until(`the resource ${kind}`, () => api.get(`/apis/${group}/v1/${plural}`).catch(() => null), startMsMax);
}
