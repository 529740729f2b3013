import { checkOptions } from '@skerry/base';
import { warnUnlessAwaited } from './failures.ts';
import { checkDuration, Keyspace, type StoreClient, type StoreOptions } from './keyspace.ts';
import { checkTracking, SessionTracker, type BaseStore } from './session-tracker.ts';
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

/** The sessions of express-session's `Store`, with the fields that the application has declared. */
type DataOf<Store> = Store extends { set(id: string, data: infer Data, ...rest: never[]): void } ? Data : object;

/** Without a callback, the methods of a session store return promises. */
export interface SessionStorePromises<Data> {
  get(id: string): Promise<Data | null>;
  set(id: string, data: Data): Promise<void>;
  touch(id: string, data: Data): Promise<void>;
  destroy(id: string): Promise<void>;
}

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
): SessionStorePromises<DataOf<Store>> & Store {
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
  const Store = session.Store as unknown as new () => BaseStore;
  // `import * as session` has the middleware as its default export.
  const middleware: unknown = Reflect.get(session, 'default') ?? session;
  if (typeof middleware === 'function') checkTracking(middleware as Parameters<typeof checkTracking>[0], Store);
  return createStore(sessions, Store) as SessionStorePromises<DataOf<Store>> & Store;
}

function createStore(sessions: Sessions, Store: new () => BaseStore): object {
  const tracker = new SessionTracker();
  const { stored, replacedIds } = tracker;

  // The store never emits `disconnect`, because express-session would then serve requests without their sessions.
  class SkerryStore extends tracker.extend(Store) {
    get(id: string, callback?: Callback<object | null>): Promise<object | null> | undefined {
      const onLoaded: Callback<object | null> = (error, data) =>
        data === null ? tracker.duringMiss(id, () => callback?.(error, data)) : callback?.(error, data);
      return respond(callback && onLoaded, async () => {
        const data = await sessions.load(id);
        if (data !== null) stored.add(data);
        return data;
      });
    }

    set(id: string, data: SessionData, callback?: Callback): Promise<void> | undefined {
      return respond(callback, async () => {
        await sessions.save(id, data, { isNew: !stored.has(data), replacedId: replacedIds.get(id) });
        stored.add(data);
      });
    }

    touch(id: string, data: SessionData, callback?: Callback): Promise<void> | undefined {
      return respond(callback, () => sessions.renew(id, data));
    }

    destroy(id: string, callback?: Callback): Promise<void> | undefined {
      const ids = [id, replacedIds.get(id) ?? []].flat();
      return respond(callback, async () => void (await Promise.all(ids.map((each) => sessions.end(each)))));
    }
  }
  return new SkerryStore();
}

function respond<T>(callback: Callback<T> | undefined, run: () => Promise<T>): Promise<T> | undefined {
  if (typeof callback !== 'function') return warnUnlessAwaited(run());
  void run().then((result) => callback(null, result), callback);
  return undefined;
}
