import type { RegionId, TlsPolicy } from '@skerry/base';
import { continuesLock, isRenewal, type MembersMessage, type WelcomeMessage } from '@skerry/protocol';
import { Call, type Settlement } from '../dispatch/call.ts';
import { Directory, RegionDirectory, type Endpoints, type Told } from '../connection/directory.ts';
import { Dispatcher } from '../dispatch/dispatcher.ts';
import type { DispatcherOptions } from '../dispatch/options.ts';
import { isAdminChange } from '../dispatch/traits.ts';
import { detailFrom, SkerryError } from '../errors.ts';
import type { Host } from '../host.ts';
import { RetryBudget } from '../dispatch/retry-budget.ts';
import { StartingWatches } from '../dispatch/starting-watches.ts';
import type { LinkEnd } from '../connection/link.ts';
import { LoneVoterCheck } from './lone-voter-check.ts';
import { followsHome } from './of-home.ts';
import { isAwaitedWrite, OpenWrites } from './open-writes.ts';
import { nearestOf } from './nearest.ts';
import { CallEntry, type CallRequest, type CallResult, type Stream, type StreamEntry } from '../dispatch/call-entry.ts';
import { RegionSelector, type RegionSelectorOptions } from './region-selector.ts';
import { RegionProber, type RegionProberOptions } from './region-prober.ts';
import { refusalOfSize } from '../sizes.ts';
import { SessionToken } from '../session/token.ts';
import type { RegionIdentity } from '../types.ts';

export interface RegionsOptions extends DispatcherOptions, RegionSelectorOptions, Omit<RegionProberOptions, 'link'> {
  readonly endpoints: readonly string[];
  /** If true, the client also uses the endpoints that nodes announce. */
  readonly discover: boolean;
  readonly tlsPolicy: TlsPolicy;
  /** If true, consistent calls may run in another region while the home region is down. */
  readonly failover: boolean;
  readonly graceMs: number;
  readonly readGraceMs: number;
  readonly inFlightMax: number;
  readonly inFlightBytesMax: number;
  /** See {@link Regions.pinnedTo}. */
  readonly pinned?: { readonly region: RegionId; readonly parent: Regions };
}

/**
 * How many of a connection's open requests are reserved for calls, up to half of the limit. Some nodes count watches
 * and calls against the same limit. Watches never end by themselves, so without a reserve, calls could wait forever.
 */
const callsLeft = 24;
const rejectAfterMs = 1;

/**
 * Routes a client's calls to the regions of a cluster. Each region has a {@link Dispatcher}, and the
 * {@link RegionSelector} decides which region is in use.
 *
 * The central invariant is that a write is retried only in the region to which it was first sent. If the client gives
 * up on that region, the write is undecided and gets a ticket. Global writes, whose IDs every region recognizes, and all other
 * calls continue in another region, unless they are tied to one region.
 */
export class Regions {
  /** Shared with the instances that {@link pinnedTo} creates. */
  readonly loneVoters: LoneVoterCheck;
  /** Shared likewise. */
  readonly startingWatches: StartingWatches;
  readonly writes: OpenWrites;
  readonly #host: Host;
  readonly #options: RegionsOptions;
  /** The endpoints of all regions. They are shared with the instances that {@link pinnedTo} creates. */
  readonly #cluster: Directory;
  readonly #directory: Endpoints;
  readonly #token: SessionToken;
  readonly #prober: RegionProber;
  readonly #lanes = new Map<RegionId, Dispatcher>();
  readonly #selector: RegionSelector;
  readonly #retryBudget = new RetryBudget();
  /** The pending result that rejected reads (index 0) and rejected writes (index 1) share. */
  readonly #rejections: (Promise<CallResult> | undefined)[] = [];
  #callCount = 0;
  readonly #streams = new Set<StreamEntry>();
  #bytes = 0;
  #closed = false;
  readonly onWelcome: Set<(welcome: WelcomeMessage) => void> = new Set();
  readonly onFailure: Set<(end: LinkEnd, url: string) => void> = new Set();
  readonly onMembers: Set<(members: MembersMessage) => void> = new Set();
  /** Listeners that are called when a connection to any region is established. */
  readonly onLaneUp: Set<(lane: Dispatcher) => void> = new Set();
  /** Listeners that are called with the new region when the current region changes. */
  readonly onMove: Set<(region: RegionId) => void> = new Set();

  constructor(host: Host, options: RegionsOptions, token: SessionToken) {
    this.#host = host;
    this.#options = options;
    this.#token = token;
    this.writes = new OpenWrites(host);
    const { endpoints, discover, tlsPolicy, pinned } = options;
    this.#cluster = pinned === undefined ? new Directory(endpoints, discover, tlsPolicy) : pinned.parent.#cluster;
    this.#directory = pinned === undefined ? this.#cluster : new RegionDirectory(pinned.region, this.#cluster);
    this.loneVoters = pinned?.parent.loneVoters ?? new LoneVoterCheck(host, options, this.#cluster);
    this.startingWatches = pinned?.parent.startingWatches ?? new StartingWatches(host);
    const urlsOf = (region: RegionId | null): readonly string[] => this.#directory.urlsOf(region);
    this.#prober = new RegionProber(
      host,
      { ...options, link: options },
      {
        urlsOf,
        isBeingDialed: (region) => this.#lanes.get(region)?.isReconnecting === true,
        onChange: () => {
          this.#selector.decide();
        },
        onProbed: (url, { welcome }) => {
          this.#tell(welcome.region, welcome, url);
        },
      },
    );
    this.#selector = new RegionSelector(host, options, {
      prober: this.#prober,
      first: this.#newLane(pinned?.region ?? null),
      around: {
        regions: () => this.#directory.regions,
        urlsOf,
        lanes: () => this.#all(),
        laneOf: (region) => this.#laneOf(region),
        onMove: (from, lost) => {
          this.#moved(from, lost);
        },
        onGone: (lane) => {
          this.#evacuate(lane, true);
        },
      },
    });
  }

  start(): void {
    this.#current.wanted = true;
  }

  /** The life of a region to which the client is connected, if its node has announced one. */
  lifeOf(region: string | null | undefined): number | undefined {
    const life = this.#lanes.get(region as RegionId)?.life ?? 0;
    return life === 0 ? undefined : life;
  }

  /** The welcome message of the current region, or null before the first connection. */
  get welcome(): WelcomeMessage | null {
    return this.#current.welcome ?? this.#options.pinned?.parent.welcome ?? null;
  }

  /** The name of the cluster, or `''` before the first handshake. */
  get clusterName(): string {
    return this.#options.cluster.name ?? '';
  }

  get endpoint(): string | null {
    return this.#current.endpoint;
  }

  get region(): RegionId | null {
    return this.#current.region;
  }

  get catchUpMs(): number {
    return this.#options.catchUpMs;
  }

  /** The home region, or `''` until it has been chosen. */
  get home(): RegionId {
    return this.#selector.home ?? this.#options.pinned?.region ?? ('' as RegionId);
  }

  /** Null while no node of the home region is connected. */
  get homeIdentity(): RegionIdentity | null {
    const { isUp, welcome, life } = this.#lanes.get(this.home) ?? this.#current;
    if (!isUp || welcome?.region !== this.home || life === 0) return null;
    return { cluster: welcome.cluster, region: welcome.region, life, initialPartitions: welcome.partitionCount };
  }

  get failover(): boolean {
    return this.#options.failover;
  }

  get hasOneVoter(): boolean {
    return this.#options.cluster.voters?.regions.length === 1;
  }

  /** Regions finalize an upgrade one after another. Until the home has, it cannot order a global write among its own (I3). */
  get hasGlobalConditions(): boolean {
    return (
      this.#options.cluster.hasGlobalConditions === true && this.#lanes.get(this.home)?.awaitsFinalization !== true
    );
  }

  /** The known regions, in order of preference. */
  get known(): readonly {
    readonly region: RegionId;
    readonly roundTripMs: number | null;
    readonly current: boolean;
  }[] {
    return this.#selector.ranked().map((region) => ({
      ...this.#prober.distance(region),
      current: region === this.#current.region,
    }));
  }

  /** The number of open calls and streams. */
  get openCount(): number {
    return this.#callCount + this.#streams.size;
  }

  /** The requests of the open calls. */
  get requests(): CallRequest[] {
    return [...this.#all()].flatMap(({ requests }) => requests);
  }

  get token(): SessionToken {
    return this.#token;
  }

  moveOn(): void {
    this.#current.moveOn();
  }

  /** Finds the nearest of the regions that the given endpoints belong to. */
  async nearest(): Promise<RegionId> {
    const current = this.#current.region as RegionId;
    const others = this.#directory.givenBeside(current);
    if (others.length === 0) return current;
    return nearestOf(
      { host: this.#host, options: this.#options },
      {
        current,
        others,
        order: () => this.#directory.regions,
        measure: (done) => {
          this.#current.measure(done);
        },
        onProbed: (url, { welcome, roundTripMs }) => {
          this.#tell(welcome.region, welcome, url);
          this.#prober.note(welcome.region, roundTripMs);
        },
      },
    );
  }

  /** Sets the initial home region. */
  settle(home: RegionId): void {
    this.#selector.settle(home);
  }

  /** Replaces the home region, and moves the calls and watches that were waiting for the old one. */
  setHome(home: RegionId): void {
    const old = this.home;
    if (this.#closed) throw new SkerryError({ code: 'CLOSED', definite: true });
    if (home === old) return;
    if (!this.#directory.regions.includes(home)) throw this.#unknown(home);
    this.#selector.settle(home);
    const { calls, streams } = this.#laneOf(old).evacuate(true, followsHome);
    for (const entry of calls) {
      if (entry.request.region !== null) entry.request = { ...entry.request, region: home };
      this.#current.take(entry);
    }
    for (const entry of streams) this.#current.open(entry);
  }

  /**
   * Returns an instance that sends everything to `region`, and connects only while it is in use. It has its own
   * session. A shared session would see that region's latest writes, and reads in other regions would then wait for
   * them, in vain if the region is lost.
   */
  pinnedTo(region: RegionId): Regions {
    const options = { ...this.#options, failover: false, catchUpMs: 0, pinned: { region, parent: this } };
    const pinned = new Regions(this.#host, options, new SessionToken());
    if (this.#closed || this.writes.isFinishing) pinned.close();
    return pinned;
  }

  /** `finish` turns the result into the promise's value. If it throws, the promise rejects. */
  call<T>(request: CallRequest, finish: (result: CallResult) => T | PromiseLike<T>): Promise<T> {
    const refusal = this.#refusalOf(request);
    if (refusal !== null) return Promise.reject(refusal);
    const { write, isGlobal, repeatable, timeoutMs, outlastsOverload, operation } = request;
    const dispatcher = this.#laneFor(request);
    if (dispatcher.rejectsOnArrival(request)) return this.#rejection(write).then(finish);
    const graceMs = write ? this.#options.graceMs : this.#options.readGraceMs;
    const retryBudget = isRenewal(operation) ? undefined : this.#retryBudget;
    const nowMs = this.#host.nowMs();
    const isChange = isAdminChange(request);
    const call = new Call(
      {
        write,
        isChange,
        isGlobal,
        repeatable,
        timeoutMs,
        outlastsOverload,
        graceMs,
        random: this.#host.random,
        retryBudget,
      },
      nowMs,
    );
    this.#callCount++;
    if (isAwaitedWrite(request)) this.writes.begin();
    this.#bytes += request.bytes;
    return new Promise((resolve, reject) => {
      const entry = new CallEntry(request, call, (result) => {
        try {
          resolve(finish(this.#ended(request, result)));
        } catch (error) {
          reject(error as Error);
        }
      });
      if (request.signal !== undefined) entry.watchSignal(request.signal);
      if (write) this.startingWatches.hold(entry);
      const { leaders = [], partitionCount = 1 } = this.welcome ?? {};
      entry.turn = this.writes.turnOf(request, leaders.length > partitionCount);
      if (entry.turn !== null) entry.turn.onFree = () => entry.owner?.resume(entry);
      dispatcher.take(entry, nowMs);
    });
  }

  /** Rejected calls share one result. It waits for a timer, because a caller that retries in a loop would block the event loop. */
  #rejection(write: boolean): Promise<CallResult> {
    return (this.#rejections[Number(write)] ??= this.#rejectSoon(write));
  }

  async #rejectSoon(write: boolean): Promise<CallResult> {
    await new Promise<void>((resolve) => this.#host.setTimer(rejectAfterMs, resolve));
    this.#rejections[Number(write)] = undefined;
    const settlement = { kind: 'expired', outcome: write ? 'notApplied' : null } as const;
    return { settlement, ticket: null, region: null, behind: false, sentMs: null, waitedFor: 'an overloaded region' };
  }

  /** Throws if the call failed. */
  #ended(request: CallRequest, result: CallResult<Settlement>): CallResult {
    const { settlement, ticket, region } = result;
    this.#callCount--;
    if (isAwaitedWrite(request)) this.writes.end();
    this.#bytes -= request.bytes;
    if (settlement.kind === 'answer') this.#retryBudget.earn();
    if (settlement.kind !== 'failed') return result as CallResult;
    const detail = detailFrom(settlement, { region, home: this.home });
    throw new SkerryError({ ...settlement, detail, region, ...(ticket === null ? {} : { ticket }) });
  }

  #refusalOf(request: CallRequest): SkerryError | null {
    const { signal, bytes } = request;
    const region = request.region ?? this.#options.pinned?.region;
    // The open writes of a closing client may need further steps, and their leases.
    const isClosed =
      this.#closed || (this.writes.isFinishing && request.stepOf === undefined && !isRenewal(request.operation));
    if (isClosed || signal?.aborted === true)
      return new SkerryError({ code: isClosed ? 'CLOSED' : 'ABORTED', definite: true });
    const { inFlightMax, inFlightBytesMax } = this.#options;
    const tooLarge = refusalOfSize(request, this.welcome?.limits ?? null, inFlightBytesMax);
    if (tooLarge !== null) return new SkerryError(tooLarge);
    const isFull = this.#callCount >= inFlightMax || this.#bytes + bytes > inFlightBytesMax;
    if (isFull && !isRenewal(request.operation) && !continuesLock(request.operation)) {
      const open = `this client has ${this.#callCount} open calls with ${this.#bytes} bytes`;
      const detail = `${open}; to allow more, raise inFlightMax (${inFlightMax}) or inFlightBytesMax (${inFlightBytesMax})`;
      return new SkerryError({ code: 'OVERLOADED', detail });
    }
    const isConnected = region === this.#current.region && this.#current.isUp;
    return region === this.home && !isConnected && this.#isUnknown(region) ? this.#unknown(region) : null;
  }

  /** Opens a stream, and returns a function that closes it. */
  open(stream: Stream): () => void {
    const entry: StreamEntry = {
      stream,
      requestId: null,
      route: null,
      unchecked: [],
      hasBatch: false,
      isBehind: false,
    };
    if (this.#closed || this.writes.isFinishing) {
      stream.onClosed(new SkerryError({ code: 'CLOSED', definite: true }));
      return () => {};
    }
    const { requestsOpenMax } = this.welcome?.limits ?? { requestsOpenMax: Number.POSITIVE_INFINITY };
    if (this.#streams.size >= Math.max(requestsOpenMax / 2, requestsOpenMax - callsLeft)) {
      const detail = `this client has reached its limit of ${this.#streams.size} open watches`;
      stream.onClosed(new SkerryError({ code: 'LIMIT_EXCEEDED', detail }));
      return () => {};
    }
    const { home } = this;
    if (stream.staysHome && !(home === this.#current.region && this.#current.isUp) && this.#isUnknown(home)) {
      stream.onClosed(this.#unknown(home));
      return () => {};
    }
    this.#streams.add(entry);
    if (stream.staysHome && home !== this.#current.region) this.#laneOf(home).open(entry);
    else ([...this.#all()].find((lane) => !stream.staysHome && lane.holds(stream)) ?? this.#current).open(entry);
    return () => {
      this.#streams.delete(entry);
      for (const lane of this.#all()) if (lane.endStream(entry)) return;
    };
  }

  /** Sends a stream's request again after a temporary error. */
  reopen(stream: Stream): void {
    for (const entry of this.#streams) {
      if (entry.stream === stream) for (const lane of this.#all()) if (lane.reopen(entry)) return;
    }
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#selector.close();
    this.#prober.close();
    for (const lane of this.#all()) lane.close();
    if (this.#options.pinned === undefined) this.loneVoters.close();
    for (const { stream } of this.#streams) stream.onClosed(new SkerryError({ code: 'CLOSED', definite: true }));
    this.#streams.clear();
  }

  /** The dispatcher of the current region. */
  get #current(): Dispatcher {
    return this.#selector.current;
  }

  #all(): Set<Dispatcher> {
    return new Set([this.#current, ...this.#lanes.values()]);
  }

  #isUnknown(region: RegionId): boolean {
    return this.#directory.urlsOf(region).length === 0;
  }

  #unknown(region: RegionId): SkerryError {
    const known = this.#cluster.regions.join(', ');
    return new SkerryError({
      code: 'REGION_UNKNOWN',
      detail: `no node of ${region} is known; known regions: ${known}`,
    });
  }

  /**
   * Selects the dispatcher for a call. A ticket or receipt of an unknown region goes to the current region, which
   * reports it as unknown.
   */
  #laneFor({ region }: CallRequest): Dispatcher {
    if (region === null || region === this.#current.region) return this.#current;
    return region === this.home || this.#directory.regions.includes(region) ? this.#laneOf(region) : this.#current;
  }

  #laneOf(region: RegionId): Dispatcher {
    let lane = this.#lanes.get(region);
    if (lane === undefined) this.#lanes.set(region, (lane = this.#newLane(region)));
    return lane;
  }

  #newLane(region: RegionId | null): Dispatcher {
    return new Dispatcher(this.#host, this.#options, {
      region,
      token: this.#token,
      isLoneVoterHeld: (voters, onChecked) => this.loneVoters.holds(voters, onChecked),
      urls: (of) => this.#directory.urlsOf(of),
      roundTripMs: (of) => (this.#options.pinned?.parent ?? this).#prober.distance(of).roundTripMs,
      listener: {
        onUp: (of, welcome) => {
          this.#up(of, welcome);
        },
        onMembers: (of, members) => {
          this.#tell(of.region as RegionId, members, null);
          if (of === this.#current) for (const listener of this.onMembers) listener(members);
        },
        onFailure: (of, end, url) => {
          this.#selector.failed(of, url, end);
          if (of === this.#current) for (const listener of this.onFailure) listener(end, url);
        },
        onForeign: (url, itsRegion) => {
          this.#directory.note(url, itsRegion);
          this.#selector.decide();
        },
        onTrouble: () => {
          this.#selector.decide();
        },
        lanes: () => {
          // A region that does not respond must give the call back.
          this.#selector.decide();
          // An empty region names the others without their nodes, which a given endpoint may belong to.
          const named = this.welcome?.regions.map((one) => one.region) ?? [];
          const others = [...new Set([...this.#selector.ranked(), ...named])].filter(
            (one) => one !== this.#current.region && !this.#isUnknown(one),
          );
          return [() => this.#current, ...others.map((one) => () => this.#laneOf(one))];
        },
      },
    });
  }

  #up(lane: Dispatcher, welcome: WelcomeMessage): void {
    if (!this.#lanes.has(welcome.region)) this.#lanes.set(welcome.region, lane);
    this.#tell(welcome.region, welcome, lane.endpoint);
    if (lane === this.#current) for (const listener of this.onWelcome) listener(welcome);
    for (const listener of this.onLaneUp) listener(lane);
    this.#selector.decide();
  }

  #tell(region: RegionId, told: Told, url: string | null): void {
    if (url !== null) this.#directory.note(url, region);
    this.#directory.tell(region, told);
    this.#prober.setRegions(this.#directory.regions);
  }

  #moved(from: Dispatcher, lost: boolean): void {
    this.#evacuate(from, lost);
    const { region, welcome } = this.#current;
    for (const listener of this.onMove) listener(region as RegionId);
    if (welcome !== null) for (const listener of this.onWelcome) listener(welcome);
  }

  #evacuate(from: Dispatcher, lost: boolean): void {
    const { calls, streams } = from.evacuate(lost);
    for (const entry of calls) this.#current.take(entry);
    for (const entry of streams) this.#current.open(entry);
  }
}
