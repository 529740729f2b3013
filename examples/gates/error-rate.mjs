// A rollout gate: passes if the selected instances have served requests during the stage, and few of them failed.
import { readFileSync } from 'node:fs';
import { unescape } from 'node:querystring';

// Adapt these to your application's counter.
const metric = 'http_requests_total';
const nameLabel = 'pod';
const statusLabel = 'code';
const errorRateMax = 0.01;

const { PROMETHEUS_URL, PROMETHEUS_TOKEN, PROMETHEUS_JOB, SKERRY_ROLLOUT_INSTANCES_FILE: file } = process.env;
const startSeconds = Number(process.env.SKERRY_ROLLOUT_STAGE_START);
const nowSeconds = Date.now() / 1000;

function fail(reason) {
  console.error(`gate failed: ${reason}`);
  process.exit(1);
}
process.on('uncaughtException', (error) => fail(error.cause?.message || error.message));

const list = file ? readFileSync(file, 'utf8') : process.env.SKERRY_ROLLOUT_INSTANCES;
if (list === undefined) fail('no list of instances; run this with skerry apply --gate');
const names = list.split('\n').filter((name) => name !== '');
if (names.length === 0) process.exit(0); // The change affects no instance.
if (!PROMETHEUS_URL || !PROMETHEUS_JOB) fail('set PROMETHEUS_URL and PROMETHEUS_JOB');
if (!(startSeconds > 0 && startSeconds < nowSeconds)) fail('SKERRY_ROLLOUT_STAGE_START is not a time in the past');

// The errors of fetch quote the URL and the headers, so the credentials are checked and removed here.
const url = URL.canParse(PROMETHEUS_URL) ? new URL(PROMETHEUS_URL) : null;
if (!/^https?:$/.test(url?.protocol)) fail('PROMETHEUS_URL is not an HTTP URL; percent-encode a password in it');
const token = PROMETHEUS_TOKEN?.trim();
if (/[^!-~]/.test(token ?? '')) fail('PROMETHEUS_TOKEN has a character that is not allowed in a token');
const login = Buffer.from(`${unescape(url.username)}:${unescape(url.password)}`).toString('base64');
const authorization = token ? `Bearer ${token}` : (url.username || url.password) && `Basic ${login}`;

// Names are untrusted, so escape them for the regular expression, and then for the string.
const pattern = JSON.stringify(names.map((name) => name.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')).join('|'));
const range = `${Math.floor((nowSeconds - startSeconds) * 1000)}ms`;
const query = `${metric}{job=${JSON.stringify(PROMETHEUS_JOB)}, ${nameLabel}=~${pattern}}[${range}]`;
const response = await fetch(`${url.origin}${url.pathname.replace(/\/$/, '')}/api/v1/query`, {
  method: 'POST',
  headers: authorization ? { authorization } : {},
  body: new URLSearchParams({ query, time: nowSeconds }),
  signal: AbortSignal.timeout(30_000),
});
if (!response.ok) fail(`Prometheus responded with ${response.status}: ${(await response.text()).slice(0, 200)}`);
const { status, error, warnings = [], data } = await response.json();
if (status !== 'success' || warnings.length > 0) fail(`the result is incomplete: ${error ?? warnings}`);

// A target's first scrape in the stage is its baseline. A series that appears later, with a first error, starts at 0.
const baselines = new Map();
for (const { metric: labels, values } of data.result)
  baselines.set(labels.instance, Math.min(values[0][0], baselines.get(labels.instance) ?? Infinity));

let [requests, errors] = [0, 0];
const [active, recent] = [new Set(), new Set()];
for (const { metric: labels, values } of data.result) {
  if (!labels[statusLabel]) fail(`${metric} has no label ${statusLabel}`);
  const counts = values.map(([, value]) => Number(value));
  if (!counts.every(Number.isFinite)) fail(`${metric} is not a number for ${JSON.stringify(labels[nameLabel])}`);
  if (values[0][0] > baselines.get(labels.instance)) counts.unshift(0);
  // A counter that decreases has been reset.
  const increase = counts.slice(1).reduce((sum, count, i) => sum + (count < counts[i] ? count : count - counts[i]), 0);
  requests += increase;
  if (labels[statusLabel].startsWith('5')) errors += increase;
  if (increase > 0) active.add(labels[nameLabel]);
  if (values.at(-1)[0] > (startSeconds + nowSeconds) / 2) recent.add(labels[nameLabel]);
}

const silent = names.filter((name) => !active.has(name) || !recent.has(name));
if (silent.length > 0) fail(`no data for ${silent.length} of ${names.length}: ${JSON.stringify(silent.slice(0, 5))}`);
if (errors / requests > errorRateMax) fail(`${errors} of ${requests} requests failed`);
console.log(`gate passed: ${errors} of ${requests} requests failed`);
