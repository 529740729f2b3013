import { hasNatsServer } from '../../support/harness/nats-broker.ts';
import { pause, until } from '../../support/harness/until.ts';
import { DistantRegions, showsDown } from '../lib/distant-regions.ts';
import { fastLine, PacketLine } from '../lib/packet-line.ts';
import { spread, type Figure, type Report, type Scenario, type ScenarioContext } from '../lib/scenario.ts';

/** Each fault follows a healthy period of at least this length, and starts at a random point between two heartbeats. */
const healthyMs = 3_000;
const idleMs = 20_000;
/** A region is down after 3 s without a sign of life. The rest allows for polling. */
const noticedMsMax = 3_500;

/** Fault F15. With `--against`, it shows whether a change has slowed the detection, or has added idle traffic. */
export const regionDetection: Scenario = {
  name: 'region-detection',
  summary:
    'two regions on a fast line: their idle traffic, and how soon a killed or partitioned region is shown as down',
  trials: 5,
  run: async (context) => {
    const isNats = context.link === 'nats';
    const skipped = isNats && !hasNatsServer ? 'there is no nats-server' : PacketLine.whyUnavailable();
    if (skipped !== null) return { figures: [], violations: [], skipped };
    const regions = await DistantRegions.plan({ quality: fastLine, topology: isNats ? 'leaf nodes' : 'direct' });
    let report: Report | null = null;
    try {
      await regions.start();
      await regions.joined();
      return (report = await run(regions, context));
    } finally {
      const keepsLogs = report?.violations.length !== 0;
      await regions.stop({ keepsLogs });
      if (keepsLogs) context.say(`logs: ${regions.cluster.folder}`);
    }
  },
};

async function run(regions: DistantRegions, { trials, short = false }: ScenarioContext): Promise<Report> {
  const { line, cluster, near, far } = regions;
  const lostBefore = await regions.connectionsLost();
  const idle = await idleTraffic(line, short ? idleMs / 10 : idleMs);
  const lost = (await regions.connectionsLost()) - lostBefore;
  const timeToNotice = async (inject: () => unknown, heal: () => void): Promise<number> => {
    await pause(healthyMs + 1_000 * Math.random());
    const startMs = performance.now();
    await inject();
    await until('the region to be shown as down', () => showsDown(near));
    const noticedMs = performance.now() - startMs;
    heal();
    await cluster.joined();
    return noticedMs;
  };
  const [partitioned, killed]: [number[], number[]] = [[], []];
  for (let trial = 0; trial < trials; trial++) {
    partitioned.push(
      await timeToNotice(
        () => line.set('down'),
        () => line.set('up'),
      ),
    );
    killed.push(
      await timeToNotice(
        () => far.kill(),
        () => far.start(),
      ),
    );
  }
  const limits = { median: noticedMsMax };
  return {
    figures: [idle, ...spread('partition to down', partitioned, limits), ...spread('kill to down', killed, limits)],
    violations: lost === 0 ? [] : [`an idle link lost ${lost} connections`],
  };
}

async function idleTraffic(line: PacketLine, durationMs: number): Promise<Figure> {
  await pause(healthyMs);
  const before = await line.counters();
  await pause(durationMs);
  const bytes = (await line.counters()).wireBytes - before.wireBytes;
  return { name: 'idle bytes on the wire', value: bytes / (durationMs / 1_000), unit: 'per second' };
}
