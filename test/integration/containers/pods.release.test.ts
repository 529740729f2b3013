import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { firstStartMsMax } from './images.ts';
import { awaited, installChart, startKubernetes } from './kubernetes.ts';
import { hasNoMachine, skipReason, type Machine } from './machine.ts';
import { blocksOf } from './manual.ts';
import { agentToken, createConfig, secrets } from './shop.ts';

interface Container {
  readonly name: string;
  readonly env?: readonly { readonly name: string }[];
  readonly [field: string]: unknown;
}

interface PodSpec {
  readonly initContainers?: readonly Container[];
  readonly containers: readonly Container[];
  readonly [field: string]: unknown;
}

/** The response of `shop.py`. */
interface Served {
  readonly greeting: string;
  readonly files: Readonly<Record<string, string>>;
  readonly env: Readonly<Record<string, string>>;
}

const token = crypto.randomUUID();
const endpoints = { name: 'SKERRY_ENDPOINTS', value: 'ws://north.north:7110' };

// The name of the suite has the reason.
describe.skipIf(hasNoMachine)(`agents on a kubelet${skipReason}`, () => {
  let machine: Machine;
  let operator = '';

  beforeAll(async () => {
    machine = await startKubernetes();
    await installChart(machine, {
      before: `kubectl -n north create secret generic bootstrap --from-literal=token=${token}`,
      flags: '--set cluster=shop,nodes=1,insecure=true,access.bootstrapTokenSecret=bootstrap',
    });
    const address = await machine.run("kubectl -n north get service north -o jsonpath='{.spec.clusterIP}'");
    operator = `export SKERRY_ENDPOINTS=ws://${address}:7110 SKERRY_ACCESS_TOKEN=${token}`;
    await machine.until(`${operator}; skerry status`);
    await machine.run(
      `${operator}; token=$(${agentToken('shop/')}); kubectl create secret generic skerry --from-literal=token=$token`,
    );
  }, firstStartMsMax);
  afterAll(() => machine?.stop());

  /** Starts two pods, and resolves to their addresses once their agents are healthy. Only the endpoints and the pull policy change. */
  async function startPods(name: string, spec: PodSpec): Promise<string[]> {
    const adapted = (containers: readonly Container[] = []): object[] =>
      containers.map((container) => ({
        ...container,
        imagePullPolicy: 'Never',
        env: container.env?.map((variable) => (variable.name === endpoints.name ? endpoints : variable)),
      }));
    const pods = [1, 2].map((index) => ({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: `${name}-${index}`, labels: { app: name } },
      spec: { ...spec, initContainers: adapted(spec.initContainers), containers: adapted(spec.containers) },
    }));
    machine.write('pods.json', JSON.stringify({ apiVersion: 'v1', kind: 'List', items: pods }));
    await machine.run(`kubectl create -f pods.json; ${awaited(`wait --for condition=Ready pods -l app=${name}`)}`);
    // The init container logs the same line, before any agent has registered.
    const agent = spec.containers.at(-1)?.name;
    for (const { metadata } of pods) await machine.until(`kubectl logs -c ${agent} ${metadata.name}`, ': healthy');
    return (await machine.run(`kubectl get pods -l app=${name} -o jsonpath='{.items[*].status.podIP}'`)).split(' ');
  }

  const served = async (address: string): Promise<Served> =>
    JSON.parse(await machine.until(`curl --fail --silent http://${address}:8080/`)) as Served;

  /** Rolls `config` out to one pod and then to both. Resolves to the result, and to the pods' sorted greetings after each stage. */
  async function rollOut(addresses: readonly string[]): Promise<{ reason: unknown; stages: string[] }> {
    const urls = addresses.map((address) => `http://${address}:8080/`).join(' ');
    machine.write(
      'gate.sh',
      `curl --silent ${urls} | grep -o '"greeting": "[a-z]*", "files"' | cut -d'"' -f4 | sort | xargs >> stages`,
    );
    machine.write('stages', '');
    const flags = "--stages 1,100% --bake 3s --deadline 3m --gate 'sh /files/gate.sh'";
    const { stdout, stderr } = await machine.attempt(
      `${operator}; skerry apply config --prefix shop/ ${flags} -o json`,
    );
    expect(stdout, stderr).not.toBe('');
    const stages = (await machine.run('cat stages')).split('\n').slice(0, -1);
    return { reason: (JSON.parse(stdout) as { reason: unknown }).reason, stages };
  }

  /** Deletes the pods, and checks that no container has restarted, and that each one exits with 0. */
  async function stopPods(name: string): Promise<void> {
    const pods = `pods -l app=${name}`;
    // The finalizer keeps the status of the deleted pods.
    await machine.run(`kubectl patch $(kubectl get ${pods} -o name) -p '{"metadata": {"finalizers": ["example.com/keep"]}}'
      kubectl delete ${pods} --wait=false`);
    const phases = await machine.until(`kubectl get ${pods} -o jsonpath='{.items[*].status.phase}' | grep -v Running`);
    expect(phases, await machine.run(`kubectl get ${pods} -o jsonpath='{..state}'`)).toBe('Succeeded Succeeded\n');
    expect(await machine.run(`kubectl get ${pods} -o jsonpath='{..restartCount}'`)).toMatch(/^[0 ]+$/);
  }

  test("the manual's pod gets its decrypted secrets, takes a change in stages, and returns from a bad one", async () => {
    await createConfig(machine, { greeting: 'first' });
    await machine.run(`${operator}; skerry apply config --prefix shop/
      kubectl create secret generic shop-identity --from-file=age.key`);
    const { spec } = parse(blocksOf('agent.md', 'Run as a Kubernetes sidecar', 'yaml')[0]) as { spec: PodSpec };
    const addresses = await startPods('sidecar', spec);
    for (const address of addresses) expect((await served(address)).files).toEqual({ greeting: 'first', ...secrets });

    machine.write('config/greeting', 'second');
    expect(await rollOut(addresses)).toEqual({ reason: 'passed', stages: ['first second', 'second second'] });
    machine.write('config/greeting', 'broken');
    expect(await rollOut(addresses)).toEqual({ reason: 'instance-failed', stages: [] });
    for (const address of addresses) expect((await served(address)).greeting).toBe('second');
    await stopPods('sidecar');
  });

  test('a pod of one container runs its command under the agent of the archive, and restarts it in stages', async () => {
    machine.write('config/greeting', 'unused');
    machine.write('config/app.env', 'GREETING=first\n');
    await machine.run(
      `${operator}; rm -f config/*.age config/*.sops.*; skerry apply config --prefix shop/ --prune --allow-mass-delete`,
    );
    const agent =
      'skerry agent --prefix=shop/ --dir=/run/config --env-from=app.env --health=http://127.0.0.1:8080/ --min-healthy=2s';
    const container = {
      name: 'shop',
      image: 'shop',
      command: ['tini', '-s', '--', ...agent.split(' '), '--', 'python3', '/shop.py'],
      env: [endpoints, { name: 'SKERRY_ACCESS_TOKEN', valueFrom: { secretKeyRef: { name: 'skerry', key: 'token' } } }],
      volumeMounts: [{ name: 'config', mountPath: '/run/config' }],
    };
    const volumes = [{ name: 'config', emptyDir: { medium: 'Memory' } }];
    const addresses = await startPods('single', {
      securityContext: { runAsUser: 1000 },
      containers: [container],
      volumes,
    });
    expect(await machine.run("kubectl exec single-1 -- sh -c 'command -v node || echo none'")).toBe('none\n');
    const { env } = await served(addresses[0] ?? '');
    expect(env).toMatchObject({ GREETING: 'first' });
    expect(env).not.toHaveProperty('SKERRY_ACCESS_TOKEN');

    machine.write('config/app.env', 'GREETING=second\n');
    expect(await rollOut(addresses)).toEqual({ reason: 'passed', stages: ['first second', 'second second'] });
    await stopPods('single');
  });
});
