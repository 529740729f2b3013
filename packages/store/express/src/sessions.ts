/*
 * Stores each session as a map whose fields merge separately.
 *
 * express-session saves a changed session whole, and cannot know of a logout in another request or region. So a save
 * must not be able to write what makes a session valid: only the first save writes `login`, and only a logout writes
 * `logout`. A save that arrives after the logout, or after the whole key has expired, therefore revives nothing.
 */
import { SkerryError, type MapOf, type WriteResponse } from '@skerry/client';
import { hashOf, lifetimeOf, type Keyspace } from './keyspace.ts';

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

interface Settings {
  readonly ttlMs: number;
  readonly majorityMs: number;
  readonly requireMajority: boolean;
}

export class Sessions {
  readonly #keys: Keyspace;
  readonly #settings: Settings;

  constructor(keys: Keyspace, settings: Settings) {
    this.#keys = keys;
    this.#settings = settings;
  }

  /** Returns null if there is no such session. Throws if no node responds. */
  async load(id: string): Promise<object | null> {
    const map = this.#map(id);
    const readLocally = async (): Promise<Partial<Fields> | null> =>
      (await this.#keys.once((options) => map.get(options))).value;
    let fields = await readLocally();
    if (fields?.login !== true && fields?.logout !== true) {
      // The login may not have reached this region yet. Other sessions' writes, which may be lost, must not delay the read.
      const read = await map.get({ ...this.#briefly, catchUpMs: 0 }).catch((error: unknown) => {
        // A new cluster has no majority until all of its regions have met.
        if (!(error instanceof SkerryError) || error.code !== 'UPGRADE_FIRST') throw error;
      });
      // The timeout does not tell a missing majority from missing nodes, but a local read does.
      fields = read?.timeout === false ? read.value : await readLocally();
    }
    return fields?.login === true && fields.logout !== true ? (fields.data ?? null) : null;
  }

  /** Every save waits for a majority, because an application can log a user in by changing an existing session. */
  async save(id: string, session: SessionData, { isNew }: { readonly isNew: boolean }): Promise<void> {
    const data = JSON.parse(JSON.stringify(session)) as object;
    // The session may have ended since it was loaded. A write to an expired key would also delete it where it was renewed.
    if (!isNew && (await this.load(id)) === null) return;
    await this.#write(id, isNew ? { login: true, data } : { data }, this.#lifetimeOf(session));
  }

  /** Changes only the deadline, and creates no key. */
  async renew(id: string, session: SessionData): Promise<void> {
    const { key } = this.#map(id);
    await this.#keys.repeatable((options) => this.#keys.db.expire(key, this.#lifetimeOf(session), options));
  }

  /** A delete would leave the fields that this region has not received yet. If those have a later deadline, the mark gets it too. */
  end(id: string): Promise<void> {
    return this.#write(id, { logout: true, data: null }, lifetimeOf(this.#settings.ttlMs));
  }

  async #write(id: string, fields: Partial<Fields>, expiresInMs: number): Promise<void> {
    const map = this.#map(id);
    const written = await this.#keys.repeatable((options) => map.update(fields, { ...options, expiresInMs }));
    if (!(await this.#reachesMajority(written)) && this.#settings.requireMajority) {
      const detail = `the write of a session has not reached a majority of the regions in ${this.#settings.majorityMs} ms`;
      throw new SkerryError({ code: 'TIMEOUT', detail, definite: false });
    }
  }

  /** The write is already durable on one node, and replicates in any case, so only its rejection throws. */
  async #reachesMajority({ receipt }: Pick<WriteResponse, 'receipt'>): Promise<boolean> {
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
  #lifetimeOf({ cookie = {} }: SessionData): number {
    const { originalMaxAge, maxAge, expires } = cookie;
    const untilExpiresMs =
      expires == null || typeof expires === 'boolean' ? null : Number(new Date(expires)) - Date.now();
    return lifetimeOf([originalMaxAge, maxAge, untilExpiresMs].find(Number.isFinite) ?? this.#settings.ttlMs);
  }
}
