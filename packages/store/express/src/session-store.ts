import { checkOptions } from '@skerry/base';
import { checkDuration, Keyspace, type StoreClient, type StoreOptions } from './keyspace.ts';
import { Sessions, type SessionData } from './sessions.ts';

/** Options for {@link sessionStore}. */
export interface SessionStoreOptions extends StoreOptions {
  /** The lifetime of a session whose cookie has no `maxAge`, and of the mark of a logout, in milliseconds. The default is one day. */
  readonly ttlMs?: number | undefined;
  /** How long a save, a logout or a miss waits for a majority of the regions, in milliseconds. The default is 500. */
  readonly majorityMs?: number | undefined;
  /** Whether a save, a login or a logout fails with `TIMEOUT` if it has not reached a majority in that time. The default is false. */
  readonly requireMajority?: boolean | undefined;
}

type Callback<T = void> = (error: unknown, result?: T) => void;

/** The part of express-session's `Store` that this store overrides. */
interface BaseStore {
  createSession(request: unknown, data: object): object;
}

/** express-session gives a request a new ID and a new session with this function, which it assigns to its store. */
type Generate = (request: { sessionID?: string }) => void;

/** Only the request that got a new ID needs its entry, so the limit has to cover the requests in flight. */
const replacedIdsMax = 10_000;
const optionNames = ['prefix', 'timeoutMs', 'ttlMs', 'majorityMs', 'requireMajority'];
const ttlMsDefault = 86_400_000;
const majorityMsDefault = 500;

/**
 * Returns a store for express-session, whose module is the first argument. Once a region has a logout, no concurrent save
 * or renewal undoes it. By default the store needs no quorum. It reports an error if no node responds.
 */
export function sessionStore<Store extends object>(
  session: { readonly Store: abstract new () => Store },
  db: StoreClient,
  options: SessionStoreOptions = {},
): Store {
  if (typeof session?.Store !== 'function')
    throw new TypeError('sessionStore takes the module express-session first, as in sessionStore(session, db)');
  checkOptions('sessionStore()', options, optionNames);
  const {
    prefix = 'session/',
    ttlMs = ttlMsDefault,
    majorityMs = majorityMsDefault,
    requireMajority = false,
  } = options;
  if (typeof requireMajority !== 'boolean')
    throw new TypeError(`requireMajority: expected a boolean, got ${typeof requireMajority}`);
  const sessions = new Sessions(new Keyspace(db, { ...options, prefix }), {
    ttlMs: checkDuration('ttlMs', ttlMs),
    majorityMs: checkDuration('majorityMs', majorityMs),
    requireMajority,
  });
  /** The session objects that came from the store, or have been saved. Saving any other one is a login. */
  const stored = new WeakSet<object>();
  /**
   * The IDs that were not found, by the IDs that replaced them. Such a session may only not have arrived. The application
   * can no longer name it, so a logout of its replacement must end it too.
   */
  const replacedIds = new Map<string, string>();
  /** The ID of a miss, while express-session handles that miss. */
  let missedId: string | null = null;

  // The store never emits `disconnect`, because express-session would then serve requests without their sessions.
  class SkerryStore extends (session.Store as unknown as new () => BaseStore) {
    #generate: Generate | undefined;

    get generate(): Generate | undefined {
      return this.#generate;
    }

    set generate(generate: Generate) {
      this.#generate = (request) => {
        generate(request);
        if (missedId === null || request.sessionID === undefined) return;
        replacedIds.set(request.sessionID, missedId);
        missedId = null;
        if (replacedIds.size > replacedIdsMax) replacedIds.delete(replacedIds.keys().next().value as string);
      };
    }

    get(id: string, callback: Callback<object | null>): void {
      const onLoaded: typeof callback = (error, data) => {
        if (data != null) stored.add(data);
        missedId = data === null ? id : null;
        try {
          callback(error, data);
        } finally {
          missedId = null;
        }
      };
      respond(onLoaded, () => sessions.load(id));
    }

    set(id: string, data: SessionData, callback?: Callback): void {
      respond(callback, async () => {
        await sessions.save(id, data, { isNew: !stored.has(data) });
        stored.add(data);
      });
    }

    touch(id: string, data: SessionData, callback?: Callback): void {
      respond(callback, () => sessions.renew(id, data));
    }

    destroy(id: string, callback?: Callback): void {
      const ids = [id, replacedIds.get(id) ?? []].flat();
      respond(callback, async () => void (await Promise.all(ids.map((each) => sessions.end(each)))));
    }

    /** express-session calls this to turn the result of `get` into `req.session`. */
    override createSession(request: unknown, data: object): object {
      const created = super.createSession(request, data);
      stored.add(created);
      return created;
    }
  }
  return new SkerryStore() as unknown as Store;
}

/** `req.session.destroy()` may pass no callback. Its failure then becomes a warning, because a rejection would end the process. */
function respond<T>(callback: Callback<T> | undefined, run: () => Promise<T>): void {
  void run().then(
    (result) => callback?.(null, result),
    (error: unknown) => (callback === undefined ? process.emitWarning(error as Error) : callback(error)),
  );
}
