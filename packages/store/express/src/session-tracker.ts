/* The parts of the session store that depend on private methods of express-session, and the check that they still work. */
import { createHmac } from 'node:crypto';
import { remember } from './keyspace.ts';

interface Request {
  sessionID?: string;
  session?: object;
}

/** express-session gives a request a new ID and a new session with this function, which it assigns to its store. */
type Generate = (request: Request) => void;

type Middleware = (request: Request, response: object, next: () => void) => void;

/** The part of express-session's `Store` that this file overrides. */
export interface BaseStore {
  createSession(request: unknown, data: object): object;
}

/** Follows what express-session does with the results of a store's `get`. */
export class SessionTracker {
  /** The session objects that came from the store, or have been saved. Saving any other one is a login. */
  readonly stored: WeakSet<object> = new WeakSet();
  /**
   * The IDs that were not found, by the IDs that replaced them. Such a session may only not have arrived. The application
   * can no longer name it, so a logout of its replacement must end it too.
   */
  readonly replacedIds: Map<string, string> = new Map();
  /** The ID of a miss, while express-session handles that miss. */
  #missedId: string | null = null;

  /** Runs the callback of a `get` that has found no session. */
  duringMiss(id: string, run: () => void): void {
    this.#missedId = id;
    try {
      run();
    } finally {
      this.#missedId = null;
    }
  }

  /** Returns a subclass of express-session's `Store` that reports to this tracker. */
  extend(Store: new () => BaseStore): new () => BaseStore {
    const { stored } = this;
    const onGenerated = ({ sessionID }: Request): void => {
      if (this.#missedId !== null && sessionID !== undefined) remember(this.replacedIds, sessionID, this.#missedId);
      this.#missedId = null;
    };
    return class extends Store {
      #generate: Generate | undefined;

      get generate(): Generate | undefined {
        return this.#generate;
      }

      set generate(generate: Generate) {
        this.#generate = (request) => {
          generate(request);
          onGenerated(request);
        };
      }

      /** express-session calls this to turn the result of `get` into `req.session`. */
      override createSession(request: unknown, data: object): object {
        const created = super.createSession(request, data);
        stored.add(created);
        return created;
      }
    };
  }
}

/** Sends a miss and a hit through the middleware, and throws unless a tracker sees both. Otherwise, a logout would not be final. */
export function checkTracking(session: (options: object) => Middleware, Store: new () => BaseStore): void {
  const [id, secret] = ['probe', 'probe'];
  const signature = createHmac('sha256', secret).update(id).digest('base64').replace(/=+$/, '');
  const tracker = new SessionTracker();
  const requestWith = (data: object | null): Request => {
    const get = (_: string, callback: (error: null, data: object | null) => void): void =>
      data === null ? tracker.duringMiss(id, () => callback(null, null)) : callback(null, data);
    const store = Object.assign(new (tracker.extend(Store))(), { get });
    const request = { url: '/', headers: { cookie: `connect.sid=s:${id}.${signature}` } } as Request;
    session({ store, secret, resave: false, saveUninitialized: false })(request, {}, () => {});
    return request;
  };
  const [{ sessionID = '' }, { session: loaded = {} }] = [requestWith(null), requestWith({ cookie: {} })];
  if (tracker.replacedIds.get(sessionID) !== id || !tracker.stored.has(loaded))
    throw new Error(
      'sessionStore does not work with this version of express-session, because it could not keep a logout final. ' +
        'Install express-session 1.19, or upgrade @skerry/express',
    );
}
