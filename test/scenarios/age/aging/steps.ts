import assert from 'node:assert/strict';
import type { RegionNode } from '../../../support/harness/node.ts';
import { pause } from '../../../support/harness/until.ts';
import { advanceSharedClock } from '../../lib/clocks.ts';
import { consul, createSession } from '../../lib/every-api/consul.ts';
import { hungMs, type Deployment, type Target } from '../../lib/every-api/deployment.ts';
import { httpJson } from '../../lib/every-api/http.ts';
import type { Figure, Report } from '../../lib/scenario.ts';
import { checkAll, committedIn, untilGone, untilIdle, visit } from './checks.ts';
import { Residents } from './residents.ts';

/** The idle periods, in hours. Sessions and idempotency keys last a day, the history a week, and quorum-less sessions 30 days. */
const idleHours = { day: 25, week: 8 * 24, month: 32 * 24 };

/** Runs the steps whose names contain `only`, and stops at the first that fails. */
export async function runSteps(deployment: Deployment, only: string, say: (line: string) => void): Promise<Report> {
  const run = new AgingRun(deployment, await Residents.start(deployment));
  const steps: Record<string, () => Promise<void>> = {
    day: () => run.idle(idleHours.day),
    week: () => run.idle(idleHours.week),
    month: () => run.idle(idleHours.month),
    restart: () => run.restartWhileIdle(),
  };
  const chosen = Object.entries(steps).filter(([name]) => name.includes(only));
  if (chosen.length === 0) return { figures: [], violations: [`--only ${only} selects no step`] };
  let current = 'start';
  try {
    await run.useEveryApi(current);
    for (const [name, step] of chosen) {
      say(`${current}: passed`);
      current = name;
      await step();
      await run.useEveryApi(name);
    }
    say(`${current}: passed`);
    current = 'end';
    await run.leave();
  } catch (error) {
    return { figures: run.figures, violations: [`step "${current}": ${(error as Error).message}`] };
  }
  return { figures: run.figures, violations: [] };
}

/**
 * The second region holds no lease while the clocks move. A lease that expires right after a move would renew the
 * sessions of the leader's internal clients before they can expire.
 */
class AgingRun {
  readonly #deployment: Deployment;
  readonly #residents: Residents;
  #hours = 0;
  #visits = 0;

  constructor(deployment: Deployment, residents: Residents) {
    this.#deployment = deployment;
    this.#residents = residents;
  }

  get figures(): Figure[] {
    return [{ name: 'days that passed', value: Math.floor(this.#hours / 24), unit: 'count' }];
  }

  /** Visits a different node of the first region each time. The regions alternate between a static token and a JWT. */
  async useEveryApi(step: string): Promise<void> {
    const { cluster, issuer, staticToken } = this.#deployment;
    const turn = this.#visits++;
    const visits = cluster.regions.map(({ name, nodes }, index): [string, () => Promise<void>] => {
      const node = nodes[turn % nodes.length] as RegionNode;
      const run = async (): Promise<void> => {
        const token = (turn + index) % 2 === 0 ? staticToken : await issuer.sign('visitor');
        await visit(this.#deployment, node, { token, prefix: `${name}/${step}/` });
      };
      return [node.name, run];
    });
    await checkAll({ ...Object.fromEntries(visits), residents: () => this.#residents.check(step) }, 2 * hungMs);
    for (const region of cluster.regions) region.requireNoCrash();
  }

  /** Lets more than a day pass, and checks that exactly the things that were due have expired. */
  async idle(hours: number): Promise<void> {
    const { cluster, issuer } = this.#deployment;
    const target = await this.#target(0);
    const prefix = `region-1/${hours}h/`;
    const add = async (): Promise<unknown> => {
      const retried = { body: { add: 1 }, headers: { 'idempotency-key': 'the same' } };
      const { view } = await httpJson(target, `POST /v1/counter/${prefix}counter`, retried);
      return (view as { readonly total: string }).total;
    };
    assert.equal(await add(), '1');
    await httpJson(target, `PUT /v1/kv/${prefix}due?ttl=${hours - 1}h`, { body: 'value' });
    await httpJson(target, `PUT /v1/kv/${prefix}later?ttl=${hours + 1}h`, { body: 'value' });
    await consul(target, `PUT /v1/kv/${prefix}session?acquire=${await createSession(target, '1h')}`, 'value');
    const oldJwt = { ...target, token: await issuer.sign('visitor') };
    await httpJson(oldJwt, `GET /v1/kv/${prefix}due`);

    await this.#advance(hours);
    await checkAll({
      'a TTL that is due': () => untilGone(target, `${prefix}due`),
      'a Consul session': () => untilGone(target, `${prefix}session`),
      'an expired JWT': () => assert.rejects(httpJson(oldJwt, `GET /v1/kv/${prefix}due`), /returned 401/),
      'lock holders': () => this.#residents.reacquireLocks(),
      'the region without leases': () => untilIdle([cluster.region(1)]),
    });
    assert.equal((await httpJson(target, `GET /v1/kv/${prefix}later`))['value'], 'value', 'a TTL ended early');
    assert.equal(await add(), '2', 'an idempotency key outlived its retention');
  }

  /** Restarts every node twice, 12 hours apart. A TTL of 20 hours must count the time before the restarts. */
  async restartWhileIdle(): Promise<void> {
    const { cluster } = this.#deployment;
    const targets = await Promise.all(cluster.regions.map((_, index) => this.#target(index)));
    for (const [index, target] of targets.entries())
      await httpJson(target, `PUT /v1/kv/restarted/${index}?ttl=20h`, { body: 'value' });
    for (const hours of [12, 12]) {
      await this.#advance(hours);
      await this.#residents.reacquireLocks();
      for (const region of cluster.regions) {
        for (const node of region.nodes) {
          assert.equal(await node.stop(), 0);
          node.start();
          await region.ready();
        }
      }
    }
    for (const [index, target] of targets.entries()) await untilGone(target, `restarted/${index}`);
  }

  /** After the last caller has left and all retention has run out, not even another month causes a commit. */
  async leave(): Promise<void> {
    const { cluster } = this.#deployment;
    await this.#residents.stop();
    // The first move ends the leases, so the killed agent counts as vanished. The second ends that record, and the third the
    // retention of all tombstones and history.
    for (const [at, hours] of [idleHours.week, idleHours.day, idleHours.month].entries()) {
      await this.#advance(hours);
      await this.#residents.untilAgentIs(at === 0 ? 'vanished' : 'forgotten');
      await untilIdle(cluster.regions);
    }
    const before = await committedIn(cluster.regions);
    await this.#advance(idleHours.month);
    await untilIdle(cluster.regions);
    assert.equal((await committedIn(cluster.regions)) - before, 0, 'the idle cluster committed entries');
  }

  async #advance(hours: number): Promise<void> {
    const { cluster, issuer } = this.#deployment;
    await cluster.level();
    await issuer.rotate();
    const startMs = performance.now();
    let hasTimerFired = false;
    setTimeout(() => (hasTimerFired = true), 3_600_000);
    advanceSharedClock(hours * 3_600);
    this.#hours += hours;
    assert.ok(performance.now() - startMs >= hours * 3_600_000, 'the monotonic clock did not move');
    // Timers that were due during the move fire before this one.
    await pause(1);
    assert.ok(hasTimerFired, 'the timers did not see the move');
    await this.#residents.renewToken();
    await cluster.joined();
    for (const node of cluster.nodes)
      assert.ok(Date.now() - (await node.wallMs()) < 3_600_000, `the clock of ${node.name} did not move`);
  }

  #target(region: number): Promise<Target> {
    const { cluster, staticToken } = this.#deployment;
    return this.#deployment.target(cluster.region(region).nodes[0] as RegionNode, staticToken);
  }
}
