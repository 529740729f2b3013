import { SkerryError, type BypassOptions } from '@skerry/client';

type Method = (...parameters: unknown[]) => unknown;

/** The calls with which delivery writes, each with the position of its options. */
const optionPositions: ReadonlyMap<string | symbol, number> = new Map([
  ['txn', 1],
  ['delete', 1],
  ['set', 2],
]);

const clientsWithFallback = new WeakSet<object>();

/**
 * Returns a client that repeats a write with the bypass if the node accepts it from this token only in that way. A token with `bypass`
 * and without `write` needs that for every record of a rollout, and for keys that no rule covers. Other tokens send the bypass only
 * where a rule requires it, because they may lack that action elsewhere.
 */
export function withBypassFallback<Db extends object>(db: Db, bypass: string | undefined): Db {
  if (bypass === undefined || clientsWithFallback.has(db)) return db;
  const client = new Proxy(db, {
    get: (target, name): unknown => {
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== 'function') return member;
      const method = (member as Method).bind(target);
      if (name === 'inRegion') return (region: string) => withBypassFallback(method(region) as object, bypass);
      const position = optionPositions.get(name);
      return position === undefined ? method : retrying(method, position, bypass);
    },
  });
  clientsWithFallback.add(client);
  return client;
}

function retrying(write: Method, position: number, bypass: string): Method {
  return async (...parameters) => {
    const options = parameters[position] as BypassOptions | undefined;
    try {
      return await write(...parameters);
    } catch (error) {
      if (options?.bypass != null || !needsBypass(error)) throw error;
      return write(...parameters.slice(0, position), { ...options, bypass });
    }
  };
}

function needsBypass(error: unknown): boolean {
  return (
    error instanceof SkerryError && error.code === 'FORBIDDEN' && error.definite && error.details.action === 'bypass'
  );
}
