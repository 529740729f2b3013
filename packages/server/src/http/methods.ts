import type { FastifyInstance, RouteOptions } from 'fastify';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** Of a route that ends in `*`: what the address must end in, too. */
    readonly endsIn?: string;
    /** Of a route that ends in `*`: the rest of the address has no slash. */
    readonly isOneSegment?: boolean;
    /** Answered without an access token. */
    readonly isPublic?: boolean;
    /** The setting behind `bodyLimit`; default: that of JSON. */
    readonly limit?: string;
  }
}

interface Address {
  readonly start: string;
  /** null: nothing may follow. */
  readonly end: string | null;
  readonly isOneSegment?: boolean;
  readonly method: string;
}

/** Which methods each address takes. Routes that are added afterwards are noted, and wherever there is `GET` there is `HEAD`. */
export class Methods {
  readonly #addresses: Address[] = [];

  constructor(app: FastifyInstance) {
    app.addHook('onRoute', (route) => {
      for (const method of [route.method].flat()) this.#addresses.push(addressOf(route, method));
      // Not the one of Fastify, which says that what was not modified is empty. Node leaves the body out by itself.
      if (route.method === 'GET') app.route({ ...route, method: 'HEAD' });
    });
  }

  /** None if there is nothing at this path. */
  at(path: string): readonly string[] {
    const taken = this.#addresses.filter((address) => matches(address, path));
    return [...new Set(taken.map(({ method }) => method))];
  }
}

function matches({ start, end, isOneSegment = false }: Address, path: string): boolean {
  if (end === null) return path === start;
  return path.startsWith(start) && path.endsWith(end) && !(isOneSegment && path.includes('/', start.length));
}

function addressOf({ url, config }: RouteOptions, method: string): Address {
  return url.endsWith('*')
    ? { start: url.slice(0, -1), end: config?.endsIn ?? '', isOneSegment: config?.isOneSegment === true, method }
    : { start: url, end: null, method };
}
