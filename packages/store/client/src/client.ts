/*
 * The public surface of the client. This file declares and documents the calls. A simple call builds its request here,
 * and a call with more logic delegates to a module in `operations/`. All requests except those of watches go through
 * `CallRunner`.
 */
import { interruptible, type NodeId, type RegionId } from '@skerry/base';
import type { ChangeRule, ChangeRuleInput, ChangeRuleName } from '@skerry/delivery-records';
import {
  partitionOf,
  withLagKnown,
  type ClientLimits,
  type Expiry,
  type HistoryStatus,
  type LockRegionRule,
  type Member,
  type MemberSpec,
  type NodeStatus,
  type Operation,
  type RegionStatus,
  type Scope,
  type Validation,
  type ValueChange,
} from '@skerry/protocol';
import { answerOf, promised } from './answers.ts';
import type { KnownRegion, OpenCall } from './connection-types.ts';
import { DocumentEditors } from './crdts/document-editors.ts';
import { DocumentOf, type DocumentOptions } from './crdts/document.ts';
import { TypedValues } from './crdts/typed-values.ts';
import type { TypedCalls } from './crdts/typed.ts';
import { SkerryError } from './errors.ts';
import { expiryAt, expiryIn, expiryOf, registerExpiryOf, swapExpiryOf } from './expiry.ts';
import type { Regions } from './failover/regions.ts';
import { listenForWrongCluster } from './failover/wrong-cluster.ts';
import type { Host, Runtime } from './host.ts';
import { Restores, type RestoreOptions } from './operations/restore.ts';
import { CallRunner, itself, type CallDefaults, type ReadOfKey } from './operations/call-runner.ts';
import {
  deleteChangeRule,
  listChangeRules,
  setChangeRule,
  type ChangeRuleResponse,
  type SetChangeRuleOptions,
} from './operations/change-rules.ts';
import { deletePrefix } from './operations/delete-prefix.ts';
import type {
  DiffOptions,
  DiffResponse,
  HistoryOptions,
  HistoryPage,
  PurgeResponse,
  RollbackOptions,
  RollbackResponse,
} from './operations/history-types.ts';
import {
  getPastValue,
  purgeHistory,
  readDiff,
  readHistory,
  readHistoryStatus,
  restorePastValues,
  switchHistory,
} from './operations/history.ts';
import type { Lease, LeaseOptions } from './operations/lease.ts';
import { Leases } from './operations/leases.ts';
import { untilChanged, type MemberChange } from './operations/member-change.ts';
import {
  awaitReplication,
  resolveTicket,
  trackReceipt,
  type ResolvedResponse,
  type ResolveOptions,
} from './operations/outcomes.ts';
import { entriesOf, listConflicts, listKeys } from './operations/pages.ts';
import type { Receipt } from './operations/receipt.ts';
import type { TxnStep, TypedTxn, TypedTxnResponse, WithTypedStep } from './operations/txn-step-types.ts';
import type { Committed, Txn, TxnResponse } from './operations/txn-types.ts';
import { timeoutMsDefault } from './operations/timeouts.ts';
import { checkTxnNames, runTxn, TxnBuilder } from './operations/txn.ts';
import { validateValues, type ValueToValidate } from './operations/validate.ts';
import { openWatch, watchBatches } from './operations/watch.ts';
import { WholeWatcher } from './operations/whole-watch.ts';
import type { Applied, Blocking, Done, Read, Refused, Timed, WithBlocking, Written } from './responses.ts';
import type {
  CallOptions,
  ConflictPage,
  ConflictsOptions,
  ConsistencyOptions,
  DeleteOptions,
  DeletePrefixOptions,
  DeletePrefixResponse,
  Entry,
  ExpireOptions,
  Form,
  GetOptions,
  ListOptions,
  Page,
  ReplicatedResponse,
  RegionIdentity,
  Response,
  SetOptions,
  SwapOptions,
  TxnOptions,
  ValueOf,
  Voters,
  WatchBatch,
  WatchOptions,
  WithGlobal,
  WriteResponse,
} from './types.ts';
import {
  checkKey,
  checkPrefix,
  checkRegion,
  formOf,
  toBytes,
  toBytesOrNull,
  toChange,
  responseIn,
  responseOf,
  type KeyResult,
} from './values.ts';
import * as names from './option-names.ts';
import { checkOptions } from './unknown-options.ts';
import type { WholeWatch, WholeWatchOptions } from './whole-watch-types.ts';

type Writable<T> = { -readonly [Name in keyof T]: T[Name] };
type SetOperation = Writable<Extract<Operation, { readonly kind: 'set' }>>;
type FormOf<V extends string | Uint8Array | null> = Extract<V, Uint8Array> extends never ? 'text' : 'bytes';

/** A client whose calls all run in one region. See {@link Client.inRegion}. */
export type RegionClient = Omit<Client, 'close' | 'setHome' | 'inRegion' | 'knownRegions' | 'members'>;

/**
 * A client of a Skerry cluster, created by `connect()`. Calls can run concurrently, and the client batches those made
 * in the same event-loop iteration. A failed call rejects with a {@link SkerryError}, or with a `TypeError` if an
 * argument has the wrong type.
 */
export class Client extends TypedValues {
  readonly #host: Host;
  readonly #regions: Regions;
  readonly #defaults: CallDefaults;
  readonly #calls: CallRunner;
  readonly #leases: Leases;
  readonly #restores: Restores;
  readonly #editors: DocumentEditors;
  readonly #regionClients = new Map<RegionId, Client>();
  readonly #closeListeners = new Set<() => void>();
  protected override readonly typed: TypedCalls;

  constructor(host: Host, regions: Regions, defaults: CallDefaults) {
    super();
    this.#host = host;
    this.#regions = regions;
    this.#defaults = defaults;
    this.#calls = new CallRunner(regions, defaults, host);
    this.#restores = new Restores(this.#calls);
    this.#leases = new Leases(host, this.#calls);
    this.#editors = new DocumentEditors(host.random);
    this.typed = {
      host,
      timeouts: defaults.timeouts,
      writeInSteps: (write, options, run) => this.#calls.writeInSteps(write, options, run),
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
        if (consistent && this.#restores.isLargeCompaction(key, change))
          return this.#restores.restore(key, [change], { ...options, mode: 'update' });
        const operation = { kind: 'update' as const, key, change, consistent, ...(w === undefined ? {} : { w }) };
        const expiry = expiryOf(options);
        return this.#calls.call(
          expiry === undefined ? operation : Object.assign(operation, { expiry }),
          options,
          itself,
        );
      },
      expire: (key, expiry, options) => this.#expire(key, expiry, options),
      confirm: (options) => this.#calls.confirm(options),
      watch: (key, options) => watchBatches({ regions, host }, key, options, (event) => event),
    };
  }

  // Keys

  /**
   * Reads a key. If the key does not exist, `valid` is true and `value` is null. With `consistent: false`, the value is
   * never older than what this client has already seen, unless `behind` is set. Rejects with `WRONG_TYPE` if the key is
   * not a register.
   */
  get<F extends Form = 'text', B extends Blocking = undefined>(
    key: string,
    options?: WithBlocking<WithGlobal<GetOptions<F>>, B>,
  ): Promise<Read<ValueOf<F>, B>>;
  get<F extends Form = 'text'>(key: string, options: WithGlobal<GetOptions<F>> = {}): Promise<Response<ValueOf<F>>> {
    try {
      checkOptions('get()', options, names.getNames);
      const { consistent = true, r, as: form = 'text' as F, revision, time } = options;
      checkKey(key);
      if (revision != null || time != null) return getPastValue(this.#calls, key, options);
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
  set<V extends string | Uint8Array, B extends Blocking = undefined>(
    key: string,
    value: V,
    options?: WithBlocking<WithGlobal<SetOptions>, B>,
  ): Promise<Written<Done<null>, B>>;
  set<V extends string | Uint8Array>(
    key: string,
    value: V,
    options: WithGlobal<SetOptions> = {},
  ): Promise<Response<ValueOf<FormOf<V>>>> {
    try {
      checkOptions('set()', options, names.setNames);
      const { consistent = true, w, lease } = options;
      const expiry = registerExpiryOf(options);
      const operation: SetOperation = { kind: 'set', key: checkKey(key), value: toBytes(value), consistent };
      // Assigning the fields is faster than spreading them.
      if (w !== undefined) operation.w = w;
      if (lease !== undefined) operation.lease = lease;
      if (expiry !== undefined) operation.expiry = expiry;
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
   * false, `outcome` is `refused`, and `value` is the current value. It has one winner in the whole cluster, unless it has
   * `scope: 'region'`. The value keeps its deadline, unless the options name a deadline, `null` or a lease.
   */
  swap<V extends string | Uint8Array | null, W extends string | Uint8Array | null, B extends Blocking = undefined>(
    key: string,
    newValue: V,
    oldValue: W,
    options?: WithBlocking<WithGlobal<SwapOptions>, B>,
  ): Promise<Written<Applied<null, V extends null ? null : string> | Refused<ValueOf<FormOf<V | W>>>, B>>;
  swap<V extends string | Uint8Array | null, W extends string | Uint8Array | null>(
    key: string,
    newValue: V,
    oldValue: W,
    options: WithGlobal<SwapOptions> = {},
  ): Promise<Response<ValueOf<FormOf<V | W>>>> {
    return promised(() => {
      const { lease, lockTtlMs } = options ?? {};
      checkOptions('swap()', options, lockTtlMs === undefined ? names.swapNames : names.lockStepNames);
      const expiry =
        newValue === null || oldValue === null ? registerExpiryOf(options) : swapExpiryOf(checkKey(key), options);
      const bytes = {
        newValue: toBytesOrNull(newValue, 'newValue'),
        oldValue: toBytesOrNull(oldValue, 'oldValue'),
      };
      const form = formOf(newValue, oldValue) as FormOf<V | W>;
      return this.#calls.call(
        {
          kind: 'swap',
          key: checkKey(key),
          ...bytes,
          ...(lease === undefined ? {} : { lease }),
          ...(expiry && { expiry }),
          ...(lockTtlMs !== undefined && { lockTtlMs }),
        },
        options,
        responseIn(form),
      );
    });
  }

  /**
   * Lets a key expire in `expiresInMs` milliseconds, or never if that is null, and leaves its value unchanged. If the key
   * does not exist or has expired, `valid` is false and `outcome` is `refused`. A concurrent `set` or delete wins.
   */
  expire<B extends Blocking = undefined>(
    key: string,
    expiresInMs: number | null,
    options?: WithBlocking<ExpireOptions, B>,
  ): Promise<Written<Done<null> | Refused<never>, B>>;
  async expire(key: string, expiresInMs: number | null, options: ExpireOptions = {}): Promise<WriteResponse> {
    checkOptions('expire()', options, names.deleteNames);
    return responseOf<never>(await this.#expire(key, expiryIn(expiresInMs), options), null);
  }

  /** Like {@link expire}, with an absolute time: a `Date`, or milliseconds since the Unix epoch. */
  expireAt<B extends Blocking = undefined>(
    key: string,
    time: Date | number | null,
    options?: WithBlocking<ExpireOptions, B>,
  ): Promise<Written<Done<null> | Refused<never>, B>>;
  async expireAt(key: string, time: Date | number | null, options: ExpireOptions = {}): Promise<WriteResponse> {
    checkOptions('expireAt()', options, names.deleteNames);
    return responseOf<never>(await this.#expire(key, expiryAt(time), options), null);
  }

  #expire(key: string, expiry: Expiry, options: ExpireOptions): Promise<KeyResult> {
    const { consistent = true, w } = options;
    return this.#calls.call(
      { kind: 'expire', key: checkKey(key), expiry, consistent, ...(w === undefined ? {} : { w }) },
      options,
      itself,
    );
  }

  /**
   * Applies changes of one merging type to a key, all or none, as restores and imports do. With the right `operate`, the
   * value may exceed the limits of a value and of a frame.
   */
  restore<B extends Blocking = undefined>(
    key: string,
    changes: readonly ValueChange[],
    options?: WithBlocking<RestoreOptions, B>,
  ): Promise<Timed<WriteResponse, B>>;
  async restore(key: string, changes: readonly ValueChange[], options: RestoreOptions = {}): Promise<WriteResponse> {
    checkOptions('restore()', options, names.restoreNames);
    return responseOf<never>(await this.#restores.restore(checkKey(key), changes, options), null);
  }

  /**
   * Deletes a key of any type. With `consistent: false`, the delete is a quorum-less write, as in {@link set}. If a
   * consistent delete without `regions` finds nothing, it waits up to a second for a key that is on its way from another region.
   */
  delete<B extends Blocking = undefined>(
    key: string,
    options?: WithBlocking<WithGlobal<DeleteOptions>, B>,
  ): Promise<Written<Done<null, null>, B>>;
  delete(key: string, options: WithGlobal<DeleteOptions> = {}): Promise<Response> {
    return promised(() => {
      checkOptions('delete()', options, names.deleteNames);
      const { consistent = true, w } = options;
      this.#editors.onDelete(key);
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
   * It deletes nothing if the prefix could contain a protected or frozen key.
   */
  deletePrefix<B extends Blocking = undefined>(
    prefix: string,
    options?: WithBlocking<DeletePrefixOptions, B>,
  ): Promise<Timed<DeletePrefixResponse, B>>;
  async deletePrefix(prefix: string, options: DeletePrefixOptions = {}): Promise<DeletePrefixResponse> {
    checkOptions('deletePrefix()', options, names.deletePrefixNames);
    return deletePrefix(this.#calls, prefix, options);
  }

  /** Lists one page of the keys that start with `prefix`, sorted by their UTF-8 bytes. */
  list<F extends Form = 'text', B extends Blocking = undefined>(
    prefix: string,
    options?: WithBlocking<ListOptions<F>, B>,
  ): Promise<Timed<Page<ValueOf<F>>, B>>;
  async list<F extends Form = 'text'>(prefix: string, options: ListOptions<F> = {}): Promise<Page<ValueOf<F>>> {
    checkOptions('list()', options, names.listNames);
    return listKeys(this.#calls, prefix, options);
  }

  /** Yields all entries under `prefix`, page by page, not as one snapshot. Each page has its own timeout, and throws `TIMEOUT`. */
  entries<F extends Form = 'text'>(
    prefix: string,
    options: ListOptions<F> = {},
  ): AsyncGenerator<Entry<ValueOf<F>>, void, undefined> {
    checkOptions('entries()', options, names.listNames);
    return interruptible(options, (own) => entriesOf(this.#calls, prefix, own));
  }

  /** Starts building an atomic transaction: `db.txn().if(…).then(…).else(…).commit()`. */
  txn(): TxnBuilder;
  /**
   * Runs an atomic transaction that reads or updates data types. It runs `else` if a condition fails, or if this region's
   * share of a bounded counter does not cover the takes of `then`.
   */
  txn<
    const Then extends readonly TxnStep[] = [],
    const Else extends readonly TxnStep[] = [],
    B extends Blocking = undefined,
  >(
    txn: TypedTxn<Then, Else> & WithTypedStep<Then[number] | Else[number]>,
    options?: WithBlocking<TxnOptions, B>,
  ): Promise<Committed<TypedTxnResponse<Then, Else, B>, B>>;
  /**
   * Runs an atomic transaction: `then` if all conditions in `if` hold, and `else` otherwise. In a cluster of several regions, a condition
   * needs `scope: 'region'`, unless the transaction only sets or deletes the one plain value that it tests.
   */
  txn<B extends Blocking = undefined>(
    txn: Txn,
    options?: WithBlocking<WithGlobal<TxnOptions>, B>,
  ): Promise<Committed<TxnResponse, B>>;
  txn(txn?: TypedTxn, options: WithGlobal<TxnOptions> = {}): TxnBuilder<unknown> | Promise<TxnResponse<unknown>> {
    if (txn !== undefined) return this.#txn(txn, options);
    checkOptions('Without a transaction, txn()', options, names.noNames);
    return new TxnBuilder((parts, its) => this.#txn(parts, its));
  }

  #txn(txn: TypedTxn, options: WithGlobal<TxnOptions>): Promise<TxnResponse<unknown>> {
    return promised(() => {
      checkOptions('txn()', options, names.txnNames);
      checkTxnNames(txn);
      return runTxn(this.#calls, txn, options);
    });
  }

  // Watches

  /**
   * Watches a key, or a prefix with `prefix: true`. The watch starts with the current state, unless it has a `cursor` or
   * `fromNow`. It resumes automatically after a disconnect.
   */
  watch<F extends Form = 'text'>(
    key: string,
    options: WatchOptions<F> = {},
  ): AsyncGenerator<WatchBatch<ValueOf<F>>, void, undefined> {
    checkOptions('watch()', options, names.watchNames);
    const form = options.as ?? ('text' as F);
    const checked = options.prefix === true ? checkPrefix(key) : checkKey(key);
    const parts = { regions: this.#regions, host: this.#host };
    return openWatch(parts, checked, options, (event) => toChange(event, form));
  }

  /** Watches a key or several prefixes from their current state, so that each transaction arrives entirely or not at all. */
  watchWhole(targets: readonly string[], options: WholeWatchOptions = {}): WholeWatch {
    checkOptions('watchWhole()', options, names.wholeWatchNames);
    return new WholeWatcher({ regions: this.#regions, host: this.#host }, targets, options);
  }

  // Documents and leases. `TypedValues` has the handles to the other value types.

  /** Returns a handle to the Automerge document at `key`. A new document starts as `options.initial`. */
  document<T extends object = Record<string, unknown>>(key: string, options: DocumentOptions<T> = {}): DocumentOf<T> {
    checkOptions('document()', options, names.documentNames);
    return new DocumentOf<T>(this.typed, checkKey(key), {
      ...options,
      editors: this.#editors,
      valueBytesMax: () => this.limits?.valueBytesMax,
    });
  }

  /** Waits until the home region grants a lease with a TTL of `ttlMs` milliseconds, then keeps renewing it. */
  async lease(ttlMs: number, options: LeaseOptions): Promise<Lease> {
    checkOptions('lease()', options, names.leaseNames);
    return this.#leases.grant(ttlMs, options);
  }

  // Outcomes of earlier writes

  /** Returns a handle for tracking a quorum-less write, given the `receipt` from its response. */
  receipt(text: string): Receipt {
    return trackReceipt(this.#calls, text);
  }

  /** Waits for the outcome of an `undecided` write. Rejects with `TICKET_UNKNOWN` if the ticket has expired. */
  resolve<F extends Form = 'text', B extends Blocking = undefined>(
    ticket: string,
    options?: WithBlocking<ResolveOptions<F>, B>,
  ): Promise<Timed<ResolvedResponse<ValueOf<F>>, B>>;
  async resolve<F extends Form = 'text'>(
    ticket: string,
    options: ResolveOptions<F> = {},
  ): Promise<ResolvedResponse<ValueOf<F>>> {
    checkOptions('resolve()', options, names.callNamesAnd('as'));
    return resolveTicket(this.#calls, ticket, options);
  }

  /**
   * Waits until `regions` regions (`'majority'` by default) have everything that this session has written or read,
   * including its quorum-less writes, and everything else that the responding region has committed so far.
   */
  replicated<B extends Blocking = undefined>(
    options?: WithBlocking<CallOptions, B>,
  ): Promise<Timed<ReplicatedResponse, B>>;
  async replicated(options: CallOptions = {}): Promise<ReplicatedResponse> {
    checkOptions('replicated()', options, names.callNames);
    return awaitReplication(this.#calls, options);
  }

  /** Reads one page of the conflict ledger for the keys under `prefix`, newest first. */
  async conflicts<F extends Form = 'text'>(
    prefix: string,
    options: ConflictsOptions<F> = {},
  ): Promise<ConflictPage<ValueOf<F>>> {
    checkOptions('conflicts()', options, names.conflictsNames);
    return listConflicts(this.#calls, prefix, options);
  }

  // History and schemas

  /** Lists one page of the changes of a key, or of a prefix with `prefix: true`, as the home region committed them. */
  history<F extends Form = 'text'>(key: string, options: HistoryOptions<F> = {}): Promise<HistoryPage<ValueOf<F>>> {
    return readHistory(this.#calls, key, options);
  }

  /** Compares a key, or a prefix with `prefix: true`, at a past revision or time with its current values. */
  diff<F extends Form = 'text'>(key: string, options: DiffOptions<F>): Promise<DiffResponse<ValueOf<F>>> {
    return readDiff(this.#calls, key, options);
  }

  /**
   * Restores the values that a key, or a prefix with `prefix: true`, had at a past revision or time. The rollback is an ordinary
   * conditional write, which is refused if one of its keys changes meanwhile. With `blocking: false`, `timeoutMs` applies to each of its requests.
   */
  rollback<F extends Form = 'text', B extends Blocking = undefined>(
    key: string,
    options?: WithBlocking<RollbackOptions<F>, B>,
  ): Promise<Timed<RollbackResponse<ValueOf<F>>, B>>;
  rollback<F extends Form = 'text'>(
    key: string,
    options: RollbackOptions<F> = {},
  ): Promise<RollbackResponse<ValueOf<F>>> {
    return restorePastValues(this.#calls, key, options);
  }

  /**
   * Erases the past values of a key from the history and the rollout records of every region. The current value is kept, so overwrite
   * or delete it first: `version` is null if the key has none. Pass `regions: 'all'` to wait until every region has the purge.
   */
  purge<B extends Blocking = undefined>(
    key: string,
    options?: WithBlocking<CallOptions, B>,
  ): Promise<Timed<PurgeResponse, B>>;
  purge(key: string, options: CallOptions = {}): Promise<PurgeResponse> {
    return purgeHistory(this.#calls, key, options);
  }

  /** Reports whether the home region records history, and how far it reaches back for all keys, or for all keys under `under`. */
  historyStatus(
    options: Pick<CallOptions, 'blocking' | 'timeoutMs' | 'signal'> & { readonly under?: string } = {},
  ): Promise<HistoryStatus> {
    return readHistoryStatus(this.#calls, options);
  }

  /** Turns the home region's history on or off. Turning it off deletes it. */
  setHistory(enabled: boolean, options: CallOptions = {}): Promise<HistoryStatus> {
    return switchHistory(this.#calls, enabled, options);
  }

  /** Validates values as a write would, and writes nothing. It needs read access to the keys, and returns one result for each. */
  async validate(
    values: readonly ValueToValidate[],
    options: Pick<CallOptions, 'blocking' | 'timeoutMs' | 'signal' | 'failover'> = {},
  ): Promise<Validation[]> {
    checkOptions('validate()', options, names.callNames);
    return validateValues(this.#calls, values, options);
  }

  // Protections and freezes

  /** Lists the rules that can cover keys which the token may read or write: the freezes, also ended ones, and then the protections. */
  async changeRules(options: ConsistencyOptions = {}): Promise<ChangeRule[]> {
    checkOptions('changeRules()', options, names.readNames);
    return listChangeRules(this.#calls, options);
  }

  /** Creates or replaces a protection or a freeze. It needs the right to operate, and `allowWeaker` to weaken a rule. */
  async setChangeRule(rule: ChangeRuleInput, options: SetChangeRuleOptions = {}): Promise<ChangeRuleResponse> {
    checkOptions('setChangeRule()', options, names.setChangeRuleNames);
    return setChangeRule(this.#calls, rule, { ...options, wallMs: this.runtime.wallMs?.() ?? Date.now() });
  }

  /** Deletes a protection or a freeze, if it exists. It needs the right to operate. */
  async deleteChangeRule(rule: ChangeRuleName, options: CallOptions = {}): Promise<ChangeRuleResponse> {
    checkOptions('deleteChangeRule()', options, names.writeNames);
    return deleteChangeRule(this.#calls, rule, options);
  }

  // Cluster administration

  /** Returns the status of the connected node. Rejects with `TIMEOUT` if no node responds within `timeoutMs`. */
  async status(options: Pick<CallOptions, 'timeoutMs' | 'signal'> = {}): Promise<NodeStatus> {
    checkOptions('status()', options, names.callNames);
    return answerOf(await this.#calls.ask({ kind: 'status' }, this.#neverBlocking(options)), 'status').status;
  }

  /** The calls that ask how the cluster is doing have a short timeout, unless the client has its own. */
  #neverBlocking(options: CallOptions): CallOptions {
    return this.timeoutMs === null ? { blocking: false, ...options } : options;
  }

  /**
   * Transfers the leadership of `partition` to the node `to`, or to any other node if `to` is omitted. Without
   * `partition`, it transfers every partition that both `to` and the connected node host. Without either option, it
   * transfers every partition that the connected node leads.
   *
   * The client does not retry this call. After `CONNECTION_LOST`, the transfer may or may not have happened.
   */
  async transferLeadership({
    partition = null,
    to = null,
    ...options
  }: {
    readonly partition?: number | null | undefined;
    readonly to?: string | null | undefined;
  } & CallOptions = {}): Promise<void> {
    checkOptions('transferLeadership()', options, names.callNamesAnd('partition', 'to'));
    answerOf(
      await this.#calls.ask({ kind: 'transferLeadership', partition, to: to as NodeId | null }, options),
      'done',
    );
  }

  /**
   * Adds and removes nodes of the home region. If the connection is lost, the client retries what remains. A change that would
   * leave a partition without a majority of live voters fails with `BAD_REQUEST`, unless `force` is set.
   */
  async changeMembers({
    add = [],
    remove = [],
    force = false,
    ...options
  }: {
    readonly add?: readonly MemberSpec[] | undefined;
    readonly remove?: readonly string[] | undefined;
    readonly force?: boolean;
  } & CallOptions): Promise<void> {
    checkOptions('changeMembers()', options, names.callNamesAnd('add', 'remove', 'force'));
    const call = this.#calls.timeouts.start(options);
    const ask = async (change: MemberChange): Promise<void> => {
      answerOf(await this.#calls.ask({ kind: 'changeMembers', ...change, ...(force && { force }) }, call), 'done');
    };
    await untilChanged({ add, remove: remove as readonly NodeId[] }, ask);
  }

  /** Doubles the partitions until the home region has `count`, then resolves. Other regions follow automatically. */
  async splitPartitions(count: number, options: CallOptions = {}): Promise<void> {
    checkOptions('splitPartitions()', options, names.callNames);
    answerOf(await this.#calls.ask({ kind: 'splitPartitions', count }, options), 'done');
  }

  /** Returns the state and replication lag of every region, as seen by the connected node. */
  async regions(options: Pick<CallOptions, 'timeoutMs' | 'signal'> = {}): Promise<readonly RegionStatus[]> {
    checkOptions('regions()', options, names.callNames);
    const result = await this.#calls.ask({ kind: 'regions' }, this.#neverBlocking(options));
    return answerOf(result, 'regions').regions.map(withLagKnown);
  }

  /**
   * Returns the voting regions, as confirmed by the quorum of `region`. The default is the current region.
   * A rebuilt region's claim to be the only voter is replaced by the voters that this client knows.
   */
  async voters(
    options: Pick<CallOptions, 'blocking' | 'timeoutMs' | 'signal'> & { readonly region?: string } = {},
  ): Promise<Voters> {
    checkOptions('voters()', options, names.callNamesAnd('region'));
    const asked = (options.region ?? null) as RegionId | null;
    const result = await this.#calls.ask({ kind: 'voters' }, options, asked);
    const region = result.region ?? this.home;
    const { kind: _, ...voters } = answerOf(result, 'voters');
    if (asked !== null && asked !== region)
      throw new SkerryError({ code: 'REGION_UNKNOWN', detail: `no node of ${asked} is known` });
    return { ...voters, region };
  }

  /**
   * Adds `region` to the voting regions or removes it, without a majority of them. Use this only if a majority is lost
   * for good: majority reads can then miss earlier majority writes, and a global lock can have two holders.
   */
  async forceVoters(region: string, { voting, ...options }: { readonly voting: boolean } & CallOptions): Promise<void> {
    checkOptions('forceVoters()', options, names.callNamesAnd('voting'));
    answerOf(await this.#calls.ask({ kind: 'forceVoters', region: region as RegionId, voting }, options), 'done');
  }

  /**
   * Adds a region to the cluster. `urls` are the addresses at which this region links to its nodes. The client does not
   * retry this call. After `CONNECTION_LOST`, the region may or may not have been added.
   * With `voting: false`, the region becomes a non-voter.
   */
  async addRegion(
    region: string,
    urls: readonly string[],
    { voting, ...options }: { readonly voting?: false | undefined } & CallOptions = {},
  ): Promise<void> {
    checkOptions('addRegion()', options, names.callNamesAnd('voting'));
    const kind = voting === false ? 'addNonVoter' : 'addRegion';
    answerOf(await this.#calls.ask({ kind, region: region as RegionId, urls }, options), 'done');
  }

  /**
   * Decides whether `region` votes, and overrides its setting. It resolves once the decision is durable; `voters()` shows when the
   * voting regions have followed. The client does not retry this call.
   */
  async setVoting(region: string, voting: boolean, options: CallOptions = {}): Promise<void> {
    checkOptions('setVoting()', options, names.callNames);
    answerOf(await this.#calls.ask({ kind: 'setVoting', region: region as RegionId, voting }, options), 'done');
  }

  /**
   * Evicts a region, so that the cluster no longer waits for it or retains changes for it. If the region returns, its
   * unreplicated writes are merged. The client does not retry this call. After `CONNECTION_LOST`, the region may or may
   * not have been evicted.
   */
  async evictRegion(region: string, options: CallOptions = {}): Promise<void> {
    checkOptions('evictRegion()', options, names.callNames);
    answerOf(await this.#calls.ask({ kind: 'evictRegion', region: region as RegionId }, options), 'done');
  }

  /**
   * Removes an evicted region that neither votes nor is a lock region. The cluster then refuses that region until `addRegion` uses
   * its name again. After `CONNECTION_LOST`, it is safe to repeat the call.
   */
  async removeRegion(region: string, options: CallOptions = {}): Promise<void> {
    checkOptions('removeRegion()', options, names.callNames);
    answerOf(await this.#calls.ask({ kind: 'removeRegion', region: region as RegionId }, options), 'done');
  }

  /** Returns the rules that name the region in which the etcd and Consul APIs grant locks, and whether each is in effect. */
  async lockRegions(options: CallOptions = {}): Promise<readonly LockRegionRule[]> {
    checkOptions('lockRegions()', options, names.callNames);
    return answerOf(await this.#calls.ask({ kind: 'lockRegions' }, options), 'lockRegions').rules;
  }

  /**
   * Assigns the keys under `prefix` to a lock region or to `'any'`, or removes the rule if `region` is null. It resolves when
   * the home region has stored the change, and {@link lockRegions} shows when that is in effect. The client does not retry
   * this call, but repeating it is safe.
   */
  async setLockRegion(prefix: string, region: string | null, options: CallOptions = {}): Promise<void> {
    checkOptions('setLockRegion()', options, names.callNames);
    answerOf(
      await this.#calls.ask({ kind: 'setLockRegion', prefix, region: region as RegionId | null }, options),
      'done',
    );
  }

  // Session and connection

  /** Returns an opaque session token. Pass it to `connect({ token })` to get read-your-writes in another process. */
  token(): string {
    return this.#regions.token.text(this.#regions.welcome?.cluster ?? '');
  }

  /**
   * The home region: the `region` given to `connect()`, or else the region of the endpoints. Calls go to another region
   * only while it is unreachable. `connection.region` is the region currently in use.
   */
  get home(): string {
    return this.#regions.home;
  }

  /**
   * Makes `region` the home region, for example after the old one was lost. Calls and watches that wait for the old
   * home move to the new one, and a write that the old home may have applied ends as `undecided`. Existing leases stay
   * in their region. Regional locks exclude only clients with the same home, so change it in all of them.
   */
  setHome(region: string): void {
    this.#regions.setHome(checkRegion(region));
  }

  /** The option `failover` of `connect()`: whether calls and watches may leave the home region while it is unreachable. */
  get failover(): boolean {
    return this.#regions.failover;
  }

  /**
   * Where this client's conditions without a `scope` are decided. It is `'region'` if `connect()` was given that scope, in a cluster of one
   * region, and until an upgrade from 0.8 is finalized.
   */
  get scope(): Scope {
    return this.#calls.scope;
  }

  /** The option `timeoutMs` of `connect()`, or null if it was not given. */
  get timeoutMs(): number | null {
    return this.#defaults.timeouts.clientMs;
  }

  /** The number of calls and watches that are open, including those of the clients from {@link inRegion}. */
  get openCount(): number {
    let count = this.#regions.openCount;
    for (const client of this.#regionClients.values()) count += client.openCount;
    return count;
  }

  /**
   * The calls that wait for a response, without watches and the calls of the clients from {@link inRegion}. A call is
   * the same object each time.
   */
  get openCalls(): readonly OpenCall[] {
    return this.#regions.requests;
  }

  /**
   * Returns a client whose calls, watches and leases all run in `region`, and never fail over. It has its own session
   * and connection, connects on demand, and closes with this client. It has this client's `timeoutMs`, but
   * the defaults given to `connect()` for `regions` and `failover` do not apply to it.
   */
  inRegion(region: string): RegionClient {
    const id = checkRegion(region);
    let client = this.#regionClients.get(id);
    if (client === undefined) {
      client = new Client(this.#host, this.#regions.pinnedTo(id), { ...this.#defaults, regions: undefined });
      this.#regionClients.set(id, client);
    }
    return client;
  }

  /** The regions that this client knows, in order of preference. */
  get knownRegions(): readonly KnownRegion[] {
    return this.#regions.known;
  }

  /** The members of the current region, as last reported by its nodes. */
  get members(): readonly Member[] {
    return this.#regions.welcome?.members ?? [];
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

  /** Identifies the numbering of the home region's revisions. It is null while no node of that region is connected and ready. */
  get homeIdentity(): RegionIdentity | null {
    return this.#regions.homeIdentity;
  }

  /** The name of the client's cluster. It never changes, because the client rejects the nodes of any other cluster. */
  get cluster(): string {
    return this.#regions.clusterName;
  }

  /**
   * Calls `listener` with a `WRONG_CLUSTER` error when the client has lost its connection and finds another cluster at an
   * endpoint, and with null once it is connected again. Calls wait meanwhile, as in any outage. Returns a function that removes the listener.
   */
  onWrongCluster(listener: (error: SkerryError | null) => void): () => void {
    return listenForWrongCluster(this.#regions, listener);
  }

  /** @internal Calls `listener` when the client closes. Returns a function that removes the listener. */
  onClose(listener: () => void): () => void {
    this.#closeListeners.add(listener);
    return () => void this.#closeListeners.delete(listener);
  }

  /** @internal False if the connected node has reported that it knows no leader for the key's partition. */
  hasLeader(key: string): boolean {
    const leaders = this.#regions.welcome?.leaders ?? [];
    return leaders.length === 0 || leaders[partitionOf(key, leaders.length)] !== null;
  }

  /** The limits of the connected node, or null while there is none. */
  get limits(): ClientLimits | null {
    return this.#calls.limits;
  }

  /** The clock, timers and random numbers of this client, for libraries that build on it. */
  get runtime(): Runtime {
    return this.#host;
  }

  /**
   * Closes the client. New calls reject with `CLOSED` at once. It first waits for the open writes, for at most 30 seconds, unless `force` is
   * set. The calls and watches that are then still open reject with `CLOSED` too. Leases are no longer renewed, and expire after their TTL.
   */
  async close(options: { readonly force?: boolean | undefined } = {}): Promise<void> {
    checkOptions('close()', options, names.closeNames);
    const clients = [this, ...this.#regionClients.values()];
    const finishing = clients.flatMap(
      (client) => client.#regions.writes.finish(options.force === true ? 0 : timeoutMsDefault) ?? [],
    );
    if (finishing.length > 0) await Promise.all(finishing);
    for (const client of clients) {
      client.#leases.stopAll();
      for (const listener of client.#closeListeners) listener();
      client.#editors.loaded.clear();
      client.#regions.close();
    }
  }
}
