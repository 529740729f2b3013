import type { LookupAddress, LookupOptions } from 'node:dns';
import type { LookupFunction } from 'node:net';

/** Finds all addresses of a host name. It may take arbitrarily long. */
export type Resolve = (host: string, options: Pick<LookupOptions, 'hints'>) => Promise<LookupAddress[]>;

interface Host {
  /** From the last successful lookup. */
  addresses: LookupAddress[];
  /** The error of the last failed lookup. */
  failure: Error | null;
  /** Settles when the running lookup ends or is overdue; null if none is running. */
  lookup: Promise<void> | null;
}

/**
 * Keeps slow or failing DNS from blocking dials. Each host has at most one lookup running, and the lookup outlives the dial that
 * started it. Dials wait briefly for a fresh result, and otherwise use the last good addresses.
 */
export class AddressCache {
  readonly #resolve: Resolve;
  readonly #hosts = new Map<string, Host>();

  constructor(resolve: Resolve) {
    this.#resolve = resolve;
  }

  /** A `lookup` option for `net.connect`, which responds at most `waitMs` after the host's running lookup began. */
  lookupWithin(waitMs: number): LookupFunction {
    return (name, { all, hints }, callback) => {
      const host = this.#hosts.get(name) ?? { addresses: [], failure: null, lookup: null };
      this.#hosts.set(name, host);
      host.lookup ??= new Promise((settle) => {
        const timer = setTimeout(settle, waitMs);
        void this.#refresh(host, this.#resolve(name, { hints })).then(() => {
          clearTimeout(timer);
          settle();
        });
      });
      void host.lookup.then(() => {
        const [first] = host.addresses;
        if (first === undefined)
          callback(host.failure ?? new Error(`the DNS lookup of ${name} has no response yet`), []);
        else if (all === true) callback(null, host.addresses);
        else callback(null, first.address, first.family);
      });
    };
  }

  async #refresh(host: Host, result: Promise<LookupAddress[]>): Promise<void> {
    try {
      host.addresses = await result;
    } catch (error) {
      host.failure = error as Error;
    }
    host.lookup = null;
  }
}
