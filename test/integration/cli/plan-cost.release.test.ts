import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Client } from '@skerry/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connectClient } from '../../../packages/apps/cli/src/commands/dev/connect.ts';
import { runCli } from '../../../packages/apps/cli/src/program.ts';
import { testTerminal } from '../../../packages/apps/cli/src/testing/test-terminal.ts';
import { HttpRegion } from '../../../packages/apps/server/src/testing/http-region.ts';
import { bootstrapToken } from '../../../packages/apps/server/src/testing/secure-region.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import type { Checkout } from './repository-checkout.ts';
import { generateCheckout } from './repository-scale.ts';

/* Counts the cost of a plan. `fleet/repository-scale.release.test.ts` times it. */

const root = createTestDirectory('repository-scale');
let region: HttpRegion;

beforeAll(async () => {
  region = await HttpRegion.start(['a'], { partitions: 2 });
  await region.untilFinalized();
});
afterAll(async () => {
  await region.stop();
  removeTestDirectory(root);
});

/** Withholds every response until all open calls have one, as a link with a very long round trip would. */
class LockStep {
  roundTrips = 0;
  readonly calls: string[] = [];
  #open = 0;
  #withheld: (() => void)[] = [];

  wrap(client: Client): Client {
    return new Proxy(client, {
      get: (target, name) => {
        const member: unknown = Reflect.get(target, name);
        if (typeof member !== 'function') return member;
        return (...args: unknown[]): unknown => {
          const result: unknown = Reflect.apply(member, target, args);
          return result instanceof Promise && name !== 'close' ? this.#withhold(String(name), result) : result;
        };
      },
    });
  }

  async #withhold(name: string, response: Promise<unknown>): Promise<unknown> {
    this.calls.push(name);
    this.#open++;
    await Promise.allSettled([response]);
    const released = new Promise<void>((resolve) => this.#withheld.push(resolve));
    this.#open--;
    await nextTurn();
    if (this.#open === 0 && this.#withheld.length > 0) {
      this.roundTrips++;
      for (const release of this.#withheld.splice(0)) release();
    }
    return released.then(() => response);
  }
}

async function costOf(checkout: Checkout, line: string): Promise<LockStep> {
  const link = new LockStep();
  const env = { SKERRY_ENDPOINTS: region.secure.server.clientUrl, SKERRY_ACCESS_TOKEN: bootstrapToken };
  const terminal = testTerminal({ env });
  const code = await runCli([...line.split(' '), '--file', checkout.manifest], terminal, async (...args) =>
    link.wrap(await connectClient(...args)),
  );
  expect(code, terminal.errors()).toBe(0);
  return link;
}

async function costsOf(name: string, targets: number, filesPerTarget: number) {
  const checkout = await generateCheckout(root, name, { targets, filesPerTarget });
  const first = await costOf(checkout, 'plan');
  await costOf(checkout, 'apply --parallel 100');
  return {
    first,
    unchanged: await costOf(checkout, 'plan --check'),
    again: await costOf(checkout, 'apply --parallel 1'),
  };
}

test('a plan takes at most ten round trips and a constant number of calls per prefix, and a repeated apply only reads', async () => {
  const [small, large] = [await costsOf('small', 4, 20), await costsOf('large', 40, 1)];
  for (const run of ['first', 'unchanged', 'again'] as const) {
    expect(small[run].calls.length, run).toBeGreaterThanOrEqual(4);
    expect(large[run].calls.length, run).toBeLessThanOrEqual(10 * small[run].calls.length);
    expect(small[run].calls.length / 4, `${run}: calls do not depend on the files`).toBeLessThan(10);
    expect(large[run].roundTrips, run).toBe(small[run].roundTrips);
    expect(large[run].roundTrips, run).toBeLessThanOrEqual(10);
  }
  expect(new Set(large.again.calls)).toEqual(new Set(['regions', 'changeRules', 'get', 'list']));
});
