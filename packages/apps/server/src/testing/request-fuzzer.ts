import {
  clientId,
  nodeId,
  randomChance,
  randomHex,
  randomInt,
  randomPick,
  regionId,
  replicaId,
  replicaIdMax,
  type Random,
} from '@skerry/base';
import {
  changeFields,
  isRead,
  isWrite,
  valueTypes,
  expiresAtMsMax,
  expiresInMsMax,
  type Condition,
  type ProgramStep,
  type RequestMessage,
  type Expiry,
} from '@skerry/protocol';

type Operation = RequestMessage['operation'];
type Generators = { readonly [Kind in Operation['kind']]: () => Omit<Extract<Operation, { kind: Kind }>, 'kind'> };

export interface FuzzerEnvironment {
  readonly region: string;
  readonly members: readonly string[];
  /** A loopback port that the test owns. Nodes dial committed addresses, so no address may lead anywhere else. */
  readonly port: number;
}

const huge = Number.MAX_SAFE_INTEGER;

/** Generates requests that the protocol accepts, with extreme and contradictory values. */
export class RequestFuzzer {
  readonly #random: Random;
  readonly #surroundings: FuzzerEnvironment;
  readonly #generators: Generators;
  readonly #clients: readonly string[];
  #sequence = 0;

  constructor(random: Random, surroundings: FuzzerEnvironment) {
    this.#random = random;
    this.#surroundings = surroundings;
    this.#generators = this.#makeGenerators();
    const now = Date.now().toString(16).padStart(12, '0');
    this.#clients = [now, now, now, '0'.repeat(12), 'f'.repeat(12)].map((birth) => birth + randomHex(random, 10));
  }

  get kinds(): Operation['kind'][] {
    return Object.keys(this.#generators) as Operation['kind'][];
  }

  request(requestId: number, kind: Operation['kind']): RequestMessage {
    const operation = { kind, ...this.#generators[kind]() } as Operation;
    const request = { kind: 'request', requestId, operation, timeoutMs: this.#pick(null, 0, 1, 200, huge) } as const;
    if (isWrite(operation)) {
      const sequence = this.#rarely(() => this.#positive(), ++this.#sequence);
      const answeredBelow = this.#rarely(() => this.#positive(), 1);
      // A session with an absurd sequence number rejects later writes, so most requests start a new one.
      const client = this.#rarely(() => this.#pick(...this.#clients), this.#newClient());
      return { ...request, id: { client: clientId(client), sequence, answeredBelow, retry: this.#flag() } };
    }
    if (!isRead(operation) || !randomChance(this.#random, 0.2)) return request;
    const positions = this.#few(() => ({ origin: this.#replica(), sequence: this.#count() }));
    const dots = this.#few(() => ({ replica: this.#replica(), sequence: this.#count() }));
    return { ...request, after: { positions, dots } };
  }

  /** The type requires an entry for every operation. */
  #makeGenerators(): Generators {
    const { region, members } = this.#surroundings;
    const key = (): string => this.#key();
    const prefix = (): string => this.#pick(key(), this.#text());
    const limit = (): number => this.#rarely(() => this.#positive(), 10);
    const lease = (): string => this.#pick('l', '.', 'l'.repeat(64));
    const leased = (): { lease?: string } => this.#rarely<{ lease?: string }>(() => ({ lease: lease() }), {});
    const expiry = () =>
      this.#pick<Expiry[]>(
        { kind: 'never' },
        { kind: 'in', ms: this.#pick(1, 50, expiresInMsMax) },
        { kind: 'at', ms: this.#pick(1, expiresAtMsMax) },
      );
    const expiring = (): object => this.#pick({}, { expiry: expiry() });
    const access = () => ({ key: key(), consistent: this.#flag() });
    const past = () => ({ ...access(), prefix: this.#flag(), limit: limit() });
    const explained = (): object => this.#rarely<object>(() => ({ message: this.#text() }), {});
    const copies = (name: 'r' | 'w'): object => this.#rarely<object>(() => ({ [name]: this.#positive() }), {});
    const value = (): Uint8Array | null => this.#pick(null, this.#bytes());
    const stranger = () => nodeId(this.#pick('d', 'e', 'n'.repeat(64)));
    const node = () => this.#pick(stranger(), nodeId(this.#pick(...members)));
    const someRegion = () => regionId(this.#pick(region, 'south', 'r'.repeat(64)));
    const partition = (): number => this.#pick(0, 1, 2, 65_535);
    const step = () =>
      this.#pick(
        { kind: 'get', key: key() } as const,
        { kind: 'delete', key: key() } as const,
        { kind: 'set', key: key(), value: this.#bytes(), ...leased() } as const,
      );
    const compare = () =>
      this.#pick(
        { kind: 'value', key: key(), equals: value() } as const,
        {
          kind: 'version',
          key: key(),
          relation: this.#pick('<', '=', '>'),
          version: this.#pick(null, this.#text()),
        } as const,
      );
    const interval = () => ({ key: prefix(), ...this.#pick({}, {}, { end: prefix() }) });
    const decimal = (): string => this.#pick('0', '18446744073709551615', this.#text());
    const condition = (): Condition => ({
      interval: interval(),
      relation: this.#pick('=', '!=', '<', '>'),
      operand: this.#pick(
        { kind: 'value', value: this.#bytes() },
        { kind: 'modRevision', number: this.#pick(this.#count(), -huge) },
        { kind: 'leaseNumber', decimal: decimal() },
        { kind: 'session', session: this.#text() },
      ),
    });
    const programStep = (depth: number): ProgramStep => {
      const branch = (): ProgramStep[] => (depth === 0 ? [] : this.#few(() => programStep(depth - 1)));
      return this.#pick<(() => ProgramStep)[]>(
        () => ({
          kind: 'read',
          read: { ...interval(), ...this.#pick({}, { revision: this.#pick(2, this.#count()) }) },
        }),
        () => ({ kind: 'put', key: key(), value: value(), ...leased(), ...this.#pick({}, { flags: decimal() }) }),
        () => ({ kind: 'delete', interval: interval(), report: 'previous' }),
        () => ({ kind: 'assert', condition: condition() }),
        () => ({
          kind: 'lock',
          action: this.#pick('acquire', 'release'),
          key: key(),
          value: this.#bytes(),
          session: lease(),
        }),
        () => ({ kind: 'branch', conditions: this.#few(condition), then: branch(), otherwise: branch() }),
      )();
    };
    const member = () => ({
      // Replacing or removing real members is a valid way to take a region down.
      ...(this.#flag()
        ? { node: stranger(), replica: this.#pick(null, this.#replica()) }
        : { node: node(), replica: null }),
      peerUrl: this.#address('ws'),
      clientUrl: this.#address('ws'),
      adminUrl: this.#address('http'),
      learner: this.#flag(),
    });
    const handle = (write: string): string => this.#rarely(() => this.#text(), `${region}:${partition()}:${write}`);
    const position = (): string => this.#count().toString(36);
    return {
      get: () => ({ ...access(), ...copies('r') }),
      read: () => ({ ...access(), ...copies('r'), type: this.#pick(...Object.keys(valueTypes)) as never }),
      list: () => ({
        prefix: prefix(),
        after: this.#rarely(key, ''),
        limit: limit(),
        consistent: this.#flag(),
        keysOnly: this.#flag(),
      }),
      conflicts: () => ({
        prefix: prefix(),
        limit: limit(),
        before: this.#pick(this.#text(), `${partition()}:${this.#count()}`),
      }),
      history: () => ({
        ...past(),
        ...this.#pick(
          {},
          { sinceMs: this.#count() },
          { before: this.#pick(this.#text(), `${partition()}:${this.#count()}:1_2`) },
        ),
      }),
      range: () => ({
        ...past(),
        after: this.#rarely(key, ''),
        changedOnly: this.#flag(),
        ...this.#pick({}, { revision: this.#pick(2, this.#count()) }, { timeMs: this.#count() }),
        ...this.#pick({}, { select: {} }, { select: { limit: limit() }, end: prefix() }),
      }),
      changes: () => ({
        key: prefix(),
        ...this.#pick({}, { end: prefix() }),
        ...this.#pick({}, { fromRevision: this.#pick(2, this.#count()) }, { progressEveryMs: this.#positive() }),
      }),
      compact: () => ({ key: '', revision: this.#pick(2, this.#count()) }),
      program: () => ({ steps: this.#few(() => programStep(2)), consistent: this.#rarely(() => false, true) }),
      purge: () => ({ key: key() }),
      validate: () => ({ entries: this.#few(() => ({ key: key(), value: value() })) }),
      historyStatus: () => ({}),
      finalizeUpgrade: () => ({}),
      setHistory: () => ({ enabled: this.#rarely(() => false, true) }),
      set: () => ({ ...access(), ...copies('w'), ...leased(), ...explained(), ...expiring(), value: this.#bytes() }),
      delete: () => ({ ...access(), ...copies('w') }),
      expire: () => ({ ...access(), ...copies('w'), expiry: expiry() }),
      update: () => ({ ...access(), ...expiring(), ...copies('w'), change: this.#change() as never }),
      restore: () => ({
        key: key(),
        changes: this.#few(() => this.#change() as never),
        mode: this.#pick('create', 'update', 'replace', 'stage'),
        ...this.#pick({}, { upload: { id: 1, part: this.#pick(0, 1, this.#count()) } }),
        ...expiring(),
      }),
      swap: () => ({ key: key(), newValue: value(), oldValue: value(), ...leased() }),
      txn: () => ({ compares: this.#few(compare), then: this.#few(step), otherwise: this.#few(step) }),
      leaseGrant: () => ({
        lease: lease(),
        ttlMs: this.#pick(1, 60_000, this.#positive()),
        ...this.#pick(
          { key: key() },
          { key: '' },
          {
            key: '',
            session: {
              behavior: this.#pick('release' as const, 'delete' as const),
              lockDelayMs: this.#count(),
              description: this.#text(),
            },
          },
        ),
      }),
      leases: () => ({
        name: this.#pick('', lease(), this.#text()),
        prefix: this.#flag(),
        after: this.#rarely(key, ''),
        limit: limit(),
        consistent: this.#flag(),
      }),
      leaseKeepAlive: () => ({ key: key(), lease: lease() }),
      leaseRevoke: () => ({ key: key(), lease: lease() }),
      renewLeases: () => ({ key: key(), leases: this.#few(lease) }),
      receipt: () => ({
        receipt: handle(`${this.#replica().toString(16).padStart(12, '0')}-${this.#positive()}`),
        wait: this.#flag(),
      }),
      resolve: () => ({ ticket: handle(`${this.#pick(...this.#clients)}:${this.#positive()}`) }),
      watch: () => ({
        key: prefix(),
        prefix: this.#flag(),
        cursor: this.#pick(null, '', this.#text(), `${region}:${position()}.${position()}`),
      }),
      status: () => ({}),
      regions: () => ({}),
      voters: () => ({}),
      lockRegions: () => ({}),
      setLockRegion: () => ({ prefix: prefix(), region: this.#pick(null, 'any' as never, someRegion()) }),
      replicated: () => ({}),
      forceVoters: () => ({ region: someRegion(), voting: this.#pick(true, false) }),
      transferLeadership: () => ({ partition: this.#pick(null, partition()), to: this.#pick(null, node()) }),
      changeMembers: () => ({ add: this.#few(member), remove: this.#rarely(() => this.#few(stranger), []) }),
      splitPartitions: () => ({ count: this.#pick(1, 2, 3, 65_537, 2 ** 32, 2 ** 52, huge) }),
      addNonVoter: () => ({ region: someRegion(), urls: this.#few(() => this.#address('ws')) }),
      setVoting: () => ({ region: someRegion(), voting: this.#pick(true, false) }),
      addRegion: () => ({ region: someRegion(), urls: this.#few(() => this.#address('ws')) }),
      evictRegion: () => ({ region: someRegion() }),
      removeRegion: () => ({ region: someRegion() }),
    };
  }

  #change(): object {
    const [name, fields] = this.#pick(...changeFields);
    const [type, action] = name.split('.');
    const values: Readonly<Record<string, () => unknown>> = {
      bytes: () => this.#bytes(),
      chunk: () => this.#bytes(),
      byteStrings: () => this.#few(() => this.#bytes()),
      chunks: () => this.#few(() => this.#bytes()),
      integer: () => this.#pick(0, this.#positive(), -this.#positive()),
      count: () => this.#count(),
      amount: () => this.#positive(),
      boolean: () => this.#flag(),
      context: () => this.#text(),
      jsonObject: () => {
        const field = JSON.stringify({ [this.#text()]: this.#text() });
        const odd = ['{}', '[]', '{"a":1e999}', '{"\\ud800":1}', `{"a":${'['.repeat(5_000)}${']'.repeat(5_000)}}`];
        return this.#pick<Uint8Array[]>(Buffer.from(field), Buffer.from(this.#pick(...odd)), this.#bytes());
      },
      names: () => this.#few(() => this.#text()),
      contextOrNull: () => this.#pick(null, this.#text()),
    };
    const filled = Object.entries(fields).map(([field, kind]) => [field, values[kind]?.()]);
    return { type, ...(action === undefined ? {} : { action }), ...Object.fromEntries(filled) };
  }

  #address(scheme: string): string {
    const at = `127.0.0.1:${this.#surroundings.port}`;
    const valid = `${scheme}://${at}`;
    const invalid = ['', ' ', at, `${scheme}://`, `ftp://${at}`, `${valid}#x`, `${valid}0000`, `${scheme}://[`, '\0'];
    return this.#rarely(
      () => this.#pick(...invalid, `${valid}/${'x'.repeat(5_000)}`, `${scheme}://%zz:%@${at}/%`),
      valid,
    );
  }

  #key(): string {
    return this.#rarely(() => this.#text(), this.#pick('a', 'b', 'c', '__proto__', '\u{10ffff}', 'k'.repeat(1_024)));
  }

  #text(): string {
    const encoded = Buffer.from(this.#bytes().subarray(0, 40)).toString('base64url');
    const long = ['k'.repeat(1_025), '\u{10ffff}'.repeat(256), 'é'.repeat(1_000), 'k'.repeat(5_000)];
    return this.#pick('', '\0', '/', '../..', '-1', 'NaN', '9'.repeat(30), 'f'.repeat(28), encoded, ...long);
  }

  #bytes(): Uint8Array {
    const length = this.#pick(0, 1, 8, 40, 3_000);
    const fill = this.#pick(0, 0xff, null);
    return Uint8Array.from({ length }, () => fill ?? randomInt(this.#random, 0, 255));
  }

  #newClient(): string {
    return (this.#clients[0] ?? '').slice(0, 12) + randomHex(this.#random, 10);
  }

  #replica(): ReturnType<typeof replicaId> {
    return replicaId(this.#pick(0, 1, replicaIdMax));
  }

  #positive(): number {
    return this.#pick(1, 2, 1_000, 2 ** 31, 2 ** 32, 2 ** 48, huge - 1, huge);
  }

  #count(): number {
    return this.#pick(0, this.#positive());
  }

  #flag(): boolean {
    return randomChance(this.#random, 0.5);
  }

  #few<T>(make: () => T): T[] {
    return Array.from({ length: randomInt(this.#random, 0, 3) }, make);
  }

  /** Most fields stay valid, so that a request gets past the validation of the others. */
  #rarely<T>(make: () => T, usual: T): T {
    return randomChance(this.#random, 0.25) ? make() : usual;
  }

  #pick<const T extends readonly unknown[]>(...values: T): T[number] {
    return randomPick(this.#random, values);
  }
}
