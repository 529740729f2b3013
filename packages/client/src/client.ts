import { randomHex, type RegionId } from '@skerry/base';
import { stampFromText } from '@skerry/crdt';
import {
  parseReceipt,
  parseTicket,
  type ClientLimits,
  type ControlOperation,
  type Member,
  type Operation,
} from '@skerry/protocol';
import { answerOf, expect, mustBeApplied, promised, signalOf } from './answers.ts';
import { checkKinds, checkText } from './arguments.ts';
import { deletePrefix } from './operations/delete-prefix.ts';
import { DocumentEditor, DocumentOf, type DocumentOptions } from './crdts/document.ts';
import { SkerryError } from './errors.ts';
import type { Host, Runtime } from './host.ts';
import { itself, CallRunner, type CallDefaults, type ReadOfKey } from './operations/call-runner.ts';
import { requireFresh } from './operations/staleness.ts';
import { Lease, type LeaseOptions } from './operations/lease.ts';
import { Renewals } from './operations/renewals.ts';
import type { CallResult } from './dispatch/call-entry.ts';
import { Receipt } from './operations/receipt.ts';
import type { KnownRegion } from './connection-types.ts';
import type { Regions } from './failover/regions.ts';
import { toTxnResponse, TxnBuilder, txnOperation, type Txn, type TxnResponse } from './operations/txn.ts';
import { HistoryCalls } from './operations/history.ts';
import type { TypedCalls } from './crdts/typed.ts';
import type {
  CallOptions,
  CatchUpOptions,
  Conflict,
  ConflictPage,
  ConflictsOptions,
  DeleteOptions,
  DeletePrefixOptions,
  DeletePrefixResponse,
  Entry,
  Form,
  GetOptions,
  ListOptions,
  Page,
  ReceiptStatus,
  ReplicatedResponse,
  Response,
  SetOptions,
  SwapOptions,
  TxnOptions,
  ValueOf,
  WatchBatch,
  WatchOptions,
} from './types.ts';
import {
  checkKey,
  checkPrefix,
  checkRegion,
  formOf,
  toBytes,
  toBytesOrNull,
  toEntry,
  responseIn,
  toShown,
} from './values.ts';
import { watchBatches } from './operations/watch.ts';
import { WholeWatcher } from './operations/whole-watch.ts';
import type { WholeWatch, WholeWatchOptions } from './whole-watch-types.ts';

const listLimitDefault = 256;
/** Documents whose editor is remembered. */
const editorsMax = 1_000;

type FormOf<V extends string | Uint8Array | null> = Extract<V, Uint8Array> extends never ? 'text' : 'bytes';

/** A client whose calls all run in one region. See {@link Client.inRegion}. */
export type RegionClient = Omit<Client, 'close' | 'setHome' | 'inRegion' | 'knownRegions' | 'members'>;

/**
 * A client of a Skerry cluster, created by `connect()`. Calls can run concurrently, and the client batches those made
 * in the same event-loop iteration. A failed call rejects with a {@link SkerryError}, or with a `TypeError` if an
 * argument has the wrong type.
 */
export class Client extends HistoryCalls {
  readonly #host: Host;
  readonly #regions: Regions;
  readonly #calls: CallRunner;
  readonly #leases = new Set<Lease>();
  readonly #renewals: Renewals;
  readonly #editors = new Map<string, DocumentEditor>();
  readonly #regionClients = new Map<RegionId, Client>();
  readonly #defaults: CallDefaults;
  protected override readonly typed: TypedCalls;

  constructor(host: Host, regions: Regions, defaults: CallDefaults) {
    super();
    this.#host = host;
    this.#regions = regions;
    this.#defaults = defaults;
    this.#calls = new CallRunner(regions, defaults);
    this.#renewals = new Renewals({
      host,
      partitionCount: () => regions.welcome?.partitionCount ?? 1,
      ask: (operation, signal, region) => this.ask(operation, { signal }, region),
    });
    this.typed = {
      host,
      read: (key, type, options) => {
        const { consistent = true, r } = options;
        return this.#calls.read(
          { kind: 'read', key, type, consistent, ...(r === undefined ? {} : { r }) },
          options,
          itself,
        );
      },
      update: (key, change, options) => {
        const { consistent = true, w } = options;
        const operation = { kind: 'update' as const, key, change, consistent, ...(w === undefined ? {} : { w }) };
        return this.#calls.call(operation, options, itself);
      },
      confirm: (options) => this.#calls.confirm(options),
      watch: (key, options) => watchBatches({ regions, host }, key, options, (event) => event),
    };
  }

  /**
   * Reads a key. If the key does not exist, `valid` is true and `value` is null. With `consistent: false`, the value is
   * never older than what this client has already seen, unless `behind` is set. Rejects with `WRONG_TYPE` if the key is
   * not a register.
   */
  get<F extends Form = 'text'>(key: string, options: GetOptions<F> = {}): Promise<Response<ValueOf<F>>> {
    try {
      const { consistent = true, r, as: form = 'text' as F, revision } = options;
      checkKey(key);
      if (revision != null) return this.getAt(key, { ...options, revision });
      const operation: ReadOfKey =
        r === undefined ? { kind: 'get', key, consistent } : { kind: 'get', key, consistent, r };
      return this.#calls.read(operation, options, responseIn(form));
    } catch (error) {
      return Promise.reject(error as Error);
    }
  }

  /**
   * Writes a key. Rejects with `WRONG_TYPE` if the key holds a type other than a register.
   *
   * With `consistent: false`, the write needs no quorum. It returns a receipt once it is durable on at least one node.
   * If it times out without a response, it is `undecided` and has no ticket. Repeat the call in that case: the repeat
   * is a separate write, and the later of the two wins.
   */
  set<V extends string | Uint8Array>(
    key: string,
    value: V,
    options: SetOptions = {},
  ): Promise<Response<ValueOf<FormOf<V>>>> {
    try {
      const { consistent = true, w, lease } = options;
      const plain = { kind: 'set' as const, key: checkKey(key), value: toBytes(value), consistent };
      const operation =
        w === undefined && lease === undefined
          ? plain
          : { ...plain, ...(w === undefined ? {} : { w }), ...(lease === undefined ? {} : { lease }) };
      return this.#calls.call(
        operation,
        options,
        responseIn((typeof value === 'string' ? 'text' : 'bytes') as FormOf<V>),
      );
    } catch (error) {
      return Promise.reject(error as Error);
    }
  }

  /**
   * Writes `newValue` if the current value equals `oldValue`, as a linearizable compare-and-swap. Pass null as
   * `oldValue` to create the key only if it does not exist, or as `newValue` to delete it. On a mismatch, `valid` is
   * false, `outcome` is `refused`, and `value` is the current value.
   */
  swap<V extends string | Uint8Array | null, W extends string | Uint8Array | null>(
    key: string,
    newValue: V,
    oldValue: W,
    options: SwapOptions = {},
  ): Promise<Response<ValueOf<FormOf<V | W>>>> {
    return promised(() => {
      const { lease } = options;
      const bytes = {
        newValue: toBytesOrNull(newValue, 'newValue'),
        oldValue: toBytesOrNull(oldValue, 'oldValue'),
      };
      const form = formOf(newValue, oldValue) as FormOf<V | W>;
      return this.#calls.call(
        { kind: 'swap', key: checkKey(key), ...bytes, ...(lease === undefined ? {} : { lease }) },
        options,
        responseIn(form),
      );
    });
  }

  /** Deletes a key of any type. With `consistent: false`, the delete is a quorum-less write, as in {@link set}. */
  delete(key: string, options: DeleteOptions = {}): Promise<Response> {
    return promised(() => {
      const { consistent = true, w } = options;
      return this.#calls.call(
        { kind: 'delete', key: checkKey(key), consistent, ...(w === undefined ? {} : { w }) },
        options,
        responseIn('text'),
      );
    });
  }

  /**
   * Deletes every key that starts with `prefix`, in batches. An empty prefix requires `all: true`. The call is not
   * atomic: keys written meanwhile may survive, and an aborted or timed-out call may have deleted some keys.
   */
  deletePrefix(prefix: string, options: DeletePrefixOptions = {}): Promise<DeletePrefixResponse> {
    return deletePrefix({ db: this, calls: this.#calls, nowMs: () => this.#host.nowMs() }, prefix, options);
  }

  /** Returns a handle to the Automerge document at `key`. A new document starts as `options.initial`. */
  document<T extends object = Record<string, unknown>>(key: string, options: DocumentOptions<T> = {}): DocumentOf<T> {
    return new DocumentOf<T>(this.typed, checkKey(key), { ...options, editor: this.#editorOf(key) });
  }

  /** Lists one page of the keys that start with `prefix`, sorted by their UTF-8 bytes. */
  async list<F extends Form = 'text'>(prefix: string, options: ListOptions<F> = {}): Promise<Page<ValueOf<F>>> {
    const form = options.as ?? ('text' as F);
    const { consistent = true, after = '', keysOnly = false, limit = listLimitDefault } = options;
    const limitMax = this.#regions.welcome?.limits.listLimitMax ?? limit;
    const result = await this.ask(
      {
        kind: 'list',
        prefix: checkPrefix(prefix),
        after: checkPrefix(after, 'after'),
        limit: Math.min(limit, limitMax),
        consistent,
        keysOnly,
      },
      options,
    );
    if (result.settlement.kind === 'expired') return { entries: [], next: null, timeout: true, region: result.region };
    const { entries, next, timeout, stalenessMs } = expect(result.settlement.answer, 'list');
    if (!consistent && !timeout) requireFresh(stalenessMs, options);
    return {
      entries: entries.map((entry) => toEntry(entry, form)),
      next,
      timeout,
      region: result.region,
      ...(result.behind && !timeout ? { behind: true } : {}),
      ...(stalenessMs !== undefined && { stalenessMs }),
    };
  }

  /** Yields all entries under `prefix`, page by page, not as one snapshot. Throws `TIMEOUT` if a page times out. */
  async *entries<F extends Form = 'text'>(
    prefix: string,
    options: ListOptions<F> = {},
  ): AsyncGenerator<Entry<ValueOf<F>>, void, undefined> {
    let after: string | null = options.after ?? '';
    while (after !== null) {
      const page: Page<ValueOf<F>> = await this.list(prefix, { ...options, after });
      if (page.timeout)
        throw new SkerryError({ code: 'TIMEOUT', detail: `while listing the keys after ${JSON.stringify(after)}` });
      yield* page.behind === true ? page.entries.map((entry) => ({ ...entry, behind: true as const })) : page.entries;
      after = page.next;
    }
  }

  /** Watches a key, or a prefix with `prefix: true`. The watch resumes automatically after a disconnect. */
  watch<F extends Form = 'text'>(
    key: string,
    options: WatchOptions<F> = {},
  ): AsyncGenerator<WatchBatch<ValueOf<F>>, void, undefined> {
    const form = options.as ?? ('text' as F);
    const checked = options.prefix === true ? checkPrefix(key) : checkKey(key);
    return watchBatches({ regions: this.#regions, host: this.#host }, checked, options, (event) =>
      toEntry(event, form),
    );
  }

  /** Watches a key or several prefixes from their current state, so that each transaction arrives entirely or not at all. */
  watchWhole(targets: readonly string[], options: WholeWatchOptions = {}): WholeWatch {
    return new WholeWatcher({ regions: this.#regions, host: this.#host }, targets, options);
  }

  /** Starts building an atomic transaction: `db.txn().if(…).then(…).else(…).commit()`. */
  txn(): TxnBuilder;
  /** Runs an atomic transaction: `then` if all conditions in `if` hold, and `else` otherwise. */
  txn(txn: Txn, options?: TxnOptions): Promise<TxnResponse>;
  txn(txn?: Txn, options: TxnOptions = {}): TxnBuilder | Promise<TxnResponse> {
    return txn === undefined ? new TxnBuilder((parts, its) => this.#txn(parts, its)) : this.#txn(txn, options);
  }

  /** Waits until the home region grants a lease with a TTL of `ttlMs` milliseconds, then keeps renewing it. */
  async lease(ttlMs: number, options: LeaseOptions): Promise<Lease> {
    checkKinds(options, 'options (such as { key })');
    const id = options.id ?? randomHex(this.#host.random, 16);
    const key = checkKey(options.key);
    const granted = await this.ask({ kind: 'leaseGrant', lease: id, ttlMs, key }, signalOf(options));
    mustBeApplied(granted, 'granting the lease');
    // Another region knows nothing of it.
    const { region, sentMs } = granted;
    const lease: Lease = new Lease(
      { id, key, ttlMs },
      {
        host: this.#host,
        grantedMs: sentMs ?? this.#host.nowMs(),
        calls: {
          keepAlive: (signal) => this.#renewals.renew({ lease: id, key, region }, signal),
          revoke: async (signal) => {
            mustBeApplied(
              await this.ask({ kind: 'leaseRevoke', lease: id, key }, { signal }, region),
              'revoking the lease',
            );
          },
          onEnded: () => this.#leases.delete(lease),
        },
      },
    );
    this.#leases.add(lease);
    return lease;
  }

  /** Returns a handle for tracking a quorum-less write, given the `receipt` from its response. */
  receipt(text: string): Receipt {
    checkText(text, 'receipt');
    return new Receipt(text, async (wait, options): Promise<ReceiptStatus> => {
      const result = await this.ask(
        { kind: 'receipt', receipt: text, wait },
        options,
        parseReceipt(text)?.region ?? null,
      );
      const { state, reason = null, version, replicatedTo, timeout } = answerOf(result, 'receipt');
      const status = { state, reason, version, region: result.region };
      return { ...status, ...(replicatedTo && { replicatedTo }), ...(timeout && { timeout }) };
    });
  }

  /**
   * Waits until `regions` regions (`'majority'` by default) have everything that this session has written or read,
   * including its quorum-less writes, and everything else that the responding region has committed so far.
   */
  async replicated(options: CallOptions = {}): Promise<ReplicatedResponse> {
    checkKinds(options);
    const waiting = { ...options, regions: options.regions ?? 'majority', catchUpMs: Number.POSITIVE_INFINITY };
    const { settlement, region } = await this.ask({ kind: 'replicated' }, waiting);
    if (settlement.kind === 'expired') return { valid: false, timeout: true, replicatedTo: [], region };
    const { replicatedTo, timeout } = expect(settlement.answer, 'replicated');
    return { valid: !timeout, timeout, replicatedTo, region };
  }

  /** Waits for the outcome of an `undecided` write. Rejects with `TICKET_UNKNOWN` if the ticket has expired. */
  async resolve(ticket: string, options: { readonly signal?: AbortSignal } = {}): Promise<Response<Uint8Array>> {
    checkText(ticket, 'ticket');
    const parsed = parseTicket(ticket);
    const result = await this.ask({ kind: 'resolve', ticket }, options, parsed?.region ?? null);
    if (result.settlement.kind === 'expired') throw new SkerryError({ code: 'TIMEOUT', ticket });
    const { answer } = result.settlement;
    const outcome = 'outcome' in answer ? answer.outcome : undefined;
    if (answer.kind === 'key') return responseIn('bytes')({ ...answer, region: result.region });
    const timeout = 'timeout' in answer && answer.timeout;
    return {
      valid: outcome === 'applied',
      timeout,
      value: null,
      version: null,
      stamp: null,
      region: result.region,
      ...(outcome === undefined ? {} : { outcome }),
    };
  }

  /** Reads one page of the conflict ledger for the keys under `prefix`, newest first. */
  async conflicts<F extends Form = 'text'>(
    prefix: string,
    options: ConflictsOptions<F> = {},
  ): Promise<ConflictPage<ValueOf<F>>> {
    const form = options.as ?? ('text' as F);
    const { limit = listLimitDefault, before, ...call } = options;
    const result = await this.ask(
      { kind: 'conflicts', prefix: checkPrefix(prefix), limit, ...(before === undefined ? {} : { before }) },
      call,
    );
    const { entries, next } = answerOf(result, 'conflicts');
    const shown = (view: (typeof entries)[number]['loser']): Conflict<ValueOf<F>>['loser'] =>
      view === null ? null : toShown(view, form);
    const all = entries.map((entry) => ({
      ...entry,
      loser: shown(entry.loser),
      loserStamp: stampFromText(entry.loserVersion),
      winner: shown(entry.winner),
      winnerStamp: stampFromText(entry.winnerVersion),
    }));
    return { entries: all, next, region: result.region, ...(result.behind && { behind: true }) };
  }

  /** The members of the current region, as last reported by its nodes. */
  get members(): readonly Member[] {
    return this.#regions.welcome?.members ?? [];
  }

  /** Returns an opaque session token. Pass it to `connect({ token })` to get read-your-writes in another process. */
  token(): string {
    return this.#regions.token.text(this.#regions.welcome?.cluster ?? '');
  }

  /** The regions that this client knows, in order of preference. */
  get knownRegions(): readonly KnownRegion[] {
    return this.#regions.known;
  }

  /**
   * The home region: the `region` given to `connect()`, or else the region of the endpoints. Calls go to another region
   * only while it is unreachable. `connection.region` is the region currently in use.
   */
  override get home(): string {
    return this.#regions.home;
  }

  /** The option `failover` of `connect()`: whether calls and watches may leave the home region while it is unreachable. */
  get failover(): boolean {
    return this.#regions.failover;
  }

  /**
   * Makes `region` the home region, for example after the old one was lost. Calls and watches that wait for the old
   * home move to the new one, and a write that the old home may have applied ends as `undecided`. Existing leases stay
   * in their region. Regional locks exclude only clients with the same home, so change it in all of them.
   */
  setHome(region: string): void {
    this.#regions.setHome(checkRegion(region));
  }

  /**
   * Returns a client whose calls, watches and leases all run in `region`, and never fail over. It has its own session
   * and connection, connects on demand, and closes with this client. The defaults given to `connect()` for `regions`
   * and `failover` do not apply to it.
   */
  inRegion(region: string): RegionClient {
    const id = checkRegion(region);
    let client = this.#regionClients.get(id);
    if (client === undefined) {
      client = new Client(this.#host, this.#regions.pinnedTo(id), { ...this.#defaults, regions: 1 });
      this.#regionClients.set(id, client);
    }
    return client;
  }

  /** The clock, timers and random numbers of this client, for libraries that build on it. */
  get runtime(): Runtime {
    return this.#host;
  }

  /** The node that the client is connected to, or null while it is disconnected. */
  get connection(): {
    readonly cluster: string;
    readonly region: string;
    readonly node: string;
    readonly url: string;
  } | null {
    const { endpoint, welcome } = this.#regions;
    return endpoint === null || welcome === null
      ? null
      : { cluster: welcome.cluster, region: welcome.region, node: welcome.node, url: endpoint };
  }

  /** Closes the client. Open calls reject with `CLOSED`. Leases are no longer renewed, and expire after their TTL. */
  close(): Promise<void> {
    for (const lease of this.#leases) lease.stop();
    for (const client of this.#regionClients.values()) void client.close();
    this.#regions.close();
    return Promise.resolve();
  }

  #editorOf(key: string): DocumentEditor {
    const editor = this.#editors.get(key) ?? new DocumentEditor(this.#host.random);
    this.#editors.delete(key);
    this.#editors.set(key, editor);
    const [oldest] = this.#editors.keys();
    if (this.#editors.size > editorsMax && oldest !== undefined) this.#editors.delete(oldest);
    return editor;
  }

  async #txn(txn: Txn, options: CallOptions): Promise<TxnResponse> {
    const result = await this.ask(txnOperation(txn), options);
    const response = toTxnResponse(result);
    if (response.outcome === 'applied') for (const { key, version } of response.results) this.#calls.saw(key, version);
    return response;
  }

  override get limits(): ClientLimits | null {
    return this.#regions.welcome?.limits ?? null;
  }

  protected override ask(
    operation: Operation | ControlOperation,
    options: CallOptions & CatchUpOptions,
    region: RegionId | null = null,
  ): Promise<CallResult> {
    return this.#calls.ask(operation, options, region);
  }
}
