import { createHash } from 'node:crypto';
import type { Answer } from '@skerry/replica';
import { expect, onTestFinished, test } from 'vitest';
import { HttpApiHarness } from '../testing/http-api-harness.ts';

const applied: Answer = { kind: 'key', valid: true, timeout: false, value: null, version: null, outcome: 'applied' };
const reused: Answer = { kind: 'error', code: 'IDEMPOTENCY_KEY_REUSED', detail: 'reused' };
const body = '{"add": 1}';
const fingerprintOf08 = createHash('sha256')
  .update(`["POST","/v1/counter/*",[["expiresIn","1h"]],null,null]${body}`)
  .digest('hex')
  .slice(0, 32);

test.each([
  [8, 1],
  [9, 2],
])('at cluster version 0.%i, try %i has the fingerprint that release 0.8 records', async (clusterVersion, tries) => {
  const harness = new HttpApiHarness(({ id }) => (id?.idempotency?.fingerprint === fingerprintOf08 ? applied : reused));
  onTestFinished(() => harness.api.terminate());
  harness.clusterVersion = clusterVersion;
  const headers = { 'idempotency-key': 'once', 'content-type': 'application/json' };
  const { status } = await harness.call('POST', '/v1/counter/n?expiresIn=1h', { body, headers });
  expect([status, harness.requests.length]).toEqual([200, tries]);
});
