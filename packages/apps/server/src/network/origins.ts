import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import type { RegionStatus } from '@skerry/replica';

/**
 * The origin of a request, according to its browser headers:
 * - `own`: a page served from this same address, or a client that is not a browser.
 * - `listed`: a page from another origin that is allowed.
 * - `foreign`: a page from any other origin.
 */
export type OriginKind = 'own' | 'listed' | 'foreign';

/** The maximum number of distinct rejections that are logged, so that made-up origins cannot flood the log. */
const reportedMax = 100;

/** The parts of Node.js's `IncomingMessage` that the origin check needs. */
export interface OriginRequest {
  readonly headers: IncomingMessage['headers'];
  readonly socket: { readonly localAddress?: string | undefined; readonly localPort?: number | undefined };
}

/**
 * Normalizes an origin to the form that browsers send. Returns null if it is not a valid origin. `*` means all origins.
 */
export function readOrigin(text: string): string | null {
  if (text === '*') return text;
  if (!/^[a-z][a-z0-9+.-]*:\/\/[^/?#@*\s]+\/?$/i.test(text) || !URL.canParse(text)) return null;
  const { origin, protocol, host } = new URL(text);
  return origin === 'null' ? `${protocol}//${host}` : origin;
}

/**
 * Decides which web pages may use this node (CORS and CSRF protection). Any page that a user opens can send requests to
 * every address that the user's machine reaches, including a cluster on loopback. Only the browser's headers
 * distinguish such requests from other clients.
 */
export class Origins {
  #listed: ReadonlySet<string>;
  readonly #onForeign: (why: string) => void;
  readonly #consoles: () => readonly string[];
  #trustsLoopback: boolean;
  /** The rejection reasons that were already reported. */
  readonly #reported = new Set<string>();

  /**
   * - `allowed`: the allowed origins, normalized by {@link readOrigin}.
   * - `onForeign`: called once per rejected origin, because the browser does not show the page the reason.
   * - `consoles`: the origins of the consoles that this cluster's nodes serve.
   * - `trustsMachine`: also allow pages served from loopback addresses, as in development. Default: true.
   */
  constructor(
    allowed: readonly string[],
    {
      onForeign = () => {},
      consoles = () => [],
      trustsMachine = true,
    }: {
      readonly onForeign?: (why: string) => void;
      readonly consoles?: () => readonly string[];
      readonly trustsMachine?: boolean;
    } = {},
  ) {
    this.#listed = new Set(allowed);
    this.#onForeign = onForeign;
    this.#consoles = consoles;
    this.#trustsLoopback = trustsMachine;
  }

  /** Replaces the allowed origins after the settings were reloaded. */
  allow(allowed: readonly string[], { trustsMachine }: { readonly trustsMachine: boolean }): void {
    this.#listed = new Set(allowed);
    this.#trustsLoopback = trustsMachine;
  }

  classify(request: OriginRequest): OriginKind {
    const kind = this.#kindOf(request);
    const why = kind === 'foreign' ? foreignOriginMessage(request) : null;
    if (why !== null && !this.#reported.has(why) && this.#reported.size < reportedMax) {
      this.#reported.add(why);
      this.#onForeign(why);
    }
    return kind;
  }

  #kindOf(request: OriginRequest): OriginKind {
    const { origin, 'sec-fetch-site': site, 'sec-fetch-mode': mode } = request.headers;
    if (origin === undefined) {
      if (this.#listed.has('*')) return 'own';
      if (isFromBrowser(request) && this.#isDnsRebinding(request)) return 'foreign';
      // Reject images and scripts that another site embeds. Allow navigation, because only the user sees that response.
      return (site === 'cross-site' || site === 'same-site') && mode !== 'navigate' ? 'foreign' : 'own';
    }
    if (this.#listed.has('*') || this.#listed.has(origin) || this.#isTrustedLoopback(origin)) return 'listed';
    if (site === 'same-origin') return 'own';
    const { host, 'x-forwarded-host': forwardedHost } = request.headers;
    // Proxies often forward the host name without its port.
    const own = [origin, origin.replace(/:\d+$/, '')].map((text) => text.replace(/^.*:\/\//, ''));
    const isSame = [host, forwardedHost].some((name) => typeof name === 'string' && own.includes(name.toLowerCase()));
    if (isSame && !this.#isDnsRebinding(request)) return 'own';
    return this.#consoles().includes(origin) ? 'listed' : 'foreign';
  }

  #isTrustedLoopback(origin: string): boolean {
    return this.#trustsLoopback && isLoopback(hostOf(origin));
  }

  /**
   * Detects DNS rebinding: a loaded page points its own host name at 127.0.0.1, and then has the same origin as the
   * node. Its `Host` header has that name with the node's port. A request through a proxy on this machine names the
   * proxy's port instead.
   */
  #isDnsRebinding({ headers: { host = '' }, socket }: OriginRequest): boolean {
    const name = hostOf(`http://${host}`);
    return (
      isLoopback(socket.localAddress ?? '') &&
      host.endsWith(`:${socket.localPort}`) &&
      name.includes('.') &&
      isIP(name) === 0 &&
      !isLoopback(name) &&
      !this.#listed.has(`http://${host.toLowerCase()}`)
    );
  }
}

/**
 * The origins of the consoles that the nodes of these regions serve. A console also sends requests to the other nodes.
 */
export function consoleOrigins(regions: readonly Pick<RegionStatus, 'state' | 'nodes'>[]): string[] {
  const nodes = regions.flatMap((region) => (region.state === 'evicted' ? [] : region.nodes));
  return nodes.flatMap(({ adminUrl }) => (URL.canParse(adminUrl) ? [new URL(adminUrl).origin] : []));
}

/** The reason for rejecting a request from a foreign origin. */
export function foreignOriginMessage({ headers: { origin, host } }: Pick<OriginRequest, 'headers'>): string {
  return `the request comes from a web page at ${origin ?? host ?? 'another site'}, which is not listed in allowedOrigins`;
}

/**
 * Detects a browser that sends no `Sec-Fetch-*` headers. Browsers always send `Accept-Language`, which a page can
 * change but not omit. Node.js's `fetch` sends it too, but adds `Sec-Fetch-Mode` without `Sec-Fetch-Site`, which no
 * browser does.
 */
function isFromBrowser({ headers }: OriginRequest): boolean {
  return headers['accept-language'] !== undefined && headers['sec-fetch-mode'] === undefined;
}

/** The host of a URL without its port, or '' if the URL is invalid. */
function hostOf(url: string): string {
  return URL.canParse(url) ? new URL(url).hostname.replace(/^\[|\]$/g, '') : '';
}

function isLoopback(host: string): boolean {
  return /^(localhost|.*\.localhost|127\.\d+\.\d+\.\d+|::1|::ffff:127\..*)\.?$/.test(host);
}
