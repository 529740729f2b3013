import type { RegionId } from '@skerry/base';
import type { Member, RegionClients } from '@skerry/protocol';

/** What nodes tell of themselves and of other regions. */
export interface Told {
  readonly members: readonly Member[];
  readonly regions: readonly RegionClients[];
}

/** What the caller named of one region. */
export interface GivenRegion {
  readonly urls: readonly string[];
  /** Named before the one that is connected. */
  readonly isPreferred: boolean;
}

/** Given endpoints come before those learned from nodes. `http:` is taken for `ws:`. */
export function endpointUrl(text: string): string {
  const url = new URL(text.includes('://') ? text : `ws://${text}`);
  if (url.protocol === 'http:') url.protocol = 'ws:';
  if (url.protocol === 'https:') url.protocol = 'wss:';
  if (url.protocol !== 'ws:' && url.protocol !== 'wss:')
    throw new TypeError(`invalid endpoint ${text}: expected a ws:, wss:, http: or https: URL`);
  return url.href;
}

/** None for a node that announces nonsense, or nothing: it is not worth losing the others for. */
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

/** Which endpoints there are, and which region each belongs to, as far as is known. */
export class Directory {
  readonly #given: readonly string[];
  readonly #discover: boolean;
  /** Of given endpoints, by what welcomes from them said, or nodes announced. */
  readonly #regionOf = new Map<string, RegionId>();
  readonly #members = new Map<RegionId, readonly string[]>();
  #announced = new Map<RegionId, readonly string[]>();
  /** The endpoints that any connection last announced for each region, also if it has been evicted since. */
  readonly #lastKnown = new Map<RegionId, readonly string[]>();

  constructor(endpoints: readonly string[], discover: boolean) {
    this.#given = endpoints.map(endpointUrl);
    this.#discover = discover;
  }

  /** Those of the given endpoints first, in their order. A region with no known endpoint is left out. */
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

  /** Where to look for nodes of `region`; null: of any. Given endpoints of which nothing is known may be of every region. */
  urlsOf(region: RegionId | null): readonly string[] {
    if (region === null) return this.#given;
    const given = this.#given.filter((url) => (this.#regionOf.get(url) ?? region) === region);
    const learned = this.#discover
      ? [...(this.#members.get(region) ?? []), ...(this.#announced.get(region) ?? [])]
      : [];
    return [...new Set([...given, ...learned])];
  }

  /**
   * Given endpoints that are not of `region`, those of each other one together; one of which nothing is known, by itself. None
   * where the nodes know of one region alone.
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

  /** A node of `region` said welcome at this endpoint. */
  note(url: string, region: RegionId): void {
    if (this.#given.includes(url)) this.#regionOf.set(url, region);
  }

  /** A node of `region` told this; it replaces what was told before. */
  tell(region: RegionId, { members, regions }: Told): void {
    this.#members.set(region, endpointUrls(members.map(({ clientUrl }) => clientUrl)));
    this.#announced = new Map(regions.map((each) => [each.region, endpointUrls(each.clientUrls)]));
    this.remember(regions);
    for (const [name, urls] of this.#announced) {
      for (const url of urls) if (this.#given.includes(url) && !this.#regionOf.has(url)) this.#regionOf.set(url, name);
    }
  }

  remember(regions: Told['regions']): void {
    for (const { region, clientUrls } of this.#discover ? regions : []) {
      const urls = endpointUrls(clientUrls);
      if (urls.length > 0) this.#lastKnown.set(region, urls);
    }
  }

  lastKnown(region: RegionId): readonly string[] {
    return this.#lastKnown.get(region) ?? [];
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
