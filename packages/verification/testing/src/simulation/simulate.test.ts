import { expect, test } from 'vitest';
import { SimulationError, type Scenario, type SimulationOptions } from './api.ts';
import { simulate } from './simulate.ts';

const regions = { eu: 1, us: 1, ap: 1 };

async function failureOf(options: SimulationOptions, scenario: Scenario): Promise<SimulationError> {
  const error: unknown = await simulate(options, scenario).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(SimulationError);
  return error as SimulationError;
}

/** Fails if a majority write takes longer than a healthy cluster needs. */
const impatient: Scenario = async (cluster) => {
  const db = await cluster.connect('eu', { timeoutMs: 1_000 });
  await cluster.withFaults(() => db.set('mode', 'fast', { regions: 'majority' }));
};

test('a failure names its faults and a seed, which replays it', async () => {
  const error = await failureOf({ regions, seed: 3, runs: 50, faults: ['cut'] }, impatient);
  expect(error.cause).toMatchObject({ code: 'TIMEOUT' });
  expect(error.message).toMatch(/^Run \d+ of 50 failed: TIMEOUT/);
  expect(error.message).toMatch(
    /ms: The region eu was cut off from us and ap for up to .*, just after eu had committed "mode"/,
  );
  expect(error.message).toContain(`add the option seed: ${error.seed}`);
  expect(error.seed).not.toBe(3);
  expect((await failureOf({ regions, seed: error.seed, faults: ['cut'] }, impatient)).faults).toEqual(error.faults);
});

test('quorum-less additions race within one healthy region, as in production', () =>
  simulate({ regions: { eu: 3 }, seed: 1, runs: 3 }, async (cluster) => {
    const clients = [await cluster.connect(), await cluster.connect(), await cluster.connect()];
    const added = await Promise.all(clients.map((db) => db.counter('hits').add(1, { consistent: false })));
    expect(added.map(({ value }) => value)).toEqual([1n, 1n, 1n]);
  }));

test('faults are aimed at each step of a global write', async () => {
  const steps = new Set<string>();
  for (let seed = 1; seed <= 150 && steps.size < 5; seed++) {
    const { faults } = await failureOf({ regions, seed, faults: ['delay'] }, async (cluster) => {
      const db = await cluster.connect('eu');
      await cluster.withFaults(() => db.set('mode', 'fast', { regions: 'global' }));
      throw new Error('passed');
    });
    for (const fault of faults) steps.add(/just after \w+ had (.*)\.$/.exec(fault)?.[1] ?? 'not aimed');
  }
  expect([...steps].sort()).toEqual([
    'begun to coordinate global writes',
    'decided a global write of "mode"',
    'not aimed',
    'proposed a global write of "mode"',
    'requested a global write of "mode"',
  ]);
});

test('without faults, the same test passes', async () => {
  await expect(simulate({ regions, seed: 3, runs: 10, faults: [] }, impatient)).resolves.toBeUndefined();
});

test('every kind of fault occurs, and afterwards the regions agree, their clocks are right and the clients are at home', async () => {
  const faults: string[] = [];
  for (let seed = 1; seed <= 16; seed++) {
    const error = await failureOf({ regions: { eu: 3, us: 1 }, seed }, async (cluster) => {
      const clients = [await cluster.connect('eu'), await cluster.connect('us')];
      await cluster.withFaults(async () => {
        for (let round = 0; round < 3; round++) {
          await Promise.all(clients.map((db) => db.set('k', db.home, { blocking: false })));
          await cluster.sleep(1_000);
        }
      });
      const reads = await Promise.all(clients.map((db) => db.get('k', { blocking: false, timeoutMs: 100 })));
      expect(reads).toMatchObject(clients.map(({ home }) => ({ valid: true, region: home, value: reads[0]!.value })));
      for (const db of clients) {
        const { expiresAtMs } = await db.set('clock', '', { expiresInMs: 1_000 });
        expect(Math.abs(expiresAtMs! - 1_000 - cluster.now())).toBeLessThan(100);
      }
      throw new Error('passed');
    });
    expect(error.cause, error.message).toEqual(new Error('passed'));
    faults.push(...error.faults);
  }
  for (const words of [/was cut off/, /was delayed/, /crashed|lost power/, /The clock of/])
    expect(faults).toContainEqual(expect.stringMatching(words));
});

test('sleep, the wall clock and deadlines follow virtual time, which the seed fixes', async () => {
  const times: number[] = [];
  for (const seed of [1, 1, 2])
    await simulate({ seed }, async (cluster) => {
      const db = await cluster.connect();
      await db.set('k', 'v', { expiresInMs: 60_000 });
      const startMs = cluster.now();
      await cluster.sleep(61_000);
      expect([cluster.now() - startMs, db.runtime.wallMs?.(), (await db.get('k')).value]).toEqual([
        61_000,
        startMs + 61_000,
        null,
      ]);
      times.push(startMs);
    });
  expect(times[1]).toBe(times[0]);
  expect(times[2]).not.toBe(times[0]);
});

test.for<[string, Scenario]>([
  ['a long sleep', (cluster) => cluster.sleep(10_000)],
  [
    'a loop of local calls',
    async (cluster) => {
      const db = await cluster.connect();
      while ((await db.get('k', { consistent: false })).value === null);
    },
  ],
  [
    'a call to a stopped region',
    async (cluster) => {
      const db = await cluster.connect();
      cluster.stop('local');
      await db.get('k');
    },
  ],
])('a run with %s fails at its limit', async ([, scenario]) => {
  expect((await failureOf({ timeLimitMs: 2_000 }, scenario)).message).toContain(
    'did not finish within 2 s of virtual time',
  );
});

test('a run that hangs names its open calls', async () => {
  const { message } = await failureOf({ timeLimitMs: 2_000 }, async (cluster) => {
    const db = await cluster.connect();
    cluster.stop('local');
    const step = { counter: 'n', add: 1 };
    await Promise.all([db.get('k'), db.get('k'), db.list('p/'), db.txn({ then: [step] }), db.watch('w').next()]);
  });
  expect(message).toContain(
    'still open: get "k" (client of local), 2 times; list "p/" (client of local); txn "n" (client of local); ' +
      'a watch or a call through inRegion() (client of local)',
  );
});

test('withFaults passes on the failure of its action, and refuses to nest', async () => {
  const error = await failureOf({}, (cluster) => cluster.withFaults(() => cluster.withFaults(() => {})));
  expect(error.message).toContain('withFaults is already running');
});

test('a test that does not await withFaults fails', async () => {
  const error = await failureOf({ regions }, (cluster) => void cluster.withFaults(() => cluster.sleep(10)));
  expect(error.message).toContain('await that call');
});

test('a signal of the cluster aborts in virtual time', () =>
  simulate({ seed: 1 }, async (cluster) => {
    const db = await cluster.connect();
    cluster.stop('local');
    const startMs = cluster.now();
    await expect(db.get('k', { signal: cluster.timeout(5_000) })).rejects.toMatchObject({ code: 'ABORTED' });
    expect(cluster.now() - startMs).toBe(5_000);
  }));

test.for<[unknown, string]>([
  [{ run: 5 }, 'simulate() has no option "run"'],
  [{ runs: 0 }, 'runs must be an integer from 1'],
  [{ seed: '7' }, "seed must be an integer of at least 0, not '7'"],
  [{ faults: ['partition'] }, 'faults must be an array of delay, cut, restart, skew'],
  [{ timeLimitMs: Infinity }, 'timeLimitMs must be a finite number'],
  [() => {}, 'simulate takes an object'],
])('the options %j are refused', async ([options, message]) => {
  await expect(simulate(options as SimulationOptions, () => {})).rejects.toThrow(message);
});
