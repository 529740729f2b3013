import { once } from 'node:events';
import { compareText } from '@skerry/base';
import { SkerryError } from '@skerry/client';
import { changeRuleOf, type ChangeRule, type ChangeRuleInput, type ChangeRuleName } from '@skerry/delivery-records';
import type { Member, RegionStatus } from '@skerry/protocol';
import type { Hold } from '@skerry/recipes';
import type {
  CallOptions,
  Change,
  Database,
  DeleteResult,
  KeyResult,
  ListPage,
  LockOptions,
  ReceiptResult,
  TypedValueType,
  ViewResult,
  WatchBatch,
} from '../cluster/database.ts';
import { shownType, type Shown } from '../output/shown.ts';
import type { CliContext } from '../session/command.ts';
import { MemoryLedger } from './memory-ledger.ts';
import { changed } from './memory-values.ts';

/** Responses that the memory database returns instead of computing them. */
export interface Script {
  readonly write?: Omit<KeyResult, 'region'>;
  readonly receipt?: Omit<ReceiptResult, 'region'>;
  readonly watch?: readonly Omit<WatchBatch, 'region'>[];
  readonly members?: readonly Member[];
  /** Absent: the region has no quorum. */
  readonly voters?: Pick<Awaited<ReturnType<Database['votingRegions']>>, 'version' | 'voters' | 'pending'>;
  readonly regions?: readonly RegionStatus[];
  /** Absent: the region has no quorum. */
  readonly lockRegions?: Awaited<ReturnType<Database['lockRegions']>>;
}

/** A `Database` over maps. It records each call with its options. */
export class MemoryDatabase implements Database {
  readonly values = new Map<string, Uint8Array>();
  /** The flags of the registers that have any. */
  readonly flags = new Map<string, string>();
  /** The versions that listings show. The default is '1'. */
  readonly versions = new Map<string, string>();
  /** The values that are not registers. */
  readonly views = new Map<string, Shown>();
  /** The protections and freezes. This database does not enforce them. */
  rules: ChangeRule[] = [];
  readonly calls: unknown[][] = [];
  /** The held locks. Aborting a controller makes its holder lose the lock. */
  readonly locks = new Map<string, AbortController>();
  /** Quorum-less writes that are not promoted. */
  pendingCount = 0;
  voters: readonly string[] = [];
  /** The largest page, regardless of the requested limit. */
  pageMax = Number.POSITIVE_INFINITY;
  /** Called before each page is made. */
  onList: () => void = () => {};
  readonly ledger = new MemoryLedger();
  inRegion: string | null = 'region-1';
  closed = false;
  onUnlock: () => void = () => {};
  /** The remaining time of every lock. Null means its full TTL. */
  lockRemainingMs: number | null = null;
  /** The current and the highest number of writes in progress. */
  open = 0;
  openMax = 0;
  readonly #positions = new Map<string, number>();
  readonly #script: Script;

  constructor(script: Script = {}) {
    this.#script = script;
  }

  /** For `runCli`. */
  connect: CliContext['connect'] = (endpoints) => {
    this.calls.push(['connect', endpoints]);
    return Promise.resolve(this);
  };

  get(key: string, options: CallOptions): Promise<KeyResult> {
    this.#record('get', key, options);
    const value = this.values.get(key) ?? null;
    return this.#answer({ valid: true, timeout: false, value, version: value === null ? null : '7' });
  }

  async set(key: string, value: Uint8Array, options: CallOptions): Promise<KeyResult> {
    this.#record('set', key, options);
    this.openMax = Math.max(this.openMax, ++this.open);
    await new Promise((resolve) => setImmediate(resolve));
    this.open--;
    if (this.#script.write !== undefined) return this.#answer(this.#script.write);
    this.#put({ key, value });
    return this.#answer({ valid: true, timeout: false, value, version: '8', outcome: 'applied' });
  }

  setWithFlags(key: string, register: Parameters<Database['setWithFlags']>[1]): Promise<boolean> {
    this.#record('setWithFlags', key);
    this.#put({ key, ...register });
    return Promise.resolve(true);
  }

  #put({ key, value, flags }: Parameters<Database['createTogether']>[0][number]): void {
    this.values.set(key, value);
    if (flags === undefined) this.flags.delete(key);
    else this.flags.set(key, flags);
  }

  delete(key: string, options: CallOptions): Promise<DeleteResult> {
    this.#record('delete', key, options);
    const existed = this.values.delete(key);
    return this.#answer(
      this.#script.write ?? { valid: true, timeout: false, value: null, version: null, outcome: 'applied', existed },
    );
  }

  createTogether(values: Parameters<Database['createTogether']>[0]): ReturnType<Database['createTogether']> {
    this.#record('createTogether', values.length);
    const valid = values.every(({ key }) => !this.values.has(key) && !this.views.has(key));
    if (valid) for (const register of values) this.#put(register);
    return this.#answer({ valid, timeout: false });
  }

  deletePrefix(prefix: string, options: Parameters<Database['deletePrefix']>[1]): ReturnType<Database['deletePrefix']> {
    this.#record('deletePrefix', prefix);
    const keys = [...this.values.keys(), ...this.views.keys()].filter((key) => key.startsWith(prefix));
    for (const key of keys) if (!this.values.delete(key)) this.views.delete(key);
    options.onProgress(keys.length);
    return this.#answer({ deleted: keys.length, timeout: this.#script.write?.timeout ?? false });
  }

  swap(
    key: string,
    change: { newValue: Uint8Array | null; oldValue: Uint8Array | null },
    options: CallOptions,
  ): Promise<KeyResult> {
    this.#record('swap', key, options);
    const value = this.values.get(key) ?? null;
    const same =
      Buffer.compare(value ?? Buffer.of(), change.oldValue ?? Buffer.of()) === 0 &&
      (value === null) === (change.oldValue === null);
    if (!same) return this.#answer({ valid: false, timeout: false, value, version: '7', outcome: 'refused' });
    if (change.newValue === null) this.values.delete(key);
    else this.values.set(key, change.newValue);
    return this.#answer({ valid: true, timeout: false, value: change.newValue, version: '8', outcome: 'applied' });
  }

  read(key: string, type: TypedValueType, options: CallOptions): Promise<ViewResult> {
    this.#record('read', key, type, options);
    const view = this.views.get(key) ?? null;
    if (view !== null && shownType(view) !== type) return Promise.reject(new SkerryError({ code: 'WRONG_TYPE' }));
    return this.#answer({ valid: true, timeout: false, view, version: view === null ? null : '7' });
  }

  async update(key: string, change: Change, options: CallOptions): Promise<ViewResult> {
    this.#record('update', key, 'edit' in change ? { type: change.type } : change, options);
    this.openMax = Math.max(this.openMax, ++this.open);
    await new Promise((resolve) => setImmediate(resolve));
    this.open--;
    const { value: _, ...scripted } = this.#script.write ?? { value: null };
    if ('valid' in scripted) return this.#answer({ ...scripted, view: null });
    const before = this.views.get(key);
    const present = before === undefined ? (this.values.has(key) ? 'register' : change.type) : shownType(before);
    if (present !== change.type) throw new SkerryError({ code: 'WRONG_TYPE' });
    const view = changed(before, change);
    this.views.set(key, view);
    const isTold = change.type !== 'set';
    return this.#answer({
      valid: true,
      timeout: false,
      view: isTold ? view : null,
      version: '8',
      outcome: 'applied',
    });
  }

  list(
    prefix: string,
    { after, limit, keysOnly }: { after: string; limit: number; keysOnly: boolean },
  ): Promise<ListPage> {
    this.onList();
    const known = [...this.values.keys(), ...this.views.keys()];
    const keys = known.filter((key) => key.startsWith(prefix) && compareText(key, after) > 0).toSorted(compareText);
    const page = keys.slice(0, Math.min(limit, this.pageMax));
    return this.#answer({
      entries: page.map((key) => {
        const view = keysOnly ? undefined : (this.views.get(key) as ListPage['entries'][number]['view']);
        const value = keysOnly ? null : (this.values.get(key) ?? null);
        const flags = keysOnly ? undefined : this.flags.get(key);
        return {
          key,
          value,
          ...(view === undefined ? {} : { view }),
          ...(flags !== undefined && { flags }),
          version: this.versions.get(key) ?? '1',
        };
      }),
      next: keys.length > page.length ? (page.at(-1) ?? null) : null,
      timeout: false,
    });
  }

  async *watch(target: object): AsyncGenerator<WatchBatch> {
    this.#record('watch', target);
    for (const each of this.#script.watch ?? []) yield { ...each, region: 'region-1' };
  }

  receipt(receipt: string, options: CallOptions): Promise<ReceiptResult> {
    this.#record('receipt', receipt, options);
    return this.#answer(this.#script.receipt ?? { state: 'unknown', version: null, timeout: false });
  }

  resolve(ticket: string, options: CallOptions): Promise<KeyResult> {
    return this.set(ticket, Buffer.of(), options);
  }

  conflicts(prefix: string, options: Parameters<Database['conflicts']>[1]): ReturnType<Database['conflicts']> {
    return Promise.resolve(this.ledger.page(prefix, options));
  }

  status(): ReturnType<Database['status']> {
    const partition = {
      partition: 0,
      role: 'leader',
      term: 1,
      leader: null,
      commit: 1,
      applied: 1,
      firstIndex: 1,
      lastIndex: 1,
    };
    const partitions = [
      { ...partition, pending: this.pendingCount, voters: this.voters as never, learners: [], quorum: true },
    ];
    return Promise.resolve({ node: 'n' as never, partitions, storageFull: false, peers: [] });
  }

  region(): string | null {
    return this.inRegion;
  }

  cluster(): string | null {
    return 'c';
  }

  endpoint(): string | null {
    return null;
  }

  readonly validate: Database['validate'] = (values) =>
    Promise.resolve(values.map(() => ({ schemas: [], secret: false, violations: [] })));

  get history(): never {
    throw new Error('this database has no history; test it against a real node');
  }

  home(): string {
    return 'region-1';
  }

  changeRules(): Promise<ChangeRule[]> {
    return Promise.resolve(this.rules);
  }

  async setChangeRule(rule: ChangeRuleInput): ReturnType<Database['setChangeRule']> {
    const response = await this.deleteChangeRule(rule);
    this.rules.push(changeRuleOf(rule));
    return response;
  }

  deleteChangeRule({ kind, name }: ChangeRuleName): ReturnType<Database['deleteChangeRule']> {
    this.rules = this.rules.filter((rule) => rule.kind !== kind || rule.name !== name);
    return this.#answer({ valid: true, timeout: false, value: null, version: null, stamp: null, outcome: 'applied' });
  }

  regions(): Promise<readonly RegionStatus[]> {
    return Promise.resolve(this.#script.regions ?? []);
  }

  addRegion(region: string, urls: readonly string[], options?: { readonly voting?: false }): Promise<void> {
    this.#record(options?.voting === false ? 'addNonVoter' : 'addRegion', region, urls);
    return Promise.resolve();
  }

  evictRegion(region: string): Promise<void> {
    this.#record('evictRegion', region);
    return Promise.resolve();
  }

  removeRegion(region: string): Promise<void> {
    this.#record('removeRegion', region);
    return Promise.resolve();
  }

  votingRegions(): ReturnType<Database['votingRegions']> {
    const { voters } = this.#script;
    if (voters === undefined) return Promise.reject(new SkerryError({ code: 'NO_LEADER' }));
    return Promise.resolve({ ...voters, region: 'region-1', mayVote: true, incarnation: 1, lockTtlMsMax: 15_000 });
  }

  setVoting(region: string, voting: boolean): Promise<void> {
    this.#record('setVoting', region, voting);
    return Promise.resolve();
  }

  forceVoters(region: string, { voting }: { readonly voting: boolean }): Promise<void> {
    this.#record('forceVoters', region, voting);
    return Promise.resolve();
  }

  lockRegions(): ReturnType<Database['lockRegions']> {
    const { lockRegions } = this.#script;
    return lockRegions === undefined
      ? Promise.reject(new SkerryError({ code: 'NO_LEADER' }))
      : Promise.resolve(lockRegions);
  }

  setLockRegion(prefix: string, region: string | null): Promise<void> {
    this.#record('setLockRegion', prefix, region);
    return Promise.resolve();
  }

  replicated(): ReturnType<Database['replicated']> {
    return Promise.resolve({ valid: true, timeout: false, replicatedTo: ['region-1'], region: 'region-1' });
  }

  splitPartitions(count: number): Promise<void> {
    this.#record('splitPartitions', count);
    return Promise.resolve();
  }

  members(): Promise<readonly Member[]> {
    return Promise.resolve(this.#script.members ?? []);
  }

  changeMembers({ add, remove, force }: Parameters<Database['changeMembers']>[0]): Promise<void> {
    this.#record('changeMembers', { add, remove, ...(force === true && { force }) });
    return Promise.resolve();
  }

  transferLeadership({ partition, to }: Parameters<Database['transferLeadership']>[0] = {}): Promise<void> {
    this.#record('transferLeadership', { partition, to });
    return Promise.resolve();
  }

  /** If the lock is held, this waits until the signal is aborted, even if the holder releases it. */
  async lock(name: string, options: LockOptions): Promise<Hold | null> {
    this.#record('lock', name, options);
    if (this.locks.has(name)) options.onWait({ reason: 'held', holder: 'db1 (pid 7)' });
    if (this.locks.has(name) && !options.wait) return null;
    if (this.locks.has(name)) {
      await once(options.signal, 'abort');
      throw new SkerryError({ code: 'ABORTED', definite: true });
    }
    const lost = new AbortController();
    this.locks.set(name, lost);
    const isHeld = (): boolean => !lost.signal.aborted;
    const remainingMs = (): number => this.lockRemainingMs ?? options.ttlMs;
    return {
      token: '17',
      lost: lost.signal,
      get held() {
        return isHeld();
      },
      get remainingMs() {
        return isHeld() ? remainingMs() : 0;
      },
      release: () => {
        this.onUnlock();
        return Promise.resolve(this.locks.delete(name) && isHeld());
      },
    };
  }

  /** Counts lines, which is enough for a log that only grows. */
  getLastLog(server: string, rawLogs: string): Promise<string> {
    const lines = rawLogs.split(/(?<=\n)/).filter((line) => line.endsWith('\n'));
    const from = this.#positions.get(server) ?? 0;
    this.#positions.set(server, lines.length);
    return Promise.resolve(lines.slice(from).join(''));
  }

  close(): Promise<void> {
    this.closed = true;
    return Promise.resolve();
  }

  #answer<Result extends object>(result: Result): Promise<Result & { readonly region: string | null }> {
    return Promise.resolve({ ...result, region: this.inRegion });
  }

  /** Omits the signal, which tests do not compare. */
  #record(...call: unknown[]): void {
    const options = call.at(-1);
    if (typeof options === 'object' && options !== null && 'signal' in options) {
      const { signal: _, ...rest } = options;
      this.calls.push([...call.slice(0, -1), rest]);
    } else this.calls.push(call);
  }
}

/** A batch of changes as a watch delivers it. */
export function batch(
  cursor: string,
  ...events: readonly [key: string, value: string | null][]
): Omit<WatchBatch, 'region'> {
  return {
    cursor,
    reset: false,
    events: events.map(([key, value]) => ({
      key,
      value: value === null ? null : Buffer.from(value),
      version: '1',
    })),
  };
}
