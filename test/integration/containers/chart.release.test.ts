import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { firstStartMsMax, version } from './images.ts';
import { awaited, installChart, startKubernetes } from './kubernetes.ts';
import { hasNoMachine, skipReason, type Machine } from './machine.ts';

const mebibyte = 2 ** 20;
const inPod = 'kubectl -n north exec north-0 --';

// The name of the suite has the reason.
describe.skipIf(hasNoMachine)(`the default chart on a kubelet${skipReason}`, () => {
  let machine: Machine;
  beforeAll(async () => {
    machine = await startKubernetes();
    await installChart(machine);
  }, firstStartMsMax);
  afterAll(() => machine?.stop());

  test('starts three nodes in a restricted namespace, and its commands reach all of them', async () => {
    const statuses = JSON.parse(await machine.run(`${inPod} skerry status -o json`)) as unknown;
    expect(statuses).toMatchObject([0, 1, 2].map((index) => ({ status: { node: `north-${index}`, warnings: [] } })));
  });

  test("keeps the heap and the four workers within the pod's memory limit", async () => {
    const limitBytes = Number(await machine.run(`${inPod} cat /sys/fs/cgroup/memory/memory.limit_in_bytes`));
    const command = await machine.run(`${inPod} sh -c 'cat /proc/$(cat "$POD_PID_FILE")/cmdline'`);
    const config = await machine.run(`${inPod} skerry server --print-config`);
    const numberAfter = (name: string, text: string): number =>
      Number(new RegExp(`${name}[= ]+(\\d+)`).exec(text)?.[1]);
    const heapBytes = (numberAfter('old-space-size', command) + 3 * numberAfter('semi-space-size', command)) * mebibyte;
    const workersBytes =
      2 * (numberAfter('documentMemoryBytesMax', config) + numberAfter('validationMemoryBytesMax', config));
    expect(heapBytes + workersBytes).toBe((limitBytes * 7) / 8);
  });

  test('fails no write of an application during a rolling restart', async () => {
    await machine.run(
      `kubectl create configmap writer --from-file /src/test/integration/containers/machine/writer.mjs`,
    );
    const container = {
      name: 'writer',
      image: `skerry:${version}`,
      command: ['node', '/writer/writer.mjs', '/opt/skerry'],
      env: [{ name: 'SKERRY_ENDPOINTS', value: 'ws://north.north:7110' }],
      volumeMounts: [{ name: 'writer', mountPath: '/writer' }],
    };
    const spec = {
      restartPolicy: 'Never',
      containers: [container],
      volumes: [{ name: 'writer', configMap: { name: 'writer' } }],
    };
    machine.write('writer.json', JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'writer' }, spec }));
    await machine.run('kubectl create -f writer.json');
    await machine.until('kubectl logs writer', 'wrote 1 ');

    const podIds = async (): Promise<string[]> =>
      (await machine.run("kubectl -n north get pods -o jsonpath='{.items[*].metadata.uid}'")).split(' ');
    const before = await podIds();
    await machine.run(
      `kubectl -n north rollout restart statefulset/north; ${awaited('-n north rollout status statefulset/north')}`,
    );
    expect(new Set([...before, ...(await podIds())]).size).toBe(6);

    const written = Number(await machine.run(`${inPod} skerry kv get count`));
    expect(await machine.until('kubectl logs writer', `wrote ${written + 1} `)).not.toContain('failed');
    const restarts = await machine.run("kubectl -n north get pods -o jsonpath='{..restartCount}'");
    expect(restarts).toBe('0 0 0');
  });
});
