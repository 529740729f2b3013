// Applications with and without a race, each with the test that its author would write. They use only the published packages.
import assert from 'node:assert/strict';
import { promisify } from 'node:util';
import { SkerryError } from '@skerry/client';
import { sessionStore } from '@skerry/express';
import { lock } from '@skerry/recipes';
import session from 'express-session';

export const regions = { eu: 1, us: 1, ap: 1 };

const regionalMajority = { scope: 'region', regions: 'majority' };
const connect = (cluster) => Promise.all(['eu', 'us'].map((region) => cluster.connect(region, { timeoutMs: 5_000 })));

/** Returns null if the call has failed in a way that a request handler would report as "try again". */
async function orNull(call) {
  try {
    return await call;
  } catch (error) {
    if (error instanceof SkerryError) return null;
    throw error;
  }
}

async function underGlobalLock(db, name, run) {
  const hold = await lock(db, name);
  try {
    return await run({ ...regionalMajority, signal: hold.lost });
  } finally {
    await hold.release();
  }
}

async function swapName(db, userId, options) {
  const { outcome, value } = await db.swap('name/ana', userId, null, options);
  return outcome === 'applied' || value === userId;
}

/** Two users want one name. A user who was told that it is theirs must keep it. */
const signUps = (claim) => async (cluster) => {
  const [eu, us] = await connect(cluster);
  const signUp = async (db, userId) => ((await orNull(claim(db, userId))) ? userId : null);
  const confirmed = await cluster.withFaults(() => Promise.all([signUp(eu, 'u1'), signUp(us, 'u2')]));
  const { value: owner } = await eu.get('name/ana');
  assert.ok(
    confirmed.every((user) => user === null || user === owner),
    `the name was confirmed to ${confirmed.filter(Boolean).join(' and ')}, and belongs to ${owner}`,
  );
};

/** A payment provider delivers one event, and repeats it in the other region until that succeeds. */
const payments = (credit, balanceOf) => async (cluster) => {
  const clients = await connect(cluster);
  await cluster.withFaults(async () => {
    for (let attempt = 0; (await orNull(credit(clients[attempt % 2]))) === null; attempt++) await cluster.sleep(1_000);
  });
  assert.equal(await balanceOf(clients[0]), 25, 'the payment was not credited exactly once');
};

/** A user logs out in one region, while requests that change the session are running in both. */
const logouts = (storeOf) => async (cluster) => {
  const [eu, us] = (await connect(cluster)).map(storeOf);
  await eu.set('id', { user: 'ana', cookie: { originalMaxAge: 3_600_000 } });
  await cluster.converged();
  const change = async (store) => {
    const data = await store.get('id');
    await cluster.sleep(10);
    if (data !== null) await store.set('id', Object.assign(data, { visits: 1 }));
  };
  const logOut = async () => (await eu.destroy('id'), true);
  const [isLoggedOut] = await cluster.withFaults(() => Promise.all([logOut(), change(us), change(eu)].map(orNull)));
  if (isLoggedOut) for (const store of [eu, us]) assert.equal(await store.get('id'), null, 'the logout was undone');
};

export const wrong = {
  'a sign-up by a regional swap under a global lock': signUps((db, userId) =>
    underGlobalLock(db, 'name/ana', (options) => swapName(db, userId, options)),
  ),
  'a payment under a global lock': payments(
    (db) =>
      underGlobalLock(db, 'payments', (options) => {
        const then = [
          { set: 'paid/pay-81', value: '' },
          { counter: 'balance/ana', add: 25 },
        ];
        return db.txn({ if: [{ key: 'paid/pay-81', value: null }], then }, options);
      }),
    async (db) => Number((await db.counter('balance/ana').get()).value),
  ),
  'a session store that writes and deletes plain values': logouts((db) => ({
    get: async (id) => JSON.parse((await db.get(`session/${id}`)).value),
    // The condition protects the logout within one region.
    set: async (id, data) => {
      const key = `session/${id}`;
      const guard = 'visits' in data ? [{ key, version: null, relation: '>' }] : [];
      const then = [{ set: key, value: JSON.stringify(data), expiresInMs: 3_600_000 }];
      await db.txn({ if: guard, then }, { scope: 'region' });
    },
    destroy: (id) => db.delete(`session/${id}`),
  })),
};

export const right = {
  'the session store of @skerry/express': logouts((db) => {
    const store = sessionStore(session, db);
    return Object.fromEntries(['get', 'set', 'destroy'].map((name) => [name, promisify(store[name].bind(store))]));
  }),
};
