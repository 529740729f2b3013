import type { IncomingHttpHeaders } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';
import type { Logger } from 'pino';
import type { ServerConfig } from '../config.ts';
import type { OpenRequests } from '../requests.ts';
import { SchemaTable } from '../schemas/schema-table.ts';
import { Schemas } from '../schemas/schemas.ts';
import { WorkerValidator } from '../schemas/validator/worker-validator.ts';
import { Audit } from './audit.ts';
import { tokenOf } from './callers.ts';
import { RulesFeed } from './feed.ts';
import type { KeptRules } from './kept-rules.ts';
import { isSchemaKey, type RoleRecord, type RuleChange, type TokenRecord } from './records.ts';
import type { RequestAccess } from './guard.ts';
import { AccessTable, type Caller } from './table.ts';
import { settingWarnings } from './warnings.ts';

type AccessSettings = Pick<
  ServerConfig,
  'bootstrapToken' | 'secure' | 'auditPrefixes' | 'openRequestsPerSecond' | 'clientLimits'
>;

/** Rules that are on this node's disk are there long before. */
const keptAfterMs = 2_000;

/** The access rules and schemas that one node enforces, from its settings and from the store. */
export class NodeAccess implements RequestAccess {
  readonly table: AccessTable;
  readonly schemas: Schemas;
  readonly audit: Audit;
  readonly isFinalized: () => boolean;
  #log: Logger;
  #feed: RulesFeed | null = null;
  #isKnown = false;

  readonly nowMs = (): number => Date.now();

  constructor(config: AccessSettings, log: Logger, isFinalized: () => boolean) {
    this.isFinalized = isFinalized;
    this.table = new AccessTable({ ...ofSettings(config), always: config.secure, nowMs: this.nowMs });
    this.schemas = new Schemas(new SchemaTable(), new WorkerValidator(config.clientLimits));
    this.audit = new Audit(log, config.auditPrefixes);
    this.#log = log;
    this.warn(settingWarnings(config));
  }

  /** Settings changed. */
  configure(config: AccessSettings, log: Logger): void {
    this.table.configure(ofSettings(config));
    this.audit.configure(log, config.auditPrefixes);
    this.#log = log;
    this.warn(settingWarnings(config));
  }

  warn(warnings: readonly string[]): void {
    for (const warning of warnings) this.#log.warn(warning);
  }

  /**
   * Reads the rules from the store; resolves when they are in force. Later ones follow by themselves. While nobody can be reached who has
   * them, those hold that this node knew last.
   */
  async load(requests: OpenRequests, kept: KeptRules): Promise<void> {
    this.#feed ??= new RulesFeed(requests, kept, (changes) => this.#apply(changes));
    const waiting = new AbortController();
    const patience = this.#feed.hasKeptRules ? [pause(keptAfterMs, null, { signal: waiting.signal, ref: false })] : [];
    await Promise.race([this.#feed.load(), ...patience]);
    waiting.abort();
    this.#isKnown = true;
  }

  #apply(changes: readonly RuleChange[]): void {
    this.schemas.table.apply(changes.filter(({ key }) => isSchemaKey(key)));
    this.table.apply(changes.filter(({ key }) => !isSchemaKey(key)));
  }

  /** Whether the rules were read. */
  get isKnown(): boolean {
    return this.#isKnown;
  }

  get isOn(): boolean {
    return this.table.isOn;
  }

  stop(): void {
    this.#feed?.stop();
    this.schemas.validator.stop();
  }

  callerOf(headers: IncomingHttpHeaders): Caller {
    return this.table.callerOf(tokenOf(headers));
  }

  /** Whether the rules are known, and the request's token is valid by them. */
  admits(headers: IncomingHttpHeaders): boolean {
    return this.#isKnown && this.callerOf(headers).problem() === null;
  }

  roles(): ({ readonly name: string } & RoleRecord)[] {
    return Array.from(this.table.roles, ([name, record]) => ({ name, ...record })).toSorted(byName);
  }

  /** Without what is stored of their secrets. */
  tokens(): ({ readonly id: string } & Omit<TokenRecord, 'hash'>)[] {
    return Array.from(this.table.tokens, ([id, { hash: _, ...record }]) => ({ id, ...record })).toSorted(byName);
  }
}

function ofSettings({
  bootstrapToken,
  openRequestsPerSecond,
}: AccessSettings): Parameters<AccessTable['configure']>[0] {
  return { bootstrapToken, openLimit: { requestsPerSecond: openRequestsPerSecond ?? undefined } };
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return a.name < b.name ? -1 : a.name > b.name ? 1 : 0;
}
