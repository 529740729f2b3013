// Logs out of the manual's application under `simulate`, and prints the status codes.
import { SkerryError } from '@skerry/client';
import { rateLimitStore, sessionStore } from '@skerry/express';
import { simulate } from '@skerry/testing';
import express from 'express';
import { rateLimit } from 'express-rate-limit';
import session from 'express-session';
import { application, run, send } from './manual.mjs';

const me = "app.get('/me', (request, response) => response.sendStatus(request.session.user ? 200 : 401));";

async function startApp(db, requireMajority) {
  const app = await run(application.replace('app.listen(3000);', `${me} return app;`), {
    connect: () => db,
    sessionStore: () => sessionStore(session, db, { requireMajority }),
    SkerryError,
    rateLimitStore,
    rateLimit,
    express,
    session,
  });
  return (method, path, cookie = '') => send(app, { method, path, headers: { cookie } });
}

/** For each run, the statuses that `logOut` returns, and then that of a request with the same cookie in another region. */
async function statusesOf({ requireMajority, runs = 1 }, logOut) {
  const results = [];
  await simulate({ regions: { eu: 1, us: 1, ap: 1 }, seed: 1, runs }, async (cluster) => {
    const eu = await startApp(await cluster.connect('eu'), requireMajority);
    const us = await startApp(await cluster.connect('us'), requireMajority);
    const [cookie] = (await eu('POST', '/login')).headers['set-cookie'][0].split(';');
    await cluster.converged();
    const statuses = await logOut(cluster, async () => (await eu('POST', '/logout', cookie)).status);
    await cluster.converged();
    results.push([...statuses, (await us('GET', '/me', cookie)).status].join(' '));
  });
  return [...new Set(results)].toSorted();
}

async function whileCutOff(cluster, logOut) {
  cluster.cut('eu');
  const status = await logOut();
  cluster.destroy('eu');
  return [status];
}

async function againAfterTheCut(cluster, logOut) {
  cluster.cut('eu');
  const first = await logOut();
  cluster.heal();
  await cluster.converged();
  const second = await logOut();
  cluster.destroy('eu');
  return [first, second];
}

function duringFaults(cluster, logOut) {
  return cluster.withFaults(async () => {
    const status = await logOut();
    cluster.destroy('eu');
    return [status];
  });
}

console.log(
  JSON.stringify({
    byDefault: await statusesOf({ requireMajority: false }, whileCutOff),
    cutOff: await statusesOf({ requireMajority: true }, whileCutOff),
    repeated: await statusesOf({ requireMajority: true }, againAfterTheCut),
    duringFaults: await statusesOf({ requireMajority: true, runs: 10 }, duringFaults),
  }),
);
