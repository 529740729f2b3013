// The recipes of docs/recipes.md, whose callers time out, crash and retry in other regions, while a region may be lost for good.
import assert from 'node:assert/strict';
import { SkerryError } from '@skerry/client';
import { lock, update } from '@skerry/recipes';
import { regions } from './scenarios.mjs';

const names = Object.keys(regions);

/** Returns a function that binds the recipes in `code` to a client. */
async function compile(code) {
  const recipes = '{ claim, nextNumber, pay, book, cancel, setNames, runOnce }';
  const source = `export const bind = (db, { lock, update }) => { ${code}; return ${recipes}; };`;
  const { bind } = await import(`data:text/javascript,${encodeURIComponent(source)}`);
  return (db) => bind(db, { lock, update });
}

/** Returns a function that picks one of its choices. The same seed gives the same picks. */
function pickerOf(seed) {
  let state = 1 + (seed % 2_147_483_646);
  return (choices) => choices[(state = (state * 48_271) % 2_147_483_647) % choices.length];
}

/** A caller that crashes after `signal` has fired. Its open call is abandoned, and it sends no further one. */
function crashing(db, signal) {
  const calls = {
    get: (key, options) => db.get(key, { ...options, signal }),
    swap: (...args) => db.swap(...args.slice(0, 3), { ...args[3], signal }),
    resolve: (ticket, options) => db.resolve(ticket, { ...options, signal }),
  };
  return new Proxy(calls, {
    get: (_, name) => calls[name] ?? (typeof db[name] === 'function' ? db[name].bind(db) : db[name]),
  });
}

/**
 * Runs `story` under faults, and then the check that it returns. The story's `call(region, recipe, ...args)` starts in the region
 * of that index, and repeats the recipe in any region until it returns. A regional condition never leaves its region, so with `isRegional` none is lost.
 */
const scenarioOf =
  (bind, story, { isRegional = false } = {}) =>
  async (cluster) => {
    const pick = pickerOf(cluster.now());
    const options = isRegional ? { scope: 'region', regions: 'majority' } : {};
    const connect = (name) => cluster.connect(name, { ...options, timeoutMs: pick([1_000, 5_000]) });
    const clients = await Promise.all(names.map(connect));
    const call = async (region, recipe, ...args) => {
      for (let db = clients[region]; ; db = pick(clients)) {
        const crashMs = pick([null, null, null, null, null, null, 10, 50, 90, 130, 200, 400]);
        try {
          return await bind(crashMs === null ? db : crashing(db, cluster.timeout(crashMs)))[recipe](...args);
        } catch (error) {
          if (!(error instanceof SkerryError) || !['TIMEOUT', 'ABORTED'].includes(error.code)) throw error;
          await cluster.sleep(pick([1, 100, 1_000]));
        }
      }
    };
    const lost = isRegional ? null : pick([...names, ...Array(6).fill(null)]);
    const loseRegion = async () => {
      await cluster.sleep(pick([0, 100, 200, 400, 800, 1_600]) + pick([0, 20, 40, 60, 80]));
      if (lost !== null) cluster.destroy(lost);
    };
    // The cluster's first global call takes longer than most delays above, so only some runs include it.
    if (pick([true, true, false])) await clients[0].get('warm', { regions: 'global', blocking: true });
    const [check] = await cluster.withFaults(() => Promise.all([story(call, cluster), loseRegion()]));
    // A write whose caller has given up gets the time to take effect.
    await cluster.sleep(15_000);
    const survivor = clients[names.findIndex((name) => name !== lost)];
    await check(async (key) => (await survivor.get(key, { blocking: true })).value);
  };

const inEachRegion = (run) => Promise.all(names.map((_, region) => run(region)));

async function uniqueNames(call) {
  const results = await inEachRegion((region) => call(region, 'claim', 'ana', `u${region}`));
  const winners = results.flatMap((isOwn, region) => (isOwn ? `u${region}` : []));
  return async (read) => assert.deepEqual(winners, [await read('name/ana')], 'the name has not exactly one winner');
}

async function sequences(call) {
  const numbers = [];
  await inEachRegion(async (region) => {
    for (let count = 0; count < 2; count++) {
      const highest = Math.max(0, ...numbers);
      const number = await call(region, 'nextNumber', 'invoice');
      assert.ok(number > highest && !numbers.includes(number), `${number} was returned after ${numbers.join(', ')}`);
      numbers.push(number);
    }
  });
  return async (read) =>
    assert.ok(Number(await read('sequence/invoice')) >= Math.max(...numbers), 'the sequence went back');
}

/** Every region receives the same deposit, which covers two of their three debits. */
async function payments(call) {
  const results = await inEachRegion(async (region) => {
    assert.equal(await call(region, 'pay', 'ana', 'deposit', 25), true);
    return call(region, 'pay', 'ana', `debit-${region}`, -10);
  });
  const debits = results.flatMap((isPaid, region) => (isPaid ? `debit-${region}` : []));
  return async (read) => {
    assert.equal(debits.length, 2, `25 paid for ${debits.length} debits of 10`);
    const { balance, paid } = JSON.parse(await read('account/ana'));
    assert.deepEqual({ balance, paid: paid.sort() }, { balance: 5, paid: [...debits, 'deposit'] });
  };
}

/** Three users want two seats. The first who gets one gives it back, in two regions at once, and the user without one tries again. */
async function seats(call) {
  const holders = new Set();
  const book = async (region, id) => {
    if (await call(region, 'book', 'opera', id, 2)) holders.add(id);
    assert.ok(holders.size <= 2, `two seats are held by ${[...holders].join(', ')}`);
  };
  await inEachRegion((region) => book(region, `b${region}`));
  const [returned] = holders;
  holders.delete(returned);
  await Promise.all([call(0, 'cancel', 'opera', returned), call(1, 'cancel', 'opera', returned)]);
  await Promise.all([book(0, returned), book(1, 'b3'), book(2, 'b4')]);
  return async (read) => {
    assert.ok(holders.size === 2 && !holders.has(returned), `two seats are held by ${[...holders].join(', ')}`);
    const { booked } = JSON.parse(await read('show/opera'));
    assert.deepEqual(new Set(booked), holders);
  };
}

/** Three users want one email address. Its owner then moves to another one, while the other two try again. */
async function accounts(call) {
  const owned = new Map();
  const setNames = async (region, login, email) => {
    const isSet = await call(region, 'setNames', `u${region}`, login, email);
    if (isSet) owned.set(region, [`login/${login}`, `email/${email}`]);
    return isSet;
  };
  const first = await inEachRegion((region) => setNames(region, `l${region}`, 'shared'));
  assert.equal(first.filter(Boolean).length, 1, 'the address has not exactly one winner');
  const owner = first.indexOf(true);
  await inEachRegion((region) => setNames(region, `l${region}`, region === owner ? 'moved' : 'shared'));
  const other = (owner + 1) % names.length;
  if (owned.size === 1) assert.ok(await setNames(other, `l${other}`, 'shared'), 'the old address is not free');
  assert.equal(await setNames(other, `l${owner}`, 'unused'), false, 'a login was taken from its owner');
  return async (read) => {
    const stored = await inEachRegion(async (region) => JSON.parse(await read(`user/u${region}`)).names);
    assert.deepEqual(stored, await inEachRegion((region) => owned.get(region) ?? []));
    assert.equal(new Set(stored.flat()).size, 4, `the accounts have the names ${stored.join(' and ')}`);
    for (const [region, own] of owned)
      for (const name of own) assert.equal(JSON.parse(await read(name)).key, `user/u${region}`);
  };
}

/** Every region calls the job of two periods, until it learns that each is done. */
async function jobs(call, cluster) {
  const [running, finished, reported] = [new Set(), new Set(), new Set()];
  const problems = [];
  await inEachRegion(async (region) => {
    for (const period of [1, 2]) {
      for (let isDone = false; !isDone;) {
        const wasReported = reported.has(period);
        isDone = await call(region, 'runOnce', 'report', period, async (hold) => {
          if (wasReported) problems.push(`the job of period ${period} ran after it was reported as done`);
          if (hold.held && [...running].some(({ held }) => held)) problems.push('two callers ran the job together');
          running.add(hold);
          await cluster.sleep(200);
          running.delete(hold);
          finished.add(period);
        });
        if (isDone && !finished.has(period)) problems.push(`the job of period ${period} was skipped`);
        if (isDone) reported.add(period);
        else await cluster.sleep(4_000);
      }
    }
  });
  return async (read) => assert.deepEqual([problems, await read('job/report')], [[], '2']);
}

/** The manual warns that a booking which timed out can take its seat again, if a cancellation leaves no trace. */
const tracelessSeats = {
  bind: (db) => ({
    book: () => db.swap('seat/1', 'ana', null),
    cancel: () => db.swap('seat/1', null, 'ana'),
  }),
  async story(call) {
    await call(0, 'book');
    await call(1, 'cancel');
    return async (read) => assert.equal(await read('seat/1'), null, 'a canceled booking holds the seat');
  },
};

/** Returns the scenarios of the recipes in `code`, and those of their variants with a race. */
export async function recipeScenarios(code) {
  const asWritten = await compile(code);
  const byMajority = await compile(code.replaceAll("regions: 'global'", "regions: 'majority'"));
  const stories = { names: uniqueNames, sequences, payments, seats, accounts, jobs };
  // The stories use different keys, so they can share the cost of a cluster.
  const together = async (...args) => {
    const checks = await Promise.all(Object.values(stories).map((story) => story(...args)));
    return (read) => Promise.all(checks.map((check) => check(read)));
  };
  const right = { 'all recipes': scenarioOf(asWritten, together) };
  const wrong = { 'a seat that is given back by a delete': scenarioOf(tracelessSeats.bind, tracelessSeats.story) };
  for (const [name, story] of Object.entries(stories))
    wrong[`the recipe for ${name}, with regional conditions`] = scenarioOf(byMajority, story, { isRegional: true });
  return { right, wrong };
}
