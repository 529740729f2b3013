import { regionId, type PartitionId, type RegionId, type ReplicaId } from '@skerry/base';
import type { LinkEvents, LinkVerdict, LogBatch, RegionCaller } from '../ports/link.ts';
import type { LinkEndpoint, LinkHarness, linkMetricNames } from './link-harness.ts';

/**
 * Wraps a link endpoint and records every event that it delivers. It also detects events delivered from inside a call
 * to the link.
 */
export class RecordingEndpoint implements LinkEvents {
  endpoint: LinkEndpoint | null = null;
  readonly frames: { readonly from: RegionId; readonly frame: Uint8Array }[] = [];
  readonly batches: LogBatch[] = [];
  readonly acknowledged: { partition: PartitionId; origin: ReplicaId; last: number }[] = [];
  /** Connectivity events in order, such as `up region-2` and `down region-2`. */
  readonly changes: string[] = [];
  /** The regions that have called as `isEstablished`. */
  readonly rememberers: Set<RegionId> = new Set();
  /** The text of this endpoint's introduction, and the introductions that it has judged. */
  life = 'first';
  readonly judged: Set<string> = new Set();
  /** The only life that this endpoint admits, or null if it admits any. */
  admitted: string | null = null;
  /** The events that the link delivered during a call to it, which a link must never do. */
  readonly reentered: string[] = [];
  #calling = false;

  get region(): RegionId {
    return this.#started.region;
  }

  get url(): string {
    return this.#started.url;
  }

  get #started(): LinkEndpoint {
    if (this.endpoint === null) throw new Error('the endpoint is not started');
    return this.endpoint;
  }

  /** Calls the link, and records any event that it delivers before the call returns. */
  call<Result>(run: (link: LinkEndpoint['link']) => Result): Result {
    this.#calling = true;
    try {
      return run(this.#started.link);
    } finally {
      this.#calling = false;
    }
  }

  send(to: RecordingEndpoint, ...frames: Uint8Array[]): void {
    this.call((link) => {
      for (const frame of frames) link.send(to.region, frame);
    });
  }

  metric(name: (typeof linkMetricNames)[number]): number {
    const value = this.#started.link.metrics()[name];
    if (value === undefined) throw new Error(`metrics() lacks ${name}`);
    return value;
  }

  /** True if the latest event for the region of `other` was `regionUp`. */
  sees(other: RecordingEndpoint): boolean {
    return this.changes.findLast((change) => change.endsWith(` ${other.region}`)) === `up ${other.region}`;
  }

  framesFrom(other: RecordingEndpoint): Uint8Array[] {
    return this.frames.filter(({ from }) => from === other.region).map(({ frame }) => frame);
  }

  receive(from: RegionId, frame: Uint8Array): void {
    this.#note('receive');
    this.frames.push({ from, frame: Uint8Array.from(frame) });
  }

  entries(batch: LogBatch): void {
    this.#note('entries');
    this.batches.push({ ...batch, bytes: Uint8Array.from(batch.bytes) });
  }

  published(partition: PartitionId, origin: ReplicaId, last: number): void {
    this.#note('published');
    this.acknowledged.push({ partition, origin, last });
  }

  regionUp(region: RegionId): void {
    this.#note('regionUp');
    this.changes.push(`up ${region}`);
  }

  regionDown(region: RegionId): void {
    this.#note('regionDown');
    this.changes.push(`down ${region}`);
  }

  introduce(): Uint8Array {
    return text(this.life);
  }

  admit({ region, introduction, remembersUs }: RegionCaller): LinkVerdict {
    this.#note('admit');
    if (remembersUs) this.rememberers.add(region);
    const life = new TextDecoder().decode(introduction ?? undefined);
    this.judged.add(life);
    const isAdmitted = (this.admitted ?? life) === life;
    return isAdmitted
      ? { pairing: this.#pairingWith(life) }
      : { code: 'DUPLICATE_REGION', detail: 'another life is up' };
  }

  /** Lists the addresses of `all`, which share one region name, and admits only the first of them. */
  admitOnly(...all: readonly [RecordingEndpoint, ...RecordingEndpoint[]]): void {
    const [{ region, life }] = all;
    this.admitted = life;
    const admits = { pairing: this.#pairingWith(life) };
    this.call((link) => link.setRegions([{ region, urls: all.map(({ url }) => url), admits }]));
  }

  #pairingWith(life: string): string {
    return [this.life, life].sort().join('.');
  }

  #note(what: string): void {
    if (this.#calling) this.reentered.push(what);
  }
}

/** The endpoints of one test. */
export class TestEndpoints {
  readonly harness: LinkHarness;
  readonly all: RecordingEndpoint[] = [];

  constructor(harness: LinkHarness) {
    this.harness = harness;
  }

  /**
   * Starts an endpoint. The numbers become names such as `region-1` and `n1`. `inPlaceOf` is a crashed endpoint whose
   * address it reuses.
   */
  async start(region: number, node = 1, inPlaceOf?: RecordingEndpoint): Promise<RecordingEndpoint> {
    const end = new RecordingEndpoint();
    const before = inPlaceOf?.endpoint;
    end.endpoint = await this.harness.start({
      region: regionId(`region-${region}`),
      node: `n${node}`,
      events: end,
      ...(before === undefined || before === null ? {} : { inPlaceOf: before }),
    });
    this.all.push(end);
    return end;
  }

  /** Gives each endpoint the addresses of those in other regions, and waits until all are connected. */
  async meet(...ends: readonly RecordingEndpoint[]): Promise<void> {
    for (const end of ends) introduce(end, ...ends);
    await untilTrue('all regions see each other', () =>
      ends.every((end) => ends.every((other) => other.region === end.region || end.sees(other))),
    );
  }
}

/** Gives `end` the addresses of `others`, except those in its own region. */
export function introduce(end: RecordingEndpoint, ...others: readonly RecordingEndpoint[]): void {
  const regions = [...new Set(others.map(({ region }) => region))].filter((region) => region !== end.region);
  end.call((link) =>
    link.setRegions(
      regions.map((region) => ({
        region,
        urls: others.filter((other) => other.region === region).map(({ url }) => url),
      })),
    ),
  );
}

/** Waits until `fact` returns true. Fails with `what` in the message after `timeoutMs`. */
export async function untilTrue(what: string, fact: () => boolean, timeoutMs = 10_000): Promise<void> {
  const deadlineMs = performance.now() + timeoutMs;
  while (!fact()) {
    if (performance.now() > deadlineMs) throw new Error(`waited ${timeoutMs} ms in vain: ${what}`);
    await nextTurn();
  }
}

/** Yields to the event loop, so that it can process socket I/O. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 1));
}

/** Resends a frame until it arrives, because frames can be lost while a connection opens or closes. */
export async function deliver(from: RecordingEndpoint, to: RecordingEndpoint, frame: string): Promise<void> {
  await untilTrue(`${frame} arrives`, () => {
    // Decoding large frames in every turn would keep a slow reader from catching up.
    const candidates = to.framesFrom(from).filter(({ length }) => length === text(frame).length);
    if (texts(candidates).includes(frame)) return true;
    from.send(to, text(frame));
    return false;
  });
}

export function text(value: string): Uint8Array {
  return new TextEncoder().encode(value);
}

export function texts(frames: readonly Uint8Array[]): string[] {
  return frames.map((frame) => new TextDecoder().decode(frame));
}

/** Returns `size` bytes that depend on both the seed and the offset. */
export function patterned(size: number, seed = 1): Uint8Array {
  const bytes = new Uint8Array(size);
  for (let i = 0; i < size; i++) bytes[i] = (i * 31 + seed * 17 + (i >> 8)) & 0xff;
  return bytes;
}
