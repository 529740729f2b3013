import type { RegionId } from '@skerry/base';
import type {
  LinkedLives,
  LinkEffects,
  LinkEvents,
  RefusedRegion,
  RegionContacts,
  RegionDirectoryEntry,
} from '@skerry/replica';
import type { Logger } from 'pino';
import type { Warning } from '@skerry/node';
import type { ServerConfig } from '../config/config.ts';
import { lifeMetrics, refusalWarning, removalWarning } from './life-warnings.ts';
import type { MakeLink, NodeLink } from './node-link.ts';
import { VersionGate } from './version-gate.ts';

/** Regions announce themselves every second, so a region that was upgraded while it was down is accepted within this time. */
const announcedWithinMs = 3_000;

/** True if the configured kind of link stores region logs itself. The core needs this before the link is created. */
export function linkHasLog({ link }: ServerConfig): boolean {
  return link === 'nats';
}

/** Imports only the configured kind of link, because the NATS client takes 15 MB of memory. */
export async function loadLink(config: ServerConfig): Promise<MakeLink> {
  switch (config.link) {
    case 'direct':
      return (await import('./direct.ts')).makeDirectLink;
    case 'nats': {
      const { checkNatsCredentials, makeNatsLink } = await import('./nats.ts');
      checkNatsCredentials(config);
      return makeNatsLink;
    }
  }
}

/**
 * This node's connection to the other regions. Passes the core's effects to the link, and tracks which regions are
 * up, rejected or disconnected by fault injection.
 */
export class LinkedRegions {
  readonly carrier: NodeLink;
  readonly gate: VersionGate;
  readonly #up: Set<RegionId> = new Set();
  readonly #disconnected: Set<RegionId> = new Set();
  readonly #log: Logger;
  #entries: readonly RegionDirectoryEntry[] = [];
  #lives: LinkedLives = { life: 0, isRemoved: false, admitted: [], refused: [] };
  #rejections: ReadonlyMap<RegionId, string> = new Map();
  /** The regions that were rejected while they were down, and so have not received the reason. */
  readonly #uninformed: Set<RegionId> = new Set();

  constructor(make: (events: LinkEvents) => NodeLink, events: LinkEvents, log: Logger) {
    const gate = new VersionGate(events);
    this.gate = gate;
    this.#log = log;
    this.carrier = make({
      receive: (from, frame) => gate.receive(from, frame),
      receiving: (from) => events.receiving?.(from),
      entries: (batch) => gate.entries(batch),
      published: (partition, origin, last) => events.published(partition, origin, last),
      introduce: (region) => events.introduce(region),
      admit: (caller) => events.admit(caller),
      regionUp: (region) => {
        this.#up.add(region);
        gate.regionUp(region);
        if (this.#uninformed.has(region)) setTimeout(() => this.#inform(region), announcedWithinMs).unref();
      },
      regionDown: (region) => {
        this.#up.delete(region);
        gate.regionDown(region);
      },
    });
  }

  performEffects({ frames, batches, subscriptions }: LinkEffects): void {
    const { link } = this.carrier;
    for (const { region, frame } of frames) link.send(region, frame);
    for (const batch of batches) link.log?.publish(batch);
    for (const { partition, origin, from } of subscriptions) link.log?.subscribe(partition, origin, from);
  }

  setRegions(entries: readonly RegionDirectoryEntry[]): void {
    this.#entries = entries;
    this.#updateLink();
    this.#reportRejections(this.#others);
  }

  setLives(lives: LinkedLives): void {
    const before = this.#lives.refused;
    this.#lives = lives;
    this.#updateLink();
    for (const refused of lives.refused) {
      if (before.some(({ region, reason }) => region === refused.region && reason === refused.reason)) continue;
      const { what, todo } = this.#refusalWarning(refused);
      this.#log.warn({ remoteRegion: refused.region, reason: refused.reason }, `${what} ${todo}`);
    }
  }

  /** Includes evicted regions: one that is still running must learn of its eviction, so that it can rejoin. */
  get #others(): RegionDirectoryEntry[] {
    return this.#entries.filter(({ self }) => !self);
  }

  #updateLink(): void {
    const { life, admitted } = this.#lives;
    const isAble = life !== 0 && !this.#entries.some(({ stranded }) => stranded === true);
    const unavailable = 'this node reaches no leader of its own region; use another node, or wait for a leader';
    const contacts = this.#others.flatMap((entry) => {
      const admits = admitted.find(({ region }) => region === entry.region);
      return isAble && admits !== undefined ? [{ ...contactsOf(entry), admits }] : [];
    });
    this.carrier.link.setRegions(contacts, isAble ? undefined : unavailable);
  }

  #refusalWarning(refused: RefusedRegion): Warning {
    return refusalWarning(refused, this.#entries.find(({ self }) => self)?.region ?? '');
  }

  #reportRejections(entries: readonly RegionDirectoryEntry[]): void {
    const before = this.#rejections;
    this.#rejections = new Map(entries.flatMap(({ region, rejection }) => (rejection ? [[region, rejection]] : [])));
    for (const [region, detail] of this.#rejections) {
      if (before.get(region) === detail) continue;
      this.#log.warn({ region, code: 'PROTOCOL_VERSION', detail }, 'rejected a region');
      this.#uninformed.add(region);
      this.#inform(region);
    }
    for (const region of before.keys())
      if (!this.#rejections.has(region) && entries.some((entry) => entry.region === region))
        this.#log.info({ region }, 'accepted a region that was upgraded');
  }

  /** Sends a rejected region the reason. That closes its connections, so it happens only once. */
  #inform(region: RegionId): void {
    const detail = this.#rejections.get(region);
    if (detail === undefined) this.#uninformed.delete(region);
    else if (this.#up.has(region) && this.#uninformed.delete(region)) this.carrier.reportRejection(region, detail);
  }

  /** All linked regions, and whether each is up. */
  describe(): { readonly region: RegionId; readonly up: boolean; readonly via: string | null }[] {
    return this.#others.map(({ region }) => ({ region, up: this.#up.has(region), via: this.carrier.via(region) }));
  }

  /** The link's error and the regions that it refuses, in the form that `skerry status` and the console show. */
  warnings(): Warning[] {
    const error = this.carrier.error();
    const removal = removalWarning(this.#lives, this.carrier.removedBy());
    const rejected = [
      ...(removal === null ? [] : [removal]),
      ...this.#lives.refused.map((one) => this.#refusalWarning(one)),
    ];
    if (error === null) return [...(this.carrier.warnings?.() ?? []), ...rejected];
    return [
      { what: `Link error: ${error}.`, todo: 'Check the NATS server, credentials and permissions (docs/nats.md).' },
      ...rejected,
    ];
  }

  cut(region: RegionId): void {
    this.#disconnected.add(region);
    this.carrier.link.cut(region);
  }

  heal(region: RegionId): void {
    this.#disconnected.delete(region);
    this.carrier.link.heal(region);
  }

  cutRegions(): RegionId[] {
    return [...this.#disconnected];
  }

  metrics(): Readonly<Record<string, number>> {
    return { ...this.carrier.link.metrics(), ...lifeMetrics(this.#lives), link_regions_up: this.#up.size };
  }
}

/**
 * The addresses of a region: first those that the region announced, then the configured ones, in case all its nodes
 * have moved.
 */
export function contactsOf({ region, nodes, urls, isEstablished }: RegionDirectoryEntry): RegionContacts {
  return {
    region,
    urls: [...new Set([...nodes.map(({ peerUrl }) => peerUrl), ...urls])],
    ...(isEstablished && { isEstablished }),
  };
}
