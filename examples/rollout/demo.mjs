// Rolls out a good change and a bad one. Usage: node demo.mjs [ENDPOINT...]
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@skerry/client';
import { abortRollout, rolloutStatus } from '@skerry/delivery';
import { runSkerry } from './cli.mjs';
import { startService } from './service.mjs';

const devEndpoint = 'ws://127.0.0.1:7110';
const given = process.argv.slice(2).join(',') || process.env.SKERRY_ENDPOINTS;
const endpoints = (given || devEndpoint).split(',');
const connection = { endpoints, accessToken: process.env.SKERRY_ACCESS_TOKEN, connectTimeoutMs: 3000 };

const db = await connect(connection).catch((error) => {
  console.error(`Cannot connect to Skerry: ${error.message}`);
  console.error('Run "npm start" in another terminal, or pass the endpoints of your cluster as arguments.');
  process.exit(1);
});

const interrupt = new AbortController();
const { signal } = interrupt;
for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => interrupt.abort());

const services = [];
try {
  await prepare();
  await tellStory();
} catch (error) {
  console.error(signal.aborted ? '\nInterrupted. Cleaning up.' : `\n${error.message}`);
  process.exitCode = signal.aborted ? 130 : 1;
  if (services.length > 0) await abortOpenRollout();
} finally {
  await Promise.all(services.map(({ config }) => config.close()));
  await db.close();
}

async function tellStory() {
  const page = given ? "on a node's admin port" : 'at http://127.0.0.1:7112/';
  console.log(`Follow along on the Rollouts page of the console, ${page}`);

  console.log('\n1. Store the first version and a schema, and start two instances in each region.\n');
  await skerry('apply v1 --prefix demo/ -m "first version" --drift overwrite');
  await skerry('schema set demo schema.json --keys "demo/app.json"');
  await startServices();
  await showServices(2000);

  // A change that was stopped in an earlier run does not start again without --retry.
  const { summaries } = await rolloutStatus(db, 'demo/', { signal });
  const retry = summaries.some(({ state }) => state === 'aborted') ? ' --retry' : '';

  console.log('\n2. A good change reaches one instance, then half of them, then all.\n');
  // The instances end with this example, so the prefix must not count them as missing afterwards.
  await skerry(`apply v2 --prefix demo/ -m "wait 3 seconds" --stages 1,50%,100% --bake 2s --min-instances 0${retry}`);
  await showServices(3000);

  console.log('\n3. A bad change: somebody wrote seconds instead of milliseconds. The schema accepts it.\n');
  await skerry(`apply v3 --prefix demo/ -m "wait 5 seconds" --stages 1,50%,100% --bake 2s${retry}`, 2);
  await showServices(3000);

  console.log('\nThe bad change reached one instance, which went back by itself.');
}

function skerry(command, exitCode = 0) {
  return runSkerry(command, { endpoints, signal, exitCode });
}

/** A run that was killed leaves its rollout open, and its instances registered for 15 seconds. */
async function prepare() {
  if ((await instanceStates()).length > 0) console.log('Waiting for the instances of another run to go away.');
  await waitFor('the other run to end', async () => (await instanceStates()).length === 0);
  await abortOpenRollout();
}

async function abortOpenRollout() {
  const { open } = await rolloutStatus(db, 'demo/');
  if (open === null) return;
  await abortRollout(db, 'demo/', { reason: 'the example was interrupted' });
  console.log('Aborted the unfinished rollout, so there is nothing to resume.');
}

async function startServices() {
  const regions = db.knownRegions.map(({ region }) => region).sort((a, b) => a.localeCompare(b));
  for (const region of regions.flatMap((each) => [each, each])) {
    signal.throwIfAborted();
    services.push(await startService({ name: `web-${services.length + 1}`, region, connection }));
  }
  await waitFor('healthy instances', async () => {
    const healthy = (await instanceStates()).filter((state) => state === 'healthy');
    return healthy.length === services.length;
  });
}

async function instanceStates() {
  const { regions } = await rolloutStatus(db, 'demo/', { signal });
  return regions.flatMap(({ groups }) => groups).flatMap(({ state, instances }) => instances.map(() => state));
}

async function showServices(timeoutMs) {
  await waitFor(`timeoutMs ${timeoutMs}`, () => services.every(({ config }) => config.value.timeoutMs === timeoutMs));
  console.log();
  for (const { name, region, config } of services)
    console.log(`  ${name} (${region}) runs ${JSON.stringify(config.value)}`);
}

async function waitFor(what, isDone) {
  const deadline = Date.now() + 30_000;
  while (!(await isDone())) {
    if (Date.now() > deadline) throw new Error(`Timed out waiting for ${what}.`);
    await sleep(100, null, { signal });
  }
}
