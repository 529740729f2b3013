import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { killedAtEnd } from '../../support/harness/cleanup.ts';
import { startAgent, startCli, type CliOptions } from '../../support/harness/cli.ts';
import { endpointOf, skerry, startRegion } from '../../support/harness/in-process.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { freePorts } from '../../support/ports.ts';
import { hasPrometheus, startPrometheus } from './prometheus.ts';

const monitoring = fileURLToPath(new URL('../../../infra/monitoring/', import.meta.url));
const patiently = { timeout: 90_000, interval: 500 };

/** The options of a command that uses this node. */
const against = (endpoint: string): CliOptions => ({ env: { SKERRY_ENDPOINTS: endpoint }, isAttached: true });

describe.skipIf(!hasPrometheus)('the alerts (skipped without prometheus)', () => {
  test('match the series of real nodes and agents once for each problem, as do the dashboard panels', async () => {
    const directory = createTestDirectory('alerts');
    onTestFinished(() => removeTestDirectory(directory));
    const region = await startRegion(['a', 'b']);
    const endpoint = endpointOf(region, 'a');
    const [webPort, apiPort, lostPort, closedPort] = await freePorts(4);
    const [files, sickFile] = [join(directory, 'config'), join(directory, 'sick')];
    mkdirSync(files);
    writeFileSync(join(files, 'app'), 'old');
    for (const prefix of ['web/', 'api/']) {
      const apply = () => skerry(endpoint, ['apply', files, '--prefix', prefix]);
      await expect.poll(apply, patiently).toMatchObject({ code: 0 });
    }
    const agent = (name: string, port: number | undefined): string[] => [
      '--prefix',
      `${name}/`,
      '--dir',
      join(directory, name),
      '--metrics-port',
      String(port),
      '--health',
      `test ! -e '${sickFile}.${name}'`,
    ];
    killedAtEnd(startAgent(agent('web', webPort), against(endpoint)));
    killedAtEnd(startAgent(agent('api', apiPort), against(endpoint)));
    killedAtEnd(startAgent(agent('lost', lostPort), against(`ws://127.0.0.1:${closedPort}`)));
    const job = (name: string, ports: readonly unknown[]) => ({
      job_name: name,
      static_configs: [{ targets: ports.map((port) => `127.0.0.1:${String(port)}`) }],
    });
    const jobs = [
      job(
        'skerry',
        region.nodes.map(({ ports }) => ports[2]),
      ),
      job('agents', [webPort, apiPort, lostPort]),
    ];
    const prometheus = await startPrometheus(jobs, { interval: '2s', rules: [`${monitoring}alerts.yaml`] });
    onTestFinished(() => prometheus.stop());
    // The unit tests cover the delays, so a pending alert is enough here.
    const alerts = async (): Promise<string[]> =>
      (await prometheus.query('ALERTS{alertname=~"Skerry(Instances|Rollout|Agents).*"}'))
        .map(({ metric }) => `${metric['alertname']} ${metric['prefix'] ?? metric['job']}`)
        .sort();
    const values = async (query: string): Promise<string[]> =>
      (await prometheus.query(query)).map(({ value }) => value[1]);
    const lost = 'SkerryAgentsDisconnected agents';
    await expect
      .poll(() => values('skerry_instances{prefix!="", state="healthy"}'), patiently)
      .toEqual(['1', '1', '1', '1']);
    await expect.poll(alerts, patiently).toEqual([lost]);

    writeFileSync(join(files, 'app'), 'new');
    const apply = ['apply', files, '--prefix', 'web/', '--stages', '1', '--bake', '10m'];
    const controller = killedAtEnd(startCli(apply, against(endpoint)));
    await expect.poll(() => values('skerry_agent_version_info{rollout!=""}'), patiently).toEqual(['1']);
    await expect
      .poll(() => values('skerry_rollouts_open{prefix="web/", state="running"}'), patiently)
      .toEqual(['1', '1']);
    await controller.kill();
    writeFileSync(`${sickFile}.api`, '');
    const unhealthy = 'SkerryInstancesUnhealthy api/';
    await expect.poll(alerts, patiently).toEqual([lost, unhealthy, 'SkerryRolloutUnattended web/']);
    // One node's report fires an alert. The panels combine both nodes, which Prometheus scrapes at different times.
    for (const series of [
      'rollouts_open{prefix="web/", state="unattended"}',
      'instances{prefix="api/", state="unhealthy"}',
    ])
      await expect.poll(() => values(`skerry_${series}`), patiently).toEqual(['1', '1']);

    const { panels } = JSON.parse(readFileSync(`${monitoring}dashboard.json`, 'utf8')) as {
      panels: { targets: { expr: string }[] }[];
    };
    const queries = panels
      .flatMap(({ targets }) => targets.map(({ expr }) => expr.replaceAll('$region', '.*')))
      .filter((query) => /skerry_(instances|rollouts)/.test(query));
    const sum = (query: string): Promise<string[]> => values(`sum(${query})`);
    expect(await Promise.all(queries.map(sum))).toEqual([['2'], ['1'], ['1']]);

    writeFileSync(`${sickFile}.web`, '');
    await expect.poll(alerts, patiently).toContain('SkerryRolloutFailed web/');
    for (const name of ['web', 'api']) rmSync(`${sickFile}.${name}`);
    await expect.poll(alerts, patiently).toEqual([lost, 'SkerryRolloutFailed web/']);
    expect(await skerry(endpoint, ['rollout', 'abort', 'web/'])).toMatchObject({ err: '' });
    await expect.poll(alerts, patiently).toEqual([lost]);
  });
});
