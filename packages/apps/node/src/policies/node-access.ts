import { isJwt } from '@skerry/base';
import { isChangeRuleKey } from '@skerry/delivery-records';
import type { LoginOptions } from '@skerry/protocol';
import { previousRelease, type CoreStatus } from '@skerry/replica';
import { RuleTable } from '../delivery/checks/change-rules/rule-table.ts';
import type { OpenRequests } from '../requests/requests.ts';
import { SchemaTable } from '../delivery/checks/schemas/schema-table.ts';
import { Schemas } from '../delivery/checks/schemas/schemas.ts';
import { Audit } from '../access/audit.ts';
import { RulesFeed, type FeedParts } from './feed.ts';
import { Issuers } from '../callers/jwt/issuers.ts';
import { JwtCallers } from '../callers/jwt/jwt-callers.ts';
import { SigningKeyCache } from '../callers/jwt/signing-key-cache.ts';
import type { BindingRecord, IssuerRecord } from '../callers/jwt/records.ts';
import { PrefixSchemasCache, RulesCache, type CacheStorage } from './rules-cache.ts';
import { isSchemaKey, type RoleRecord, type RuleChange, type TokenRecord } from '../callers/records.ts';
import type { RequestAccess } from '../access/guard.ts';
import { AccessTable, type Caller } from '../callers/table.ts';
import type { Log } from '../runtime/log.ts';
import { pause, type NodeRuntime } from '../runtime/runtime.ts';
import type { KeysHost } from '../callers/jwt/issuer-keys.ts';
import type { Validator } from '../delivery/checks/schemas/schema.ts';

/** The server's settings of the same names. */
export interface AccessSettings {
  readonly cluster: string;
  readonly bootstrapToken: string | null;
  readonly secure: boolean;
  readonly auditPrefixes: readonly string[];
  readonly openRequestsPerSecond: number | null;
}

export interface AccessParts {
  readonly runtime: NodeRuntime;
  readonly log: Log;
  readonly validator: Validator;
  /** Fetches the signing keys of an issuer of JWTs. */
  readonly fetchKeys: KeysHost['fetchKeys'];
}

/**
 * How long to wait for the current rules before using the cached ones. If this node hosts the rules, they arrive much
 * sooner.
 */
const cachedRulesAfterMs = 2_000;

/** The access rules, schemas, protections and freezes that one node enforces, from its settings and from the store. */
export class NodeAccess implements RequestAccess {
  readonly table: AccessTable;
  readonly jwts: JwtCallers;
  readonly schemas: Schemas;
  readonly changeRules: RuleTable;
  readonly audit: Audit;
  readonly isMigrating: () => boolean;
  readonly nowMs: () => number;
  readonly #runtime: NodeRuntime;
  readonly #cluster: string;
  #log: Log;
  #keyCache: SigningKeyCache | null = null;
  #feeds: readonly RulesFeed[] | null = null;
  #hasLoadedRules = false;
  readonly #awaitsOtherRegions: () => boolean;
  /** True if the rules were loaded before the region had caught up with another. */
  #hasLoadedEarly = false;

  constructor(
    config: AccessSettings,
    { runtime, log, validator, fetchKeys }: AccessParts,
    status: () => Pick<CoreStatus, 'clusterVersion' | 'awaitsOtherRegions'> | null,
  ) {
    this.isMigrating = () => (status()?.clusterVersion ?? 0) < previousRelease;
    this.#awaitsOtherRegions = () => status()?.awaitsOtherRegions ?? false;
    this.#cluster = config.cluster;
    this.#runtime = runtime;
    const nowMs = (this.nowMs = runtime.wallMs);
    this.changeRules = new RuleTable(nowMs);
    const issuers = new Issuers({
      nowMs,
      setTimer: runtime.setTimer,
      fetchKeys,
      cache: { read: (name) => this.#keyCache?.read(name) ?? null, save: (...kept) => this.#keyCache?.save(...kept) },
      onFailure: (issuer, failure) => {
        if (failure === null) this.#log.info({ issuer }, `fetched the signing keys of issuer ${issuer} again`);
        else this.#log.warn({ issuer }, `cannot fetch the signing keys of issuer ${issuer}: ${failure}`);
      },
    });
    const whyIncomplete = (): string | null => this.#whyIncomplete();
    this.table = new AccessTable({ ...tableOptionsOf(config), always: config.secure, issuers, nowMs, whyIncomplete });
    this.jwts = new JwtCallers({ table: this.table, nowMs, warn: (fields, text) => this.#log.warn(fields, text) });
    this.schemas = new Schemas(new SchemaTable(), validator);
    this.audit = new Audit(log, config.auditPrefixes, runtime.nowMs);
    this.#log = log;
  }

  /** Applies reloaded settings. */
  configure(config: AccessSettings, log: Log): void {
    this.table.configure(tableOptionsOf(config));
    this.audit.configure(log, config.auditPrefixes);
    this.#log = log;
  }

  warn(warnings: readonly string[]): void {
    for (const warning of warnings) this.#log.warn(warning);
  }

  /**
   * Loads the rules from the store, and resolves when they are in force. Later changes are applied automatically. While
   * no replica of the rules is reachable, the rules cached on this node apply.
   */
  async load(requests: OpenRequests, storage: CacheStorage, onChange?: FeedParts['onChange']): Promise<void> {
    this.#hasLoadedEarly ||= this.#awaitsOtherRegions();
    this.#keyCache ??= new SigningKeyCache(storage);
    const parts = { requests, runtime: this.#runtime, onChange };
    this.#feeds ??= [
      new RulesFeed(parts, new RulesCache(storage), (changes) => this.#apply(changes)),
      new RulesFeed(parts, new PrefixSchemasCache(storage), (changes) => this.schemas.table.apply(changes)),
    ];
    const cacheFallback = this.hasCachedRules ? [pause(cachedRulesAfterMs, this.#runtime)] : [];
    await Promise.race([Promise.all(this.#feeds.map((feed) => feed.load())), ...cacheFallback]);
    this.#hasLoadedRules = true;
  }

  #whyIncomplete(): string | null {
    if (!this.#hasLoadedRules) return 'it has not loaded the access rules';
    // The last rules can still be on their way to the table when the region has caught up, in pages or from another node.
    const isFeedBehind = this.#hasLoadedEarly && this.#feeds?.[0]?.hasBeenCurrent !== true;
    return this.#awaitsOtherRegions() || isFeedBehind ? 'its region has not synchronized with another region' : null;
  }

  #apply(changes: readonly RuleChange[]): void {
    this.schemas.table.apply(changes.filter(({ key }) => isSchemaKey(key)));
    this.changeRules.apply(changes.filter(({ key }) => isChangeRuleKey(key)));
    this.table.apply(changes.filter(({ key }) => !isSchemaKey(key) && !isChangeRuleKey(key)));
  }

  /** True if an earlier start of this node has loaded the rules, which may have changed since. */
  get hasCachedRules(): boolean {
    return this.#feeds?.every(({ hasCachedRules }) => hasCachedRules) ?? false;
  }

  /** True once the rules are loaded. */
  get hasLoadedRules(): boolean {
    return this.#hasLoadedRules;
  }

  get isOn(): boolean {
    return this.table.isOn;
  }

  stop(): void {
    for (const feed of this.#feeds ?? []) feed.stop();
    this.table.issuers.stop();
    this.schemas.validator.stop();
  }

  /** The caller with this token, valid or not, or with none. A JWT is valid only after {@link Caller.authenticate}. */
  callerOf(token: string | null): Caller {
    if (token !== null && isJwt(token) && !this.table.isBootstrap(token)) return this.jwts.callerOf(token);
    return this.table.callerOf(token);
  }

  /** True if the rules are loaded and the token is valid. */
  async admits(token: string | null): Promise<boolean> {
    const caller = this.callerOf(token);
    await caller.authenticate?.();
    return this.#hasLoadedRules && caller.problem() === null;
  }

  loginOptions(): LoginOptions {
    const issuers = this.issuers().flatMap(
      ({ name, url, audience, clientId, clientSecret, promptConsent, scopes, ca }) =>
        clientId === undefined ? [] : { name, url, audience, clientId, clientSecret, promptConsent, scopes, ca },
    );
    return { cluster: this.#cluster, issuers };
  }

  issuers(): ({ readonly name: string } & IssuerRecord)[] {
    return Array.from(this.table.issuers.byName, ([name, { record }]) => ({ name, ...record })).toSorted(byName);
  }

  bindings(): ({ readonly name: string } & BindingRecord)[] {
    return Array.from(this.table.issuers.bindings, ([name, record]) => ({ name, ...record })).toSorted(byName);
  }

  roles(): ({ readonly name: string } & RoleRecord)[] {
    return Array.from(this.table.roles, ([name, record]) => ({ name, ...record })).toSorted(byName);
  }

  /** All tokens, without the hashes of their secrets. */
  tokens(): ({ readonly id: string } & Omit<TokenRecord, 'hash'>)[] {
    return Array.from(this.table.tokens, ([id, { hash: _, ...record }]) => ({ id, ...record })).toSorted(byName);
  }
}

function tableOptionsOf({
  bootstrapToken,
  openRequestsPerSecond,
}: AccessSettings): Parameters<AccessTable['configure']>[0] {
  return { bootstrapToken, openLimit: { requestsPerSecond: openRequestsPerSecond ?? undefined } };
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return a.name < b.name ? -1 : a.name > b.name ? 1 : 0;
}
