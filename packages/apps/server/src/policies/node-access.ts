import { setTimeout as pause } from 'node:timers/promises';
import { isJwt } from '@skerry/base';
import { isChangeRuleKey } from '@skerry/delivery-records';
import type { LoginOptions } from '@skerry/protocol';
import { unversionedRelease, type Release, type Replica, type Storage } from '@skerry/replica';
import type { ProxySettings } from '@skerry/sockets';
import type { Logger } from 'pino';
import { RuleTable } from '../delivery/checks/change-rules/rule-table.ts';
import type { ServerConfig } from '../config/config.ts';
import type { OpenRequests } from '../requests/requests.ts';
import { SchemaTable } from '../delivery/checks/schemas/schema-table.ts';
import { Schemas } from '../delivery/checks/schemas/schemas.ts';
import { WorkerValidator } from '../delivery/checks/schemas/validator/worker-validator.ts';
import { Audit } from '../access/audit.ts';
import { RulesFeed } from './feed.ts';
import { fetchKeys } from '../callers/jwt/discovery.ts';
import { Issuers } from '../callers/jwt/issuers.ts';
import { JwtCallers } from '../callers/jwt/jwt-callers.ts';
import { SigningKeyCache } from '../callers/jwt/signing-key-cache.ts';
import type { BindingRecord, IssuerRecord } from '../callers/jwt/records.ts';
import { PrefixSchemasCache, RulesCache } from './rules-cache.ts';
import { isSchemaKey, type RoleRecord, type RuleChange, type TokenRecord } from '../callers/records.ts';
import type { RequestAccess } from '../access/guard.ts';
import { AccessTable, type Caller } from '../callers/table.ts';
import { settingWarnings } from '../callers/warnings.ts';

type AccessSettings = Pick<
  ServerConfig,
  | 'cluster'
  | 'bootstrapToken'
  | 'secure'
  | 'auditPrefixes'
  | 'openRequestsPerSecond'
  | 'clientLimits'
  | 'issuerProxy'
  | 'issuerProxyBypass'
>;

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
  readonly changeRules: RuleTable = new RuleTable(() => Date.now());
  readonly audit: Audit;
  readonly clusterVersion: () => Release;
  readonly mayReachVersion: (release: Release) => boolean;
  readonly #cluster: string;
  #log: Logger;
  #proxy: ProxySettings | null;
  #keyCache: SigningKeyCache | null = null;
  #feeds: readonly RulesFeed[] | null = null;
  #hasLoadedRules = false;

  readonly nowMs = (): number => Date.now();

  constructor(
    config: AccessSettings,
    log: Logger,
    replica: () => Pick<Replica, 'clusterVersion' | 'mayReachVersion'> | null,
  ) {
    this.clusterVersion = () => replica()?.clusterVersion ?? unversionedRelease;
    this.mayReachVersion = (release) => replica()?.mayReachVersion(release) ?? true;
    this.#cluster = config.cluster;
    this.#proxy = proxyOf(config);
    const { nowMs } = this;
    const issuers = new Issuers({
      nowMs,
      fetchKeys: (issuer, signal) => fetchKeys(issuer, signal, this.#proxy),
      cache: { read: (name) => this.#keyCache?.read(name) ?? null, save: (...kept) => this.#keyCache?.save(...kept) },
      onFailure: (issuer, failure) => {
        if (failure === null) this.#log.info({ issuer }, `fetched the signing keys of issuer ${issuer} again`);
        else this.#log.warn({ issuer }, `cannot fetch the signing keys of issuer ${issuer}: ${failure}`);
      },
    });
    this.table = new AccessTable({ ...tableOptionsOf(config), always: config.secure, issuers, nowMs });
    this.jwts = new JwtCallers({ table: this.table, nowMs, warn: (fields, text) => this.#log.warn(fields, text) });
    this.schemas = new Schemas(new SchemaTable(), new WorkerValidator(config.clientLimits));
    this.audit = new Audit(log, config.auditPrefixes);
    this.#log = log;
    this.warn(settingWarnings(config));
  }

  /** Applies reloaded settings. */
  configure(config: AccessSettings, log: Logger): void {
    this.table.configure(tableOptionsOf(config));
    this.#proxy = proxyOf(config);
    this.audit.configure(log, config.auditPrefixes);
    this.#log = log;
    this.warn(settingWarnings(config));
  }

  warn(warnings: readonly string[]): void {
    for (const warning of warnings) this.#log.warn(warning);
  }

  /**
   * Loads the rules from the store, and resolves when they are in force. Later changes are applied automatically. While
   * no replica of the rules is reachable, the rules cached on this node apply.
   */
  async load(requests: OpenRequests, storage: Storage): Promise<void> {
    this.#keyCache ??= new SigningKeyCache(storage);
    this.#feeds ??= [
      new RulesFeed(requests, new RulesCache(storage), (changes) => this.#apply(changes)),
      new RulesFeed(requests, new PrefixSchemasCache(storage), (changes) => this.schemas.table.apply(changes)),
    ];
    const waiting = new AbortController();
    const cacheFallback = this.hasCachedRules
      ? [pause(cachedRulesAfterMs, null, { signal: waiting.signal, ref: false })]
      : [];
    await Promise.race([Promise.all(this.#feeds.map((feed) => feed.load())), ...cacheFallback]);
    waiting.abort();
    this.#hasLoadedRules = true;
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

function proxyOf({ issuerProxy, issuerProxyBypass }: AccessSettings): ProxySettings | null {
  return issuerProxy === null ? null : { url: issuerProxy, bypass: issuerProxyBypass };
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return a.name < b.name ? -1 : a.name > b.name ? 1 : 0;
}
