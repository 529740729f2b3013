import { expect } from 'vitest';
import type { RegionNode } from '../../support/harness/node.ts';
import { outputOf } from '../../support/harness/program.ts';
import type { Region } from '../../support/harness/region.ts';
import { pause } from '../../support/harness/until.ts';
import { programPath } from '../lib/programs.ts';
import { compatTest, type Sandbox } from '../lib/scenario.ts';
import { startEtcd } from '../lib/servers.ts';

/** The output of `go/cmd/linearizability`, whose `report` describes the fields. */
interface Report {
  readonly completed: Readonly<Record<'get' | 'put' | 'delete' | 'swap', number>>;
  readonly failed: number;
  readonly failedButApplied: number;
  readonly revisions: number;
  readonly violations: readonly string[];
}

type Fault = (region: Region, node: RegionNode) => Promise<void>;

const row = { client: 'etcd Go client', needs: ['etcd-linearizability'], timeoutMs: 600_000 };
const seed = Number(process.env['PROPERTY_SEED'] ?? 1);
/** Long enough for an election, and for writes under the new leader. */
const faultMs = 3_000;
const healthyMs = 700;

const kill: Fault = async (region, node) => {
  await node.kill();
  await pause(faultMs);
  node.start();
  await region.listening([node]);
};

const killAll: Fault = async (region) => {
  await Promise.all(region.nodes.map((node) => node.kill()));
  for (const node of region.nodes) node.start();
};

const suspend: Fault = async (_region, node) => {
  node.pause();
  await pause(faultMs);
  node.resume();
};

/** Cuts the node off from the first `count` other nodes. Clients still reach it. */
const cut =
  (count: number): Fault =>
  async (region, node) => {
    const others = region.others(node).slice(0, count);
    await Promise.all([node.cut(others.map(({ name }) => name)), ...others.map((other) => other.cut([node.name]))]);
    await pause(faultMs);
    await Promise.all(region.nodes.map((each) => each.heal()));
  };

/** Records and checks a history while `disturb` runs. */
async function record(
  sandbox: Sandbox,
  flags: { endpoints: readonly string[]; serializable?: boolean },
  disturb: () => Promise<void>,
): Promise<Report> {
  const recorder = sandbox.start([
    programPath('etcd-linearizability'),
    `-endpoints=${flags.endpoints.join(',')}`,
    `-serializable=${flags.serializable ?? false}`,
    `-seed=${seed}`,
  ]);
  await disturb();
  recorder.signal('SIGINT');
  return JSON.parse(await outputOf(recorder)) as Report;
}

/** Applies each fault to the leader, and then each fault to a follower. */
async function recordOnSkerry(sandbox: Sandbox, faults: readonly Fault[], serializable = false): Promise<Report> {
  const skerry = await sandbox.skerry({ protocols: ['etcd'] });
  const region = skerry.region();
  return record(sandbox, { endpoints: skerry.endpoints('etcd'), serializable }, async () => {
    for (const role of ['leader', 'follower']) {
      for (const fault of faults) {
        await pause(healthyMs);
        const leader = await region.leader();
        await fault(region, role === 'leader' ? leader : (region.others(leader)[seed % 2] as RegionNode));
        await region.ready();
      }
    }
    await pause(healthyMs);
  });
}

function expectLinearizable(sandbox: Sandbox, report: Report): void {
  const { completed, failed, failedButApplied, revisions, violations } = report;
  expect(violations).toEqual([]);
  // An empty history, or one that the faults did not touch, would prove nothing.
  for (const kind of ['get', 'put', 'delete', 'swap'] as const) expect(completed[kind], kind).toBeGreaterThan(20);
  expect(failed).toBeGreaterThan(0);
  const calls = Object.values(completed).reduce((sum, count) => sum + count, failed);
  sandbox.report(`${calls} calls, ${failed} failed (${failedButApplied} applied), ${revisions} revisions`);
}

const scenario = 'records a linearizable history and complete watches under faults';

compatTest({ ...row, scenario, needs: [...row.needs, 'etcd'] }, 'real', async (sandbox) => {
  const { endpoints, nodes } = await sandbox.own(startEtcd({ nodes: 3 }));
  const report = await record(sandbox, { endpoints }, async () => {
    for (const node of nodes) {
      await pause(healthyMs);
      node.signal('SIGSTOP');
      await pause(faultMs);
      node.signal('SIGCONT');
    }
  });
  expectLinearizable(sandbox, report);
});

compatTest({ ...row, scenario }, 'skerry', async (sandbox) => {
  expectLinearizable(sandbox, await recordOnSkerry(sandbox, [kill, suspend, cut(2), cut(1), killAll]));
});

compatTest({ ...row, scenario: 'fails that check with serializable reads' }, 'skerry', async (sandbox) => {
  const { violations } = await recordOnSkerry(sandbox, [cut(2)], true);

  expect(violations).toEqual([expect.stringContaining('the history is not linearizable')]);
});

compatTest(
  { ...row, scenario: 'fails that check with planted faults', needs: ['etcd-linearizability-test'] },
  'both',
  async (sandbox) => {
    expect(await sandbox.run([programPath('etcd-linearizability-test')])).toBe('PASS\n');
  },
);
