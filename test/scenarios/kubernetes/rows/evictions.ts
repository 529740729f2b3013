import { pathOf } from '../cluster/api.ts';
import { isReady } from '../cluster/pod-spec.ts';
import type { Load } from '../load.ts';
import { Release } from '../release.ts';
import type { Row, Trial } from '../trial.ts';

export const evictions: Row = {
  name: 'evictions',
  async run(trial) {
    const north = new Release(trial, 'evictions');
    await north.install();
    await north.untilRolledOut();
    const load = await north.startLoad();
    await request(north, 'greeting', { method: 'PUT', body: 'hello' });

    await evictAll(trial, north, load);
    const delayed = [0, 1, 2].filter((ordinal) => trial.logOf(north, ordinal).includes('delaying the shutdown'));
    trial.expect.equal('the list of pods that were evicted while the quorum needed them', delayed, []);

    await Promise.all([north.crash(1), north.crash(2)]);
    await untilLocalReadWorks(trial, north);
    await north.crash(0);
    north.schedule(0);
    await untilLocalReadWorks(trial, north);
    for (const ordinal of [1, 2]) north.schedule(ordinal);
    await trial.measureOutage(load, 'with two pods Pending');
  },
};

async function evictAll(trial: Trial, north: Release, load: Load): Promise<void> {
  for (const ordinal of [0, 1, 2]) await evict(trial, north, ordinal);
  await trial.until('the last evicted pod to be ready', () => north.pods().filter(isReady).length === 3);
  await trial.measure(load, 'in three evictions');
}

/** Asks until the disruption budget allows it, as `kubectl drain` does, but much more often. */
async function evict(trial: Trial, { namespace, name: release }: Release, ordinal: number): Promise<void> {
  const metadata = { namespace, name: `${release}-${ordinal}` };
  const { api, kubelet } = trial.cluster;
  const uid = (): string | undefined => kubelet.pods.get(`${namespace}/${metadata.name}`)?.metadata.uid;
  const before = uid();
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata };
  const isAccepted = async (): Promise<boolean> =>
    (await api.send(`POST ${pathOf('pods', metadata)}/eviction`, eviction, [429])) !== null;
  await trial.until(`the eviction of ${metadata.name}`, isAccepted);
  await trial.until(`${metadata.name} to exit`, () => uid() !== before);
}

function request({ name, namespace }: Release, path: string, init: RequestInit = {}): Promise<Response> {
  return fetch(`http://${name}.${namespace}:7110/v1/kv/${path}`, { ...init, headers: { connection: 'close' } });
}

/** The read must work for longer than a failing readiness probe needs to take the pod out of the Service. */
async function untilLocalReadWorks(trial: Trial, north: Release): Promise<void> {
  const read = (): Promise<string> =>
    request(north, 'greeting?consistent=false').then((response) => response.text(), String);
  await trial.until('a local read without a quorum', async () => (await read()).includes('hello'));
  const { periodSeconds = 0, failureThreshold = 0 } = north.pod(0)?.spec.containers[0].readinessProbe ?? {};
  const endMs = performance.now() + periodSeconds * (failureThreshold + 1) * 1_000;
  await trial.until('local reads to keep working', async () => {
    const response = await read();
    if (!response.includes('hello'))
      throw new Error(`a local read through the Service failed without a quorum: ${response}`);
    return performance.now() > endMs;
  });
}
