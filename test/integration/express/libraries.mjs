// Runs the stores under Passport, and under the oldest and the newest supported middleware. Prints what the users saw.
import { rateLimitStore, sessionStore } from '@skerry/express';
import { simulate } from '@skerry/testing';
import express from 'express';
import { rateLimit } from 'express-rate-limit';
import { rateLimit as oldestRateLimit } from 'express-rate-limit-7.0';
import session from 'express-session';
import oldestSession from 'express-session-1.17';
import passport from 'passport';
import { send } from './manual.mjs';

async function resultOf(regions, scenario) {
  let result;
  await simulate({ regions, seed: 1 }, async (cluster) => void (result = await scenario(cluster)));
  return result;
}

const save = (change) => (request, done) => Object.assign(request.session, change).save(done);
const routes = {
  '/passport/login': (request, done) => request.login('ana', done),
  '/passport/logout': (request, done) => request.logout(done),
  // These two follow the example in the README of express-session.
  '/plain/login': (request, done) => request.session.regenerate(() => save({ user: 'ana' })(request, done)),
  '/plain/logout': (request, done) =>
    save({ user: null })(request, (error) => (error ? done(error) : request.session.regenerate(done))),
  '/dark': save({ theme: 'dark' }),
  '/light': save({ theme: undefined }),
};

function sessionApp(middleware, db) {
  const authenticator = new passport.Passport();
  authenticator.serializeUser((user, done) => done(null, user));
  authenticator.deserializeUser((user, done) => done(null, user));
  const store = sessionStore(middleware, db, { requireMajority: true });
  const app = express();
  app.use(middleware({ store, secret: 'secret', resave: false, saveUninitialized: false }), authenticator.session());
  for (const [path, handle] of Object.entries(routes))
    app.get(path, (request, response) => handle(request, (error) => response.sendStatus(error ? 503 : 204)));
  app.get('/me', (request, response) => response.send(request.user ?? request.session.user ?? 'nobody'));
  return (path, cookie = '') => send(app, { path, headers: { cookie } });
}

/** A user logs in, sends a request to the cut-off region eu, and then changes the session in us. */
function duringCut(middleware, { login, path, hasArrived = true }) {
  return resultOf({ eu: 1, us: 1, ap: 1 }, async (cluster) => {
    const eu = sessionApp(middleware, await cluster.connect('eu'));
    const us = sessionApp(middleware, await cluster.connect('us'));
    if (!hasArrived) cluster.cut('eu');
    const [cookie] = (await us(login)).headers['set-cookie'][0].split(';');
    await us('/dark', cookie);
    if (hasArrived) await cluster.converged();
    cluster.cut('eu');
    const statuses = [(await eu(path, cookie)).status, (await us('/dark', cookie)).status];
    cluster.heal();
    await cluster.converged();
    return [...statuses, (await eu('/me', cookie)).body, (await us('/me', cookie)).body].join(' ');
  });
}

/** The window does not end during a run. */
const limiterOf = (middleware, db, options) => middleware({ store: rateLimitStore(db), windowMs: 1e13, ...options });

/** Three servers of one region each have a general limit, and a limit of 5 with the same window. */
async function passedOfBurst(middleware, cluster) {
  const sent = [];
  for (const db of [await cluster.connect(), await cluster.connect(), await cluster.connect()]) {
    const limiters = [100, 5].map((limit) => limiterOf(middleware, db, { limit }));
    const app = express().use(...limiters, (_, response) => response.end());
    sent.push(...Array.from({ length: 6 }, () => send(app, { path: '/' })));
  }
  return (await Promise.all(sent)).filter(({ status }) => status === 200).length;
}

async function warningsOfFailedDecrement(middleware, cluster) {
  const warnings = [];
  process.removeAllListeners('warning').on('warning', ({ code }) => warnings.push(code));
  const limiter = limiterOf(middleware, await cluster.connect(), { skipSuccessfulRequests: true });
  const app = express().use(limiter, (_, response) => {
    cluster.stop('eu');
    response.end();
  });
  await send(app, { path: '/' });
  await cluster.sleep(10_000);
  return warnings;
}

async function resultsWith(sessions, limits) {
  const ofPassport = { login: '/passport/login', path: '/passport/logout' };
  return {
    passportLogout: await duringCut(sessions, ofPassport),
    passportLogoutBeforeArrival: await duringCut(sessions, { ...ofPassport, hasArrived: false }),
    plainLogout: await duringCut(sessions, { login: '/plain/login', path: '/plain/logout' }),
    otherSave: await duringCut(sessions, { ...ofPassport, path: '/light' }),
    passedOfBurst: await resultOf({ eu: 3 }, (cluster) => passedOfBurst(limits, cluster)),
    failedDecrement: await resultOf({ eu: 1 }, (cluster) => warningsOfFailedDecrement(limits, cluster)),
  };
}

for (const libraries of [
  [session, rateLimit],
  [oldestSession, oldestRateLimit],
])
  console.log(JSON.stringify(await resultsWith(...libraries)));
