import { connect, type Client } from '@skerry/client';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { until } from '../../support/harness/until.ts';
import { hasHelm, scaling } from './chart.ts';
import { Pods } from './pods.ts';

// The tests share the pods, and each leaves the added pod as a member with partitions.
describe.skipIf(!hasHelm)('a pod that the autoscaler added (skipped without helm)', { timeout: 180_000 }, () => {
  const added = 3;
  const keys = Array.from({ length: 64 }, (_, index) => `key/${index}`);
  let pods: Pods;
  let db: Client;

  const members = async (): Promise<string[]> => {
    const response = await fetch(`http://${pods.address(0, 7_112)}/admin/members`);
    return ((await response.json()) as { members: { node: string }[] }).members.map(({ node }) => node);
  };
  /** Of the partitions but 0, which every member has. */
  const share = async (): Promise<number> =>
    (await db.status()).partitions.filter(
      ({ partition, voters }) => partition > 0 && voters.some((node) => node === 'north-3'),
    ).length;
  const isReady = (ordinal: number): Promise<boolean> =>
    fetch(`http://${pods.address(ordinal, 7_112)}/readyz`).then(
      ({ ok }) => ok,
      () => false,
    );

  async function scaleUp(env: Readonly<Record<string, string>> = {}): Promise<void> {
    pods.replicas = 4;
    pods.start(added, env);
    await until(
      'north-3 to be a member with partitions',
      async () => (await members()).includes('north-3') && (await isReady(added)) && (await share()) > 0,
      60_000,
    ).catch((cause: unknown) => {
      throw new Error(pods.log(added), { cause });
    });
  }

  beforeAll(async () => {
    pods = await Pods.plan(scaling);
    for (const ordinal of [0, 1, 2]) pods.start(ordinal);
    for (const ordinal of [0, 1, 2]) await until(`north-${ordinal} to be ready`, () => isReady(ordinal));
    db = await connect({ endpoints: [`ws://${pods.address(0, 7_110)}`], discover: false });
    await Promise.all(keys.map((key) => db.set(key, 'first')));
    await scaleUp();
  });

  afterAll(async () => {
    await db.close();
    await pods.remove();
  });

  test('is drained before scale-down, and rejoins later with its old volume', async () => {
    pods.replicas = 3;
    expect(await pods.end(added)).toBe(0);
    expect([await members(), await share()]).toEqual([['north-0', 'north-1', 'north-2'], 0]);
    await Promise.all(keys.map((key) => db.swap(key, 'second', 'first')));
    await scaleUp();
    for (const key of keys) {
      const response = await fetch(`http://${pods.address(added, 7_110)}/v1/kv/${key}`);
      expect(await response.text()).toContain('second');
    }
  });

  test('stays a member when it restarts, when the whole region stops, and when the replica count is unavailable', async () => {
    for (const replicas of [4, 0, null]) {
      pods.replicas = replicas;
      expect(await pods.end(added)).toBe(0);
      expect(await members(), `replicas: ${replicas}`).toContain('north-3');
      expect(await share()).toBeGreaterThan(0);
      await scaleUp();
    }
  });

  test('gets partitions again after an interrupted drain', async () => {
    await pods.end(added);
    // The pod must exit although the quorum needs it.
    await scaleUp({ POD_DRAIN_SECONDS: '5', SKERRY_STOP_WAIT_MS_MAX: '0' });
    // Partitions that north-2 is to take over cannot move while it is away.
    await pods.end(2);
    // The quorum check refuses a new drain now, so this one stands for a drain that began before north-2 stopped.
    const drain = await fetch(`http://${pods.address(0, 7_112)}/admin/members?timeout=5000`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ remove: ['north-3'], force: true }),
    });
    expect(await drain.text()).toContain('timed out, but may still take effect');
    pods.replicas = 3;
    await pods.end(added);
    expect(pods.log(added)).toContain('run: skerry member drain north-3');
    pods.start(2);
    await until('the partitions of north-3 to be made anew', async () => (await share()) === 0, 60_000);
    expect(await members()).toContain('north-3');
    await scaleUp();
  });
});

// Skipped without helm, which renders the pods.
test.skipIf(!hasHelm)(
  'a pod joins and leaves a region with TLS and access rules (skipped without helm)',
  { timeout: 120_000 },
  async () => {
    const pods = await Pods.plan([
      ...scaling,
      'insecure=false',
      'tls.secret=certs',
      'autoscaling.tokenSecret=operator',
    ]);
    onTestFinished(() => pods.remove());
    const token = 'a-token-that-may-do-everything';
    pods.replicas = 4;
    for (const ordinal of [0, 1, 2, 3])
      pods.start(ordinal, { ...pods.certificates(ordinal), SKERRY_BOOTSTRAP_TOKEN: token, SKERRY_ACCESS_TOKEN: token });
    await until('north-3 to be a member', () => pods.log(3).includes('has caught up with the region'), 60_000);
    pods.replicas = 3;
    expect(await pods.end(3)).toBe(0);
    expect(pods.log(3)).toContain('"the node is drained"');
  },
);
