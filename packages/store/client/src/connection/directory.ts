import { withoutCredentials, type RegionId, type TlsPolicy } from '@skerry/base';
import type { Member, RegionClients } from '@skerry/protocol';

/** The members and regions that a node announces. */
export interface Told {
  readonly members: readonly Member[];
  readonly regions: readonly RegionClients[];
}

/** The endpoints of one region that the caller passed to `connect()`. */
export interface GivenRegion {
  readonly urls: readonly string[];
  /** True if the caller listed this region before the connected one. */
  readonly isPreferred: boolean;
}

/** Normalizes an endpoint to a WebSocket URL. `http:` becomes `ws:`, and `https:` becomes `wss:`. */
export function endpointUrl(text: string): string {
  const invalid = (): TypeError =>
    new TypeError(`invalid endpoint ${withoutCredentials(text)}: expected a ws:, wss:, http: or https: URL`);
  let url: URL;
  try {
    url = new URL(text.includes('://') ? text : `ws://${text}`);
  } catch {
    // The original error has the whole text as a property, with any password in it.
    throw invalid();
  }
  if (url.protocol === 'http:') url.protocol = 'ws:';
  if (url.protocol === 'https:') url.protocol = 'wss:';
  if (url.protocol !== 'ws:' && url.protocol !== 'wss:') throw invalid();
  return url.href;
}

/**
 * Normalizes announced endpoints. It skips empty and invalid ones, so that one misconfigured node does not hide the
 * others.
 */
export function endpointUrls(texts: readonly string[]): string[] {
  return texts.flatMap((text) => {
    if (text === '') return [];
    try {
      return [endpointUrl(text)];
    } catch {
      return [];
    }
  });
}

/**
 * The known endpoints and their regions. Endpoints given by the caller come before those learned from nodes. The client dials only
 * addresses that this class returns, so that none escapes the {@link TlsPolicy}.
 */
export class Directory {
  readonly #given: readonly string[];
  readonly #discover: boolean;
  readonly #tlsPolicy: TlsPolicy;
  /** The region of each given endpoint, learned from its handshake or from an announcement. */
  readonly #regionOf = new Map<string, RegionId>();
  readonly #members = new Map<RegionId, readonly string[]>();
  #announced = new Map<RegionId, readonly string[]>();
  /** The endpoints that any connection last announced for each region, also if it has been evicted since. */
  readonly #lastKnown = new Map<RegionId, readonly string[]>();

  constructor(endpoints: readonly string[], discover: boolean, tlsPolicy: TlsPolicy) {
    this.#given = endpoints.map(endpointUrl);
    this.#discover = discover;
    this.#tlsPolicy = tlsPolicy;
  }

  /**
   * The known regions, starting with those of the given endpoints in their order. Regions without a known endpoint are
   * omitted.
   */
  get regions(): RegionId[] {
    const given = this.#given.map((url) => this.#regionOf.get(url)).filter((region) => region !== undefined);
    return [...new Set([...given, ...(this.#discover ? this.#announced.keys() : [])])].filter((region) =>
      this.#isIn(region),
    );
  }

  /** The given endpoints whose region is unknown. */
  get unplaced(): string[] {
    return this.#given.filter((url) => !this.#regionOf.has(url));
  }

  /**
   * Returns the endpoints to try for `region`, or all given endpoints for null. A given endpoint whose region is
   * unknown is tried for every region.
   */
  urlsOf(region: RegionId | null): readonly string[] {
    if (region === null) return this.#given;
    const given = this.#given.filter((url) => (this.#regionOf.get(url) ?? region) === region);
    const learned = this.#discover
      ? [...(this.#members.get(region) ?? []), ...(this.#announced.get(region) ?? [])]
      : [];
    return [...new Set([...given, ...learned])];
  }

  /**
   * Groups the given endpoints outside `region` by their region. An endpoint whose region is unknown forms its own
   * group. The result is empty if the nodes announce only one region.
   */
  givenBeside(region: RegionId): GivenRegion[] {
    if (this.#announced.size < 2) return [];
    const groups = new Map<string, { urls: string[]; isPreferred: boolean }>();
    let isPreferred = true;
    for (const url of this.#given) {
      const its = this.#regionOf.get(url);
      const group = groups.get(its ?? url);
      if (its === region) isPreferred = false;
      else if (group === undefined) groups.set(its ?? url, { urls: [url], isPreferred });
      else group.urls.push(url);
    }
    return [...groups.values()];
  }

  /** Records that the node at this endpoint belongs to `region`, as its handshake showed. */
  note(url: string, region: RegionId): void {
    if (this.#given.includes(url)) this.#regionOf.set(url, region);
  }

  /** Records an announcement from a node of `region`, which replaces the previous one. */
  tell(region: RegionId, { members, regions }: Told): void {
    this.#members.set(region, this.#usable(members.map(({ clientUrl }) => clientUrl)));
    // A region that started empty does not know the nodes of the others yet.
    const urlsOf = ({ region: name, clientUrls }: RegionClients): readonly string[] =>
      clientUrls.length === 0 ? this.lastKnown(name) : this.#usable(clientUrls);
    this.#announced = new Map(regions.map((each) => [each.region, urlsOf(each)]));
    this.remember(regions);
    for (const [name, urls] of this.#announced) {
      for (const url of urls) if (this.#given.includes(url) && !this.#regionOf.has(url)) this.#regionOf.set(url, name);
    }
  }

  remember(regions: Told['regions']): void {
    for (const { region, clientUrls } of this.#discover ? regions : []) {
      const urls = this.#usable(clientUrls);
      if (urls.length > 0) this.#lastKnown.set(region, urls);
    }
  }

  lastKnown(region: RegionId): readonly string[] {
    return this.#lastKnown.get(region) ?? [];
  }

  /** Without discovery, the client dials no announced endpoint, so there is nothing to refuse or to warn about. */
  #usable(announced: readonly string[]): string[] {
    return endpointUrls(announced).filter((url) => !this.#discover || this.#tlsPolicy.allows(url));
  }

  #isIn(region: RegionId): boolean {
    return [...this.#regionOf.values()].includes(region) || (this.#announced.get(region) ?? []).length > 0;
  }
}

/** The endpoints that a client connects to. */
export type Endpoints = Pick<Directory, 'regions' | 'urlsOf' | 'givenBeside' | 'note' | 'tell'>;

/**
 * One region of another directory. What the region announces adds to the last known endpoints, but does not replace that directory's list
 * of regions, because a partitioned region may have evicted all others.
 */
export class RegionDirectory implements Endpoints {
  readonly regions: RegionId[];
  readonly #region: RegionId;
  readonly #shared: Directory;

  constructor(region: RegionId, shared: Directory) {
    this.regions = [region];
    this.#region = region;
    this.#shared = shared;
  }

  urlsOf(): readonly string[] {
    return [...new Set([...this.#shared.urlsOf(this.#region), ...this.#shared.lastKnown(this.#region)])];
  }

  givenBeside(): GivenRegion[] {
    return [];
  }

  note(url: string, region: RegionId): void {
    this.#shared.note(url, region);
  }

  tell(_: RegionId, { regions }: Told): void {
    this.#shared.remember(regions);
  }
}
