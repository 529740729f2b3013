import { randomChance, randomInt, randomPick, SeededRandom, type Random } from '@skerry/base';

/**
 * One HTTP request. The path and the body can contain two placeholders, which each server's driver fills in from that server's
 * earlier responses: `<session N>` is the ID of the Nth session, and `<index HEX>` is the last `ModifyIndex` seen for a key.
 */
export interface Call {
  readonly method: string;
  readonly path: string;
  readonly body?: string;
  /** The number of the session that this call creates if it succeeds. */
  readonly creates?: number;
}

export const nodeName = 'region-1-1';
export const datacenter = 'region-1';

/** Each round has its own keys and sessions, and ends long before a lock delay or a TTL does. No result depends on timing. */
const callsPerRound = 150;
const names = ['a', 'a/', 'a/b', 'a/b/c', 'a/c', 'ab', 'b', 'b-1', 'c d', 'é', '\uff5e', '😀', 'q"\\<&>?#%+'];
const prefixes = ['', 'a', 'a/', 'a/b', 'a/b/', 'b', 'c', 'é', 'none'];
const unknownSession = '00000000-0000-0000-0000-000000000001';
const malformedSessions = ['', 'x', 'zzzzzzzz-0000-0000-0000-000000000001', '0'.repeat(36)];
const flagValues = ['0', '1', '42', '3304740253564472344', '18446744073709551615'];
const badNumbers = ['', 'x', '-1', '1.5', '0x10', '18446744073709551616'];
const unreachedIndex = '1099511627776';

const readOptions = [
  ['stale', 'consistent', 'cached', 'leader', 'pretty', 'max_stale=5s', `dc=${datacenter}`, 'dc=', 'token=any'],
  ['index=0', 'index=', 'wait=1h', `index=${unreachedIndex}&wait=1ms`, `index=${unreachedIndex}&wait=0.1ms&stale`],
  ['stale&consistent', 'cached&consistent', 'max_stale=x', 'index=x', 'index=-1', 'wait=5', 'dc=nowhere', 'ns=a'],
].flat();

const badTtls = ['"9.9s"', '"25h"', '"-1s"', '"10"', '"x"', '"10d"', '10'].map((json) => `"TTL":${json}`);
const sessionFields = [
  [
    '"TTL":"10s"',
    '"ttl":"10.0s"',
    '"TTL":"1h30m"',
    '"TTL":"24h"',
    '"TTL":"0s"',
    '"TTL":"0"',
    '"TTL":""',
    '"TTL":null',
    ...badTtls,
  ],
  [
    '"LockDelay":5',
    '"LockDelay":5000',
    '"lockdelay":"1ms"',
    '"LockDelay":"100s"',
    '"LockDelay":null',
    '"LockDelay":"x"',
  ],
  ['"Behavior":"delete"', '"behavior":"release"', '"Behavior":""', '"Behavior":"x"', '"Behavior":true'],
  [
    '"Name":"é <\\"x\\">"',
    '"Name":3',
    `"Node":"${nodeName}"`,
    '"Node":""',
    '"Node":"elsewhere"',
    '"Other":1',
    '"ID":"x"',
  ],
  ['"Checks":[]', '"checks":["serfHealth"]', '"NodeChecks":[]', '"NodeChecks":["serfHealth"]', '"NodeChecks":null'],
];

const oddTransactions = [
  ['', 'null', '[]', '{}', '7', '[{}]', '[{"KV":null}]', '[{"KV":{}}]', '[{"Other":1}]', '[{"KV":[]}]', '[3]'],
  [
    '"Value":"!!"',
    '"Value":"eA"',
    '"Value":"eA=x"',
    '"Flags":"1"',
    '"Flags":-1',
    '"Index":1.5',
    '"Session":1',
    '"other":1',
  ].map((field) => `[{"KV":{"Verb":"set","Key":"odd",${field}}}]`),
  `[${Array.from({ length: 65 }, () => '{"KV":{"Verb":"get","Key":"odd"}}').join(',')}]`,
].flat();

const otherRequests = [
  ['GET /v1/kv/', 'PUT /v1/kv/', 'DELETE /v1/kv/', 'GET /v1/kv', 'POST /v1/kv/a', 'HEAD /v1/kv/a', 'OPTIONS /v1/kv/a'],
  ['GET /v1/kv//a?raw', 'PUT /v1/kv/a//b/', 'GET /v1/kv/a/../b', 'DELETE /v1/kv/a/./b', 'GET /v1/kv/a%2F%2Fb%20c'],
  ['GET /v1/kv/?keys', 'GET /v1/kv/?recurse', 'GET /v1/kv/?keys&separator=/', 'GET /v1/txn', 'PUT /v1/txn?index=x'],
  ['GET /v1/session/create', 'PUT /v1/session/list', 'GET /v1/session/node/', 'GET /v1/session/node/elsewhere'],
  ['PUT /v1/session/create?dc=nowhere', 'GET /v1/session/list?dc=nowhere', 'GET /v1/session/list?wait=x'],
  ['GET /v1/catalog/datacenters', 'GET /v1/status/peers?dc=nowhere', 'PUT /v1/status/leader'],
].flat();

const readVerbs = ['get', 'get-tree', 'check-index', 'check-session', 'check-not-exists'];
const writeVerbs = ['set', 'set', 'set', 'cas', 'lock', 'lock', 'unlock', 'delete', 'delete-cas', 'delete-tree'];

/** The same seed always gives the same calls. */
export function generateCalls(seed: number, count: number): Call[] {
  const random = new SeededRandom(seed);
  const calls: Call[] = [];
  while (calls.length < count) new Round(random, calls).generate();
  return calls.slice(0, count);
}

class Round {
  readonly #random: Random;
  readonly #calls: Call[];
  readonly #root: string;
  /** The sessions of this round. Some of them have been destroyed. */
  readonly #sessions: string[] = [];
  /** Keys and sessions of recent lock attempts, so that releases often match. */
  readonly #locks: { readonly key: string; readonly session: string }[] = [];
  #writes = 0;

  constructor(random: Random, calls: Call[]) {
    this.#random = random;
    this.#calls = calls;
    this.#root = `r${calls.length}/`;
  }

  generate(): void {
    const weighted: readonly (readonly [number, () => void])[] = [
      [14, () => this.#add('GET', this.#keyPath(this.#key(), this.#pick(['', '', '', 'raw']), this.#readOption()))],
      [12, () => this.#list()],
      [12, () => this.#put('')],
      [7, () => this.#conditional((key, cas) => this.#put(cas, key))],
      [9, () => this.#acquire()],
      [5, () => this.#release()],
      [3, () => this.#add('DELETE', this.#keyPath(this.#key()))],
      [3, () => this.#conditional((key, cas) => this.#add('DELETE', this.#keyPath(key, cas)))],
      [1, () => this.#add('DELETE', this.#keyPath(this.#prefix(), 'recurse'))],
      [18, () => this.#transaction()],
      [2, () => this.#createSession()],
      [2, () => this.#add('PUT', `/v1/session/destroy/${this.#session()}`)],
      [4, () => this.#inspectSession()],
      [2, () => this.#createOddSession()],
      [6, () => this.#oddRequest()],
    ];
    const actions = weighted.flatMap(([weight, action]) => Array.from({ length: weight }, () => action));
    const end = this.#calls.length + callsPerRound;
    this.#createSession();
    this.#createSession();
    while (this.#calls.length < end) this.#pick(actions)();
    for (const session of this.#sessions) this.#add('PUT', `/v1/session/destroy/${session}`);
    this.#add('GET', this.#keyPath(this.#root, 'recurse'));
    this.#add('DELETE', this.#keyPath(this.#pick([this.#root, '']), 'recurse'));
  }

  #list(): void {
    const separator = `${this.#pick(['separator', 'seperator'])}=${this.#pick(['/', '/', 'b', '/b', ''])}`;
    const mode = this.#pick(['recurse', 'recurse', 'recurse=false&raw', 'keys', 'keys&recurse', `keys&${separator}`]);
    this.#add('GET', this.#keyPath(this.#prefix(), mode, this.#readOption()));
  }

  #put(condition: string, key = this.#key()): void {
    const { value, flags } = this.#content();
    this.#add('PUT', this.#keyPath(key, condition, flags === null ? '' : `flags=${flags}`), value);
  }

  #conditional(write: (key: string, cas: string) => void): void {
    const key = this.#key();
    write(key, `cas=${this.#index(key)}`);
  }

  #acquire(): void {
    const lock = { key: this.#key(), session: this.#session() };
    this.#locks.push(lock);
    this.#put(`acquire=${lock.session}`, lock.key);
  }

  #release(): void {
    const { key, session } = this.#recentLock();
    this.#put(`release=${session}`, key);
  }

  #transaction(): void {
    const verbs = this.#pick([
      readVerbs,
      writeVerbs,
      [...readVerbs, ...writeVerbs],
      ['set', 'get', 'get-tree', 'delete'],
    ]);
    const written = new Set<string>();
    const fields = Array.from({ length: this.#pick([1, 1, 2, 2, 3, 4, 8]) }, () =>
      this.#operation(this.#chance(0.01) ? 'unheard-of' : this.#pick(verbs), written),
    );
    const rename = (name: string): string => (this.#chance(0.1) ? name.toLowerCase() : name);
    const operations = fields.map((operation) => {
      const members = Object.entries(operation).map(([name, json]) => `"${rename(name)}":${json}`);
      return `{"${rename('KV')}":{${members.join(',')}}}`;
    });
    const option = this.#chance(0.1) ? `?${this.#pick(['stale', 'consistent', 'dc=nowhere', 'pretty'])}` : '';
    this.#add('PUT', `/v1/txn${option}`, `[${operations.join(',')}]`);
  }

  /** The fields of one operation, as JSON. */
  #operation(verb: string, written: Set<string>): Record<string, string> {
    const lock = verb === 'lock' ? { key: this.#key(), session: this.#session() } : this.#recentLock();
    const usesSession = ['lock', 'unlock', 'check-session'].includes(verb);
    const named = usesSession ? lock.key : verb.endsWith('-tree') ? this.#prefix() : this.#key();
    // This check would report the index of a transaction that fails. Consul skips that index, so it has no rank in common.
    if (verb === 'check-index' && written.has(named)) return this.#operation('get', written);
    // Consul 1.7.3 can crash later if a transaction deletes a tree after another write.
    if (verb === 'delete-tree' && written.size > 0) return this.#operation('delete', written);
    if (writeVerbs.includes(verb)) written.add(named);
    const fields: Record<string, string> = { Verb: `"${verb}"`, Key: JSON.stringify(this.#chance(0.01) ? '' : named) };
    if (usesSession) fields['Session'] = `"${lock.session}"`;
    if (verb === 'lock') this.#locks.push(lock);
    if (['cas', 'delete-cas', 'check-index'].includes(verb)) fields['Index'] = this.#index(named);
    if (['set', 'cas', 'lock', 'unlock'].includes(verb)) {
      const { value, flags } = this.#content();
      fields['Value'] = `"${Buffer.from(value).toString('base64')}"`;
      if (flags !== null) fields['Flags'] = flags;
    }
    return fields;
  }

  #createSession(): void {
    const fields = [
      `"Name":"session ${this.#calls.length}"`,
      `"Behavior":"${this.#pick(['release', 'release', 'delete'])}"`,
      `"LockDelay":"${this.#pick(['0s', '0s', '60s'])}"`,
      `"TTL":"${this.#pick(['', '1h'])}"`,
    ];
    this.#sessions.push(this.#create(`{${fields.join(',')}}`));
  }

  /** These sessions can have short TTLs and lock delays, so they take no locks and are destroyed immediately. */
  #createOddSession(): void {
    const fields = sessionFields.filter(() => this.#chance(0.35)).map((group) => this.#pick(group));
    const session = this.#create(this.#chance(0.1) ? this.#pick(['', 'null']) : `{${fields.join(',')}}`);
    this.#add('GET', `/v1/session/info/${session}`);
    this.#add('PUT', `/v1/session/destroy/${session}`);
  }

  #create(body: string): string {
    const creates = this.#calls.length;
    this.#calls.push({ method: 'PUT', path: '/v1/session/create', body, creates });
    return `<session ${creates}>`;
  }

  #inspectSession(): void {
    if (this.#chance(0.3)) return this.#add('PUT', `/v1/session/renew/${this.#session()}`);
    const path = this.#pick([`info/${this.#session()}`, `info/${this.#session()}`, 'list', `node/${nodeName}`]);
    this.#add('GET', `/v1/session/${path}?${this.#readOption()}`);
  }

  #oddRequest(): void {
    const bad = this.#pick(badNumbers);
    const [method = '', path = ''] = this.#pick(otherRequests).split(' ');
    this.#pick([
      () => this.#add(method, path),
      () => this.#add(method, path),
      () => this.#add('PUT', '/v1/txn', this.#pick(oddTransactions)),
      () => this.#put(this.#pick([`cas=${bad}`, 'cas=1&acquire=x', 'release=y&acquire=a+b', 'dc=nowhere', 'wait=x'])),
      () => this.#add('PUT', this.#keyPath(this.#key(), `flags=${bad}`), 'refused'),
      () => this.#add('DELETE', this.#keyPath(this.#key(), this.#pick([`cas=${bad}`, 'recurse&cas=1', 'dc=nowhere']))),
    ])();
  }

  /** No two writes are equal, because Consul does not count an equal write as a change. */
  #content(): { readonly value: string; readonly flags: string | null } {
    const unique = 1_000 + ++this.#writes;
    if (this.#chance(0.08)) return { value: '', flags: String(unique) };
    const tail = this.#pick(['', '', 'é😀', '\u0000\u0001', 'x'.repeat(randomInt(this.#random, 1, 2_000))]);
    return { value: `v${unique}${tail}`, flags: this.#chance(0.3) ? this.#pick(flagValues) : null };
  }

  /** Usually reads the key first, so that the index is current. */
  #index(key: string): string {
    if (this.#chance(0.3)) return this.#pick(['0', '0', unreachedIndex, '18446744073709551615']);
    if (this.#chance(0.7)) this.#add('GET', this.#keyPath(key));
    return `<index ${Buffer.from(key).toString('hex')}>`;
  }

  #recentLock(): { readonly key: string; readonly session: string } {
    if (this.#locks.length > 0 && this.#chance(0.75)) return this.#pick(this.#locks.slice(-4));
    return { key: this.#key(), session: this.#session() };
  }

  #session(): string {
    if (this.#chance(0.08)) return this.#pick([unknownSession, unknownSession, ...malformedSessions]);
    return this.#pick(this.#sessions.slice(-3));
  }

  #readOption(): string {
    return this.#chance(0.3) ? this.#pick(readOptions) : '';
  }

  #key(): string {
    return this.#root + this.#pick(this.#chance(0.5) ? names.slice(0, 4) : names);
  }

  #prefix(): string {
    return this.#root + this.#pick(prefixes);
  }

  #keyPath(key: string, ...parameters: string[]): string {
    const query = parameters.filter((parameter) => parameter !== '').join('&');
    return `/v1/kv/${key.split('/').map(encodeURIComponent).join('/')}${query === '' ? '' : `?${query}`}`;
  }

  #add(method: string, path: string, body?: string): void {
    this.#calls.push(body === undefined ? { method, path } : { method, path, body });
  }

  #pick<T>(list: readonly T[]): T {
    return randomPick(this.#random, list);
  }

  #chance(probability: number): boolean {
    return randomChance(this.#random, probability);
  }
}
