// @ts-check
/**
 * Entry point of a pod that a scale-down can remove. It runs the node, and drains it before it goes. Kubernetes sends the same SIGTERM
 * for a restart and for a scale-down, so the script reads the StatefulSet's desired replica count to distinguish them.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { readObject, variable } from './kubernetes.mjs';

const retryMs = 1_000;

const node = variable('SKERRY_NODE');
const ordinal = Number(node.slice(node.lastIndexOf('-') + 1));
const isFounder = variable('SKERRY_BOOTSTRAP').split(',').includes(node);
/** A node without data joins by itself if its version supports that. A drained node has data, and must be added. */
const joinsByItself = process.env['SKERRY_AUTO_JOIN'] === 'true' && !existsSync(variable('SKERRY_DATA_FOLDER'));
/** Exists while a drain is in progress. The region assigns no partitions to a member whose drain was interrupted. */
const drainingFile = `${variable('SKERRY_DATA_FOLDER')}.draining`;

/** Logs a line in the node's log format. @param {'info' | 'warn'} level @param {string} msg */
function say(level, msg) {
  console.log(JSON.stringify({ level, time: new Date().toISOString(), node, msg }));
}

/**
 * Runs `skerry member` until it succeeds, or fails because the change is already made. Returns false if `signal` aborts first,
 * or if the pod's token is rejected.
 * @param {string[]} args @param {string} already The error code of that failure. @param {AbortSignal} signal
 */
async function member(args, already, signal) {
  const env = { SKERRY_ACCESS_TOKEN: process.env['SKERRY_BOOTSTRAP_TOKEN'], ...process.env };
  while (!signal.aborted) {
    const command = spawn('skerry', ['member', ...args], { stdio: ['ignore', 'ignore', 'pipe'], signal, env });
    let said = '';
    command.stderr.on('data', (text) => (said += text));
    command.on('error', (error) => (said += error.message));
    const code = await new Promise((resolve) => command.once('close', resolve));
    if (code === 0 || said.includes(already)) return true;
    if (/UNAUTHENTICATED|FORBIDDEN/.test(said)) {
      say('warn', `skerry member ${args[0]} needs a valid token in access.operatorTokenSecret: ${said.trim()}`);
      return false;
    }
    if (!signal.aborted) say('warn', `skerry member ${args[0]} failed, retrying: ${said.trim()}`);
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
  if (await member(['add', node, ...urls], 'MEMBER_EXISTS', signal)) say('info', 'the node is a member');
}

/** False if the count is unknown, or below the number of permanent pods: the whole region is then stopping, and no node could take the partitions. */
async function isScaledAway() {
  try {
    const replicas = (await readObject(variable('POD_SCALE_PATH')))?.spec?.replicas ?? 0;
    return replicas >= Number(variable('POD_PERMANENT_COUNT')) && replicas <= ordinal;
  } catch (error) {
    say('warn', `cannot read the replica count from Kubernetes: ${/** @type {Error} */ (error).message}`);
    return false;
  }
}

async function leave() {
  const byHand = `if this pod will not return, run: skerry member drain ${node}`;
  if (!(await isScaledAway())) return say('info', `the node stays a member; ${byHand}`);
  say('info', 'the pod was scaled down: moving its partitions to other nodes');
  if (await drain(AbortSignal.timeout(1_000 * Number(variable('POD_DRAIN_SECONDS')))))
    say('info', 'the node is drained');
  else say('warn', `the node was not drained; ${byHand}`);
}

const flags = process.argv.slice(2);
const server = spawn('skerry', ['server', ...(isFounder ? [] : ['--join']), ...flags], {
  stdio: 'inherit',
  env: isFounder ? process.env : { ...process.env, SKERRY_BOOTSTRAP: '' },
});
server.once('exit', (code) => process.exit(code ?? 1));
process.on('SIGHUP', () => server.kill('SIGHUP'));

const ending = new AbortController();
process.on('SIGTERM', () => ending.abort());
if (!joinsByItself && !flags.includes('--rebuild')) await enter(ending.signal);
if (!ending.signal.aborted) await once(ending.signal, 'abort');
try {
  await leave();
} finally {
  server.kill('SIGTERM');
}
