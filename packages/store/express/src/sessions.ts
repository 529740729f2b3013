/*
 * Stores each session as a map whose fields merge separately.
 *
 * express-session saves a changed session whole, and cannot know of a logout in another request or region. So a save
 * must not be able to write what makes a session valid: only the first save writes `login`, and only a logout writes
 * `logout`. A save that arrives after the logout, or after the whole key has expired, therefore revives nothing.
 */
import { SkerryError, type MapOf, type Response, type WriteResponse } from '@skerry/client';
import { hashOf, lifetimeOf, type Keyspace } from './keyspace.ts';
import { Renewals, rollingLifetime, type Lifetime } from './renewals.ts';

interface Fields {
  readonly login: true;
  readonly logout: true;
  readonly data: object | null;
}

/** A session as express-session passes it, or as JSON. */
export interface SessionData {
  readonly cookie?: {
    readonly originalMaxAge?: number | null | undefined;
    readonly maxAge?: number | null | undefined;
    readonly expires?: Date | string | boolean | null | undefined;
  };
}

type Written = Pick<WriteResponse, 'receipt'>;

interface Settings {
  readonly ttlMs: number;
  readonly majorityMs: number;
  readonly requireMajority: boolean;
}

interface Origin {
  /** False if the session came from the store. */
  readonly isNew: boolean;
  /** The ID that the request had brought, if the store did not find that session. */
  readonly replacedId: string | undefined;
}

export class Sessions {
  readonly #keys: Keyspace;
  readonly #settings: Settings;
  readonly #renewals: Renewals;

  constructor(keys: Keyspace, settings: Settings) {
    this.#keys = keys;
    this.#settings = settings;
    this.#renewals = new Renewals(keys);
  }

  /** Returns null if there is no such session. Throws if no node responds. */
  async load(id: string): Promise<object | null> {
    const map = this.#map(id);
    const readLocally = (): Promise<Response<Partial<Fields>>> => this.#keys.once((options) => map.get(options));
    let found = await readLocally();
    if (found.value?.login !== true && found.value?.logout !== true) {
      // The login may not have reached this region yet. Other sessions' writes, which may be lost, must not delay the read.
      const read = await map.get({ ...this.#briefly, catchUpMs: 0 }).catch((error: unknown) => {
        // A new cluster has no majority until all of its regions have met.
        if (!(error instanceof SkerryError) || error.code !== 'UPGRADE_FIRST') throw error;
      });
      // The timeout does not tell a missing majority from missing nodes, but a local read does.
      found = read?.timeout === false ? read : await readLocally();
    }
    const { value: fields, expiresAtMs } = found;
    const data = fields?.login === true && fields.logout !== true ? (fields.data ?? null) : null;
    this.#renewals.note(map.key, data === null ? undefined : expiresAtMs);
    return data;
  }

  /** Every save waits for a majority, because an application can log a user in by changing an existing session. */
  async save(id: string, session: SessionData, { isNew, replacedId }: Origin): Promise<void> {
    const data = JSON.parse(JSON.stringify(session)) as object;
    const before = isNew ? null : await this.load(id);
    // The session may have ended since it was loaded. A write to an expired key would also delete it where it was renewed.
    if (!isNew && before === null) return;
    const { ms, slackMs } = this.#lifetimeOf(session);
    // A concurrent request may skip its renewal, and rely on the slack. A new session has no other requests yet.
    const written = await (isNew
      ? this.#write(id, { login: true, data }, ms)
      : this.#write(id, { data }, ms + slackMs));
    if (await this.#isConfirmed(written)) return;
    // Passport logs out by saving the session without its user, and destroys it only if that succeeds.
    const endedId = hasUser(before) ? id : replacedId;
    if (endedId !== undefined && !hasUser(data)) await this.#markLogout(endedId);
    throw this.#noMajorityError();
  }

  async renew(id: string, session: SessionData): Promise<void> {
    await this.#renewals.renew(this.#map(id).key, this.#lifetimeOf(session));
  }

  async end(id: string): Promise<void> {
    if (!(await this.#isConfirmed(await this.#markLogout(id)))) throw this.#noMajorityError();
  }

  /** A delete would leave the fields that this region has not received yet. If those have a later deadline, the mark gets it too. */
  #markLogout(id: string): Promise<Written> {
    return this.#write(id, { logout: true, data: null }, lifetimeOf(this.#settings.ttlMs));
  }

  #write(id: string, fields: Partial<Fields>, expiresInMs: number): Promise<Written> {
    const map = this.#map(id);
    this.#renewals.note(map.key);
    return this.#keys.repeatable((options) => map.update(fields, { ...options, expiresInMs }));
  }

  async #isConfirmed(written: Written): Promise<boolean> {
    return (await this.#reachesMajority(written)) || !this.#settings.requireMajority;
  }

  #noMajorityError(): SkerryError {
    const detail = `the write of a session has not reached a majority of the regions in ${this.#settings.majorityMs} ms`;
    return new SkerryError({ code: 'TIMEOUT', detail, definite: false });
  }

  /** The write is already durable on one node, and replicates in any case, so only its rejection throws. */
  async #reachesMajority({ receipt }: Written): Promise<boolean> {
    if (receipt === undefined) return false;
    const status = await this.#keys.db
      .receipt(receipt)
      .wait(this.#briefly)
      .catch((error: unknown) => {
        if (error instanceof SkerryError) return null;
        throw error;
      });
    if (status?.state === 'rejected') throw new Error(`Skerry rejected the write of a session: ${status.reason}`);
    return status !== null && status.timeout !== true && status.state !== 'unknown';
  }

  get #briefly(): { readonly regions: 'majority'; readonly blocking: false; readonly timeoutMs: number } {
    return { regions: 'majority', blocking: false, timeoutMs: this.#settings.majorityMs };
  }

  #map(id: string): MapOf<Fields> {
    return this.#keys.db.map<Fields>(this.#keys.prefix + hashOf(id));
  }

  /** A renewal does not rewrite the stored cookie, so its `expires` can lie in the past while the session is alive. */
  #lifetimeOf({ cookie = {} }: SessionData): Lifetime {
    const { originalMaxAge, maxAge, expires } = cookie;
    const ms = [originalMaxAge, maxAge].find(Number.isFinite);
    if (ms != null) return rollingLifetime(ms);
    const untilExpiresMs =
      expires == null || typeof expires === 'boolean' ? NaN : Number(new Date(expires)) - Date.now();
    return Number.isNaN(untilExpiresMs)
      ? rollingLifetime(this.#settings.ttlMs)
      : { ms: lifetimeOf(untilExpiresMs), slackMs: 0 };
  }
}

/** Looks where Passport keeps the user, and where the examples of express-session do. */
function hasUser(
  data: { readonly passport?: { readonly user?: unknown } | null; readonly user?: unknown } | null,
): boolean {
  return (data?.passport?.user ?? data?.user) != null;
}
