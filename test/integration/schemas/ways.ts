import type { Client } from '@skerry/client';
import { skerry } from '../../support/harness/in-process.ts';

/** One node, through each of its APIs. */
export interface Target {
  /** Pinned to the node. */
  readonly db: Client;
  readonly clientUrl: string;
  readonly etcdUrl: string;
  readonly consulUrl: string;
  readonly consulSession: string;
  /** A value that the schema accepts. */
  readonly valid: string;
  /** A write that takes longer is `unavailable`. */
  readonly timeoutMs: number;
}

/** `refused` is the API's own error for a violation. An unexpected response is returned as its text. */
type Outcome = 'accepted' | 'refused' | 'unavailable' | `unexpected: ${string}`;

export interface Way {
  readonly name: string;
  readonly api: 'client' | 'http' | 'cli' | 'etcd' | 'consul';
  /** What happens without a quorum. `writes`: it works. `waits`: it reads before it writes. Default: only violations get a response. */
  readonly withoutQuorum?: 'writes' | 'waits';
  /** It writes another type than a register, so its control is a key without a schema. */
  readonly isTyped?: true;
  /** It writes the key's previous value. */
  readonly isRollback?: true;
  readonly write: (target: Target, key: string, value: string) => Promise<Outcome>;
}

type Details = Pick<Way, 'withoutQuorum' | 'isTyped' | 'isRollback'>;
type Call = { readonly blocking: false; readonly timeoutMs: number };
type Request = readonly [method: string, path: string, body: string | object];

/** Every refusal names the schema. */
const violation = /\(schema \\*"app(?:\/\*\*)?\\*"\)/;
/** An invalid value may contain this word, and then no refusal may. */
export const password = 'hunter2';
const quorumless = { withoutQuorum: 'writes' } as const;
const rollback = { withoutQuorum: 'waits', isRollback: true } as const;

function refusal(text: string): Outcome {
  return text.includes(password) ? `unexpected: ${text}` : 'refused';
}

function client(
  name: string,
  send: (
    db: Client,
    write: { key: string; value: string; valid: string },
    call: Call,
  ) => Promise<{ valid: boolean; timeout: boolean }>,
  details: Details = {},
): Way {
  const write: Way['write'] = async ({ db, timeoutMs, valid }, key, value) => {
    try {
      const response = await send(db, { key, value, valid }, { blocking: false, timeoutMs });
      return response.valid ? 'accepted' : response.timeout ? 'unavailable' : `unexpected: ${JSON.stringify(response)}`;
    } catch (error) {
      const failure = error as Error & { code?: string; definite?: boolean };
      if (failure.code === 'SCHEMA_VIOLATION' && failure.definite === true && violation.test(failure.message))
        return refusal(failure.message);
      return failure.code === 'TIMEOUT' ? 'unavailable' : `unexpected: ${failure.message}`;
    }
  };
  return { name: `client ${name}`, api: 'client', write, ...details };
}

const ports = {
  http: { url: ({ clientUrl }: Target) => clientUrl.replace(/^ws/, 'http'), status: 422, text: /SCHEMA_VIOLATION/ },
  // 3 is INVALID_ARGUMENT.
  etcd: { url: ({ etcdUrl }: Target) => etcdUrl, status: 400, text: /"code": ?3\b/ },
  consul: { url: ({ consulUrl }: Target) => consulUrl, status: 400, text: violation },
};

function port(
  name: `${keyof typeof ports} ${string}`,
  requestOf: (key: string, value: string, target: Target) => Request,
  details: Details = {},
): Way {
  const api = name.split(' ')[0] as keyof typeof ports;
  const write: Way['write'] = async (target, key, value) => {
    const [method, path, body] = requestOf(key, value, target);
    const init = {
      method,
      headers: { 'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json' },
      body: typeof body === 'string' ? body : JSON.stringify(body),
      signal: AbortSignal.timeout(target.timeoutMs),
    };
    const response = await fetch(ports[api].url(target) + path, init).catch((error: unknown) => {
      if (init.signal.aborted) return null;
      throw error;
    });
    if (response === null) return 'unavailable';
    const text = await response.text();
    if (response.ok && text.trim() !== 'false') return 'accepted';
    if (response.status === ports[api].status && ports[api].text.test(text) && violation.test(text))
      return refusal(text);
    return response.status >= 500 && /leader|quorum|time/i.test(text) ? 'unavailable' : `unexpected: ${text}`;
  };
  return { name, api, write, ...details };
}

/** `refusedCode` is the exit code of a violation. Standard input has the key and its value as JSON Lines. */
function cli(
  name: string,
  { words, refusedCode }: { words: (key: string) => string[]; refusedCode: number },
  details: Details = {},
): Way {
  const write: Way['write'] = async ({ clientUrl, timeoutMs }, key, value) => {
    const input = `${JSON.stringify({ key, value })}\n`;
    const { code, err } = await skerry(clientUrl, ['kv', ...words(key), '--timeout', String(timeoutMs)], { input });
    if (code === refusedCode && err.includes(`SCHEMA_VIOLATION: ${key}`)) return refusal(err);
    return code === 0 ? 'accepted' : code === 3 ? 'unavailable' : `unexpected: ${code} ${err}`;
  };
  return { name: `cli ${name}`, api: 'cli', write, ...details };
}

const etcdPut = (key: string, value: string): object => ({ key: btoa(key), value: btoa(value) });

/* oxlint-disable unicorn/no-thenable -- `then` is the success branch of a transaction. */
export const ways: readonly Way[] = [
  client('set', (db, { key, value }, call) => db.set(key, value, call)),
  client(
    'quorum-less set',
    (db, { key, value }, call) => db.set(key, value, { ...call, consistent: false }),
    quorumless,
  ),
  client('swap', (db, { key, value }, call) => db.swap(key, value, null, call)),
  client('txn then', (db, { key, value }, call) => db.txn({ then: [{ set: key, value }] }, call)),
  client('txn else', (db, { key, value }, call) =>
    db.txn({ if: [{ key, value: 'other' }], else: [{ set: key, value }] }, call),
  ),
  client('txn with an unused branch', (db, { key, value, valid }, call) =>
    db.txn({ then: [{ set: key, value: valid }], else: [{ set: key, value }] }, call),
  ),
  client('counter', (db, { key }, call) => db.counter(key).add(1, call), { isTyped: true }),
  client('rollback', (db, { key }, call) => db.rollback(key, call), rollback),
  port('http put', (key, value) => ['PUT', `/v1/kv/${key}`, value]),
  port('http quorum-less put', (key, value) => ['PUT', `/v1/kv/${key}?consistent=false`, value], quorumless),
  port('http swap', (key, newValue) => ['POST', `/v1/kv/${key}/swap`, { newValue, oldValue: null }]),
  port('http txn', (key, value) => ['POST', '/v1/txn', { then: [{ set: key, value }] }]),
  port('http document', (key) => ['PATCH', `/v1/doc/${key}`, { a: 1 }], { isTyped: true, withoutQuorum: 'waits' }),
  port('etcd put', (key, value) => ['POST', '/v3/kv/put', etcdPut(key, value)]),
  port('etcd nested txn', (key, value) => [
    'POST',
    '/v3/kv/txn',
    { success: [{ request_txn: { success: [{ request_put: etcdPut(key, value) }] } }] },
  ]),
  port('consul put', (key, value) => ['PUT', `/v1/kv/${key}`, value]),
  port('consul cas', (key, value) => ['PUT', `/v1/kv/${key}?cas=0`, value]),
  port('consul acquire', (key, value, { consulSession }) => ['PUT', `/v1/kv/${key}?acquire=${consulSession}`, value]),
  port('consul txn', (Key, value) => ['PUT', '/v1/txn', [{ KV: { Verb: 'set', Key, Value: btoa(value) } }]]),
  cli('import', { words: () => ['import', '-', '--plain'], refusedCode: 4 }),
  cli('quorum-less import', { words: () => ['import', '-', '--plain', '--local'], refusedCode: 4 }, quorumless),
  cli('rollback', { words: (key) => ['rollback', key], refusedCode: 2 }, rollback),
];
