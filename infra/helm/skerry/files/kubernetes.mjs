// @ts-check
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';

const retryMs = 1_000;
const requestMsMax = 3_000;
const attemptsMax = 5;

/** @typedef {{ metadata?: { labels?: Record<string, string> }, spec?: { replicas?: number }, message?: string }} ApiObject */

/** @param {string} name */
export function variable(name) {
  const value = process.env[name];
  if (value === undefined) throw new Error(`${name} is not set`);
  return value;
}

/**
 * Reads an object with the pod's service account; null if it does not exist. Rejects after several failed attempts.
 * @param {string} path @returns {Promise<ApiObject | null>}
 */
export async function readObject(path) {
  for (let attempt = 1; ; attempt++) {
    try {
      return await readOnce(path);
    } catch (error) {
      if (attempt === attemptsMax) throw error;
      await delay(retryMs);
    }
  }
}

/** @param {string} path */
async function readOnce(path) {
  const account = variable('POD_ACCOUNT_FOLDER');
  const request = get({
    host: variable('KUBERNETES_SERVICE_HOST'),
    port: variable('KUBERNETES_SERVICE_PORT'),
    path,
    ca: readFileSync(join(account, 'ca.crt')),
    headers: { authorization: `Bearer ${readFileSync(join(account, 'token'), 'utf8').trim()}` },
    signal: AbortSignal.timeout(requestMsMax),
  });
  const [response] = await once(request, 'response');
  const object = /** @type {ApiObject} */ (await json(response));
  if (response.statusCode === 404) return null;
  if (response.statusCode !== 200) throw new Error(`${response.statusCode}: ${object.message}`);
  return object;
}
