import type { FastifyInstance, RouteOptions } from 'fastify';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** For a route that ends in `*`: the path must have one of these suffixes. */
    readonly endsIn?: readonly string[];
    /** For a route that ends in `*`: the rest of the path must not contain a slash. */
    readonly isOneSegment?: boolean;
    /** The route requires no access token. */
    readonly isPublic?: boolean;
    /** The name of the setting behind `bodyLimit`, for error messages. Defaults to `clientLimits.httpJsonBytesMax`. */
    readonly limit?: string;
  }
}

interface RoutePattern {
  readonly start: string;
  /** The path must have one of these suffixes. If null, the path must equal `start`. */
  readonly ends: readonly string[] | null;
  readonly isOneSegment?: boolean;
  readonly method: string;
}

/**
 * Records the HTTP methods of each path, for routes added after construction. Also adds a `HEAD` route for every `GET`
 * route.
 */
export class AllowedMethods {
  readonly #patterns: RoutePattern[] = [];

  constructor(app: FastifyInstance) {
    app.addHook('onRoute', (route) => {
      for (const method of [route.method].flat()) this.#patterns.push(routePatternOf(route, method));
      // Fastify's own `HEAD` route reports a 304 response as having an empty body. Node omits the body by itself.
      if (route.method === 'GET') app.route({ ...route, method: 'HEAD' });
    });
  }

  /** Returns the methods that the path accepts, or an empty list if no route matches it. */
  at(path: string): readonly string[] {
    const matching = this.#patterns.filter((pattern) => matches(pattern, path));
    return [...new Set(matching.map(({ method }) => method))];
  }
}

function matches({ start, ends, isOneSegment = false }: RoutePattern, path: string): boolean {
  if (ends === null) return path === start;
  return (
    path.startsWith(start) &&
    ends.some((end) => path.endsWith(end)) &&
    !(isOneSegment && path.includes('/', start.length))
  );
}

function routePatternOf({ url, config }: RouteOptions, method: string): RoutePattern {
  return url.endsWith('*')
    ? { start: url.slice(0, -1), ends: config?.endsIn ?? [''], isOneSegment: config?.isOneSegment === true, method }
    : { start: url, ends: null, method };
}
