// @ts-check
/**
 * What a pod runs that the autoscaler added: `skerry server --join`, and around it the `skerry member add` and `skerry member drain`
 * that an operator would type. Kubernetes sends the same SIGTERM for a restart and for scaling down; only the number of replicas
 * that the StatefulSet wants tells them apart.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';

const retryMs = 1_000;
const askMsMax = 3_000;
const askCountMax = 5;

const node = variable('SKERRY_NODE');
const ordinal = Number(node.slice(node.lastIndexOf('-') + 1));
const founderCount = variable('SKERRY_BOOTSTRAP').split(',').length;
/** There from the begin of a drain to its end. The region gives nothing to a member whose drain was cut off. */
const drainingFile = `${variable('SKERRY_DATA_FOLDER')}.draining`;

/** @param {string} name */
function variable(name) {
  const value = process.env[name];
  if (value === undefined) throw new Error(`${name} is not set`);
  return value;
}

/** A line like those of the node's own log. @param {'info' | 'warn'} level @param {string} msg */
function say(level, msg) {
  console.log(JSON.stringify({ level, time: new Date().toISOString(), node, msg }));
}

/**
 * Runs `skerry member` until it succeeds, or is refused because it is so already. False: `signal` came first.
 * @param {string[]} args @param {string} already The code of that refusal. @param {AbortSignal} signal
 */
async function member(args, already, signal) {
  while (!signal.aborted) {
    const command = spawn('skerry', ['member', ...args], { stdio: ['ignore', 'ignore', 'pipe'], signal });
    let said = '';
    command.stderr.on('data', (text) => (said += text));
    command.on('error', (error) => (said += error.message));
    const code = await new Promise((resolve) => command.once('close', resolve));
    if (code === 0 || said.includes(already)) return true;
    if (!signal.aborted) say('warn', `skerry member ${args[0]} is tried again: ${said.trim()}`);
    await delay(retryMs, undefined, { signal }).catch(() => {});
  }
  return false;
}

/** @param {AbortSignal} signal */
async function drain(signal) {
  writeFileSync(drainingFile, '', { flush: true });
  const isDrained = await member(['drain', node], 'MEMBER_UNKNOWN', signal);
  if (isDrained) rmSync(drainingFile);
  return isDrained;
}

/** @param {AbortSignal} signal */
async function enter(signal) {
  if (existsSync(drainingFile)) await drain(signal);
  const urls = ['peer', 'client', 'admin'].flatMap((use) => [
    `--${use}`,
    variable(`SKERRY_ADVERTISE_${use.toUpperCase()}_URL`),
  ]);
  if (await member(['add', node, ...urls], 'MEMBER_EXISTS', signal)) say('info', 'is a member');
}

/** How many pods the StatefulSet wants; 0: it is deleted. @returns {Promise<number>} */
async function askReplicas() {
  const account = variable('POD_ACCOUNT_FOLDER');
  const request = get({
    host: variable('KUBERNETES_SERVICE_HOST'),
    port: variable('KUBERNETES_SERVICE_PORT'),
    path: variable('POD_SCALE_PATH'),
    ca: readFileSync(join(account, 'ca.crt')),
    headers: { authorization: `Bearer ${readFileSync(join(account, 'token'), 'utf8').trim()}` },
    signal: AbortSignal.timeout(askMsMax),
  });
  const [response] = await once(request, 'response');
  const answer = /** @type {{ spec?: { replicas?: number }, message?: string }} */ (await json(response));
  if (response.statusCode !== 200 && response.statusCode !== 404)
    throw new Error(`${response.statusCode}: ${answer.message}`);
  return answer.spec?.replicas ?? 0;
}

/** With fewer replicas than founders the whole region is being stopped, and nobody would take the partitions. In doubt, false. */
async function isScaledAway() {
  for (let count = 1; count <= askCountMax; count++) {
    try {
      const replicas = await askReplicas();
      return replicas >= founderCount && replicas <= ordinal;
    } catch (error) {
      say('warn', `Kubernetes does not say how many pods it wants: ${/** @type {Error} */ (error).message}`);
      await delay(retryMs);
    }
  }
  return false;
}

async function leave() {
  const byHand = `if this pod does not come back, run: skerry member drain ${node}`;
  if (!(await isScaledAway())) return say('info', `stays a member; ${byHand}`);
  say('info', 'is scaled away: others take over its partitions');
  if (await drain(AbortSignal.timeout(1_000 * Number(variable('POD_DRAIN_SECONDS'))))) say('info', 'is drained');
  else say('warn', `was not drained within autoscaling.drainSeconds; ${byHand}`);
}

const { SKERRY_BOOTSTRAP: _, ...env } = process.env;
const server = spawn('skerry', ['server', '--join'], { stdio: 'inherit', env });
server.once('exit', (code) => process.exit(code ?? 1));
process.on('SIGHUP', () => server.kill('SIGHUP'));

const ending = new AbortController();
process.on('SIGTERM', () => ending.abort());
await enter(ending.signal);
if (!ending.signal.aborted) await once(ending.signal, 'abort');
try {
  await leave();
} finally {
  server.kill('SIGTERM');
}
