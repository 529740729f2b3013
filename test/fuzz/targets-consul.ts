import { utf8Encode } from '../../packages/shared/base/src/index.ts';
import { ConsulError } from '../../packages/store/consul/src/errors.ts';
import { parseBase64, parseDuration, quote } from '../../packages/store/consul/src/go-text.ts';
import { stepsOf } from '../../packages/store/consul/src/kv-steps.ts';
import { parseReadOptions } from '../../packages/store/consul/src/read-options.ts';
import { detailsOf, parseSession, settingsOf } from '../../packages/store/consul/src/session-body.ts';
import { sessionIdProblem } from '../../packages/store/consul/src/session-id.ts';
import { cleanLocation, parseTarget } from '../../packages/store/consul/src/target.ts';
import { ofBytes, ofText, type Target } from './lib/target.ts';
import { parseTransaction } from '../../packages/store/consul/src/txn.ts';

const isConsulError = (error: unknown): boolean => error instanceof ConsulError;
const never = (): boolean => false;
const session = 'adf4238a-882b-9ddc-4a9d-5b6758e4159e';

const urls = [
  '/v1/kv/a%20b/%C3%A9?recurse&index=17&wait=1m30.5s&stale',
  'http://node:8500/v1/kv//a/../b/?keys&separator=/&max_stale=5s',
];
const transactions = [
  `[{"KV":{"Verb":"lock","Key":"a/é","Value":"YWI=","Flags":18446744073709551615,"Session":"${session}"}}]`,
  '[{"kv":{"verb":"cas","key":"a","value":[1,255],"index":7}},{"KV":{"Verb":"get-tree","Key":"\\u00e9"}},{"Node":null}]',
];
const sessions = [
  '{"Name":"leader","Node":"n1","TTL":"10.0s","LockDelay":"15s","Behavior":"delete","Checks":["serfHealth"]}',
  '{"lockdelay":15000000000,"nodechecks":null,"ServiceChecks":[],"Other":{"a":[true,1e3]}}',
];
const description = '{"name":"a","node":"n1","ttl":"10s","checks":["serfHealth"],"lockDelayNs":"15000000000"}';

/** The parsers of the Consul front end. */
export function consulTargets(): Target[] {
  return [
    ofText('Consul URL', urls, readUrl, isConsulError),
    ofText(
      'Consul transaction',
      transactions,
      (text) => parseTransaction(Buffer.from(text)).map(stepsOf),
      isConsulError,
    ),
    ofBytes(
      'Consul transaction as bytes',
      transactions.map((text) => utf8Encode(text)),
      parseTransaction,
      isConsulError,
    ),
    ofText('Consul session', sessions, (text) => settingsOf(parseSession(Buffer.from(text)), ['n1']), isConsulError),
    ofText('Consul session description', [description], readDescription, never),
    ofText(
      'Consul parameter',
      ['1h30m10.5s', '-.5µs', 'YWJjZA==', session],
      (text) => [parseDuration(text), parseBase64(text), sessionIdProblem(text), quote(text)],
      never,
    ),
  ];
}

function readUrl(url: string): void {
  const target = parseTarget(url);
  const location = cleanLocation(target);
  if (location !== null && !/^\/(?![/\\])/.test(location)) throw new Error(`redirects to another host: ${location}`);
  if (location !== null && cleanLocation(parseTarget(location)) !== null)
    throw new Error(`redirects again: ${location}`);
  parseReadOptions(target.query);
}

function readDescription(text: string): bigint {
  return BigInt(detailsOf({ behavior: 'release', lockDelayMs: 1, description: text }).lockDelayNs);
}
