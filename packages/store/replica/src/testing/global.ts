import { clientId, partitionId, regionId, type ClientId } from '@skerry/base';
import {
  globalTicketText,
  type Answer,
  type ConflictEntry,
  type Idempotency,
  type OneWinner,
  type Operation,
} from '@skerry/api';
import { encodeLinkFrame, type LinkMessage } from '../regions/frames/link-message.ts';
import type { GlobalState, Mark } from '../state/global/global-state.ts';
import type { GlobalMessage } from '../state/global/messages.ts';
import { decodeRegionEntry } from '../state/regions/region-entry.ts';
import type { StateMachine } from '../state/state-machine.ts';
import { hex } from '../store/keys.ts';
import { stateOf } from './aging.ts';
import { connectOnly, evict, healed, started } from './evictions.ts';
import { answerOf } from './history.ts';
import type { RegionsOptions, RegionsWorld } from './regions-world.ts';
import { get, set, valueOf, type Call } from './world.ts';

/* Helpers for tests of global calls (I37). They look at the node n1 and the partition 0 unless they are told otherwise. */

interface CallOptions {
  readonly node?: string;
  readonly timeoutMs?: number;
}

interface WriteOptions extends CallOptions {
  /** Moves the time in the write's ID, as a client's wrong clock does. */
  readonly clockOffsetMs?: number;
  /** Any text. The attempts of all writes with this key are one write. */
  readonly idempotencyKey?: string;
  readonly idempotency?: Idempotency;
  readonly author?: string;
}

const writeCounts: WeakMap<RegionsWorld, number> = new WeakMap();

/** One global write. Creating it makes the first attempt. */
export class GlobalWrite {
  /** The latest attempt. */
  call: Call;
  readonly #world: RegionsWorld;
  readonly #operation: Operation;
  readonly #client: ClientId;
  readonly #idempotency: Idempotency | undefined;
  readonly #author: string | undefined;

  constructor(world: RegionsWorld, operation: Operation, options: WriteOptions & { readonly region: string }) {
    const { region, node, clockOffsetMs = 0, idempotencyKey } = options;
    const count = (writeCounts.get(world) ?? 0) + 1;
    writeCounts.set(world, count);
    this.#world = world;
    this.#operation = operation;
    this.#client = clientId(hex(wallMsOf(world, region, node) + clockOffsetMs, 12) + hex(count, 20));
    this.#author = options.author;
    this.#idempotency = idempotencyKey === undefined ? options.idempotency : idempotencyOf(idempotencyKey);
    this.call = this.#attempt(region, { ...options, retry: false });
  }

  get answer(): Answer | undefined {
    return this.call.answer;
  }

  /** Runs until the latest attempt has a response, and returns its {@link outcomeOf}. */
  settle(limitMs?: number): string {
    return outcomeOf(this.#world.settle(this.call, limitMs));
  }

  /** Makes another attempt with the same ID. */
  retry(region: string, options: CallOptions = {}): this {
    this.call = this.#attempt(region, { ...options, retry: true });
    return this;
  }

  /** Runs a `resolve` of this write, and returns its {@link outcomeOf}. */
  resolve(region: string, options: CallOptions = {}): string {
    return outcomeOf(this.#world.settle(this.beginResolve(region, options)));
  }

  beginResolve(region: string, options: CallOptions = {}): Call {
    const { key } = this.#operation as { key: string };
    const idempotencyName = this.#idempotency?.name;
    const ticket = globalTicketText({ key, client: this.#client, sequence: 1, idempotencyName });
    return this.#world.call(region, { kind: 'resolve', ticket }, options);
  }

  #attempt(region: string, { node, timeoutMs, retry }: CallOptions & { retry: boolean }): Call {
    return this.#world.call(region, this.#operation, {
      node: node ?? 'n1',
      timeoutMs: timeoutMs ?? null,
      regions: 'global',
      clientId: this.#client,
      sequence: 1,
      answeredBelow: 1,
      retry,
      ...(this.#idempotency && { idempotency: this.#idempotency }),
      ...(this.#author !== undefined && { author: this.#author }),
    });
  }
}

/** Such a write keeps its outcome for the usual retention. */
function idempotencyOf(key: string): Idempotency {
  const name = Buffer.from(key).toString('hex').padStart(32, '0').slice(-32);
  return { name, fingerprint: name, keepMs: 0, mode: 'write' };
}

/** Starts a global write, without running the world. */
export function beginWrite(
  world: RegionsWorld,
  region: string,
  operation: Operation & { readonly with?: WriteOptions },
): GlobalWrite {
  const { with: options, ...rest } = operation;
  return new GlobalWrite(world, rest, { ...options, region });
}

/** Runs a global write, and returns its {@link outcomeOf}. */
export function writeGlobally(...parameters: Parameters<typeof beginWrite>): string {
  return beginWrite(...parameters).settle();
}

export function beginRead(world: RegionsWorld, region: string, key = 'k'): Call {
  return world.call(region, get(key), { regions: 'global' });
}

export function readGlobally(world: RegionsWorld, region: string, key = 'k'): string | null {
  return valueOf(world.settle(beginRead(world, region, key)));
}

/** The value that the region stores, without a wait for any other. */
export function readLocally(world: RegionsWorld, region: string, key = 'k'): string | null {
  return valueOf(world.ask(region, get(key)));
}

/** `applied`, `refused`, `notApplied`, `undecided`, or the code of an error. */
export function outcomeOf(answer: Answer): string {
  return answer.kind === 'error' ? answer.code : answer.kind === 'key' ? (answer.outcome ?? 'none') : answer.kind;
}

export function wallMsOf(world: RegionsWorld, region: string, node = 'n1'): number {
  let wallMs = 0;
  world.world(region).linkEvent(node, (_, now) => (wallMs = now.wallMs));
  return wallMs;
}

export function partitionOf(world: RegionsWorld, region: string, partition = 0): StateMachine {
  return stateOf(world.world(region), partition);
}

export function globalStateOf(world: RegionsWorld, region: string, partition = 0): GlobalState {
  return partitionOf(world, region, partition).values.global;
}

/** The mark under the era that the region knows. */
export function markOf(world: RegionsWorld, region: string, partition = 0): Mark {
  const era = partitionOf(world, region).header.voters?.set.era;
  if (era === undefined) throw new Error(`${region} knows no era`);
  return globalStateOf(world, region, partition).markOf(era);
}

/**
 * Starts single-node regions as {@link started} does. r1 holds the ballot of the key `first`, and every region has that commit. The voters
 * have just been confirmed, so an eviction does not change them for the next `timing.globalLockTtlMsMax`.
 */
export function startedWithHolder(count: number, options: RegionsOptions = {}): RegionsWorld {
  const world = started(count, options);
  if (count > 1) confirmVoters(world);
  readGlobally(world, 'r1');
  world.until(() => world.regions.every((region) => partitionOf(world, region).header.voters?.set.era !== undefined));
  writeAsHolder(world, 'r1', set('first', '1'));
  world.until(() => world.isConverged());
  return world;
}

function confirmVoters(world: RegionsWorld): void {
  const versionIn = (region: string): number => partitionOf(world, region).header.voters?.set.version ?? 0;
  world.until(() => world.regions.every((region) => versionIn(region) > 0));
  world.ask('r1', { kind: 'forceVoters', region: regionId('r1'), voting: true });
  world.until(() => world.regions.every((region) => versionIn(region) > 1));
}

/** Begins a write, and hides it from the other leaders until this region has taken the ballot, so that none races for it. */
export function beginAsHolder(
  world: RegionsWorld,
  region: string,
  operation: Parameters<typeof beginWrite>[2],
): GlobalWrite {
  const { key } = operation as { key: string };
  const partition = world.world(region).core('n1').replicasForTests[0]?.nodeContext.slices.partitionOf(key);
  const promised = (): Mark['promised'] => markOf(world, region, partition).promised;
  const [{ passes }, round] = [world, promised()?.round ?? 0];
  world.passes = (from, to, message, at) => passes(from, to, message, at) && !isLogOf(region, message);
  const write = beginWrite(world, region, operation);
  world.until(() => promised()?.region === region && promised()?.round !== round, 20_000, `a ballot of ${region}`);
  world.passes = passes;
  return write;
}

export function writeAsHolder(...parameters: Parameters<typeof beginAsHolder>): string {
  return beginAsHolder(...parameters).settle();
}

/** True if the message carries entries that this region wrote, whichever region sends them. */
export function isLogOf(region: string, message: LinkMessage): boolean {
  return message.kind === 'entries' && message.region === region;
}

/** True for the messages from which a region learns that a proposal is decided. */
export function mayDecide({ kind }: LinkMessage): boolean {
  return kind === 'positions' || kind === 'accepted';
}

export function carriesCommit(message: LinkMessage): boolean {
  return globalMessagesIn(message).some(({ kind }) => kind === 'commit');
}

/** The prefix of each region. */
export function prefixes(world: RegionsWorld): number[] {
  return world.regions.map((region) => markOf(world, region).prefix);
}

/** Cuts r2 off, and evicts it. After `write`, r1 no longer has the entries that r2 lacks, so r2 will need anti-entropy. */
export function leaveR2Behind(world: RegionsWorld, write: () => void): void {
  isolate(world, 'r2');
  evict(world, 'r1', 'r2');
  write();
  world.run(2_000);
}

/** Connects only r1 and r2, and runs until r2 has r1's prefix by anti-entropy. r1 gets no reports, and so decides nothing. */
export function catchUpR2(world: RegionsWorld): void {
  let hasDigests = false;
  connectOnly(world, 'r1r2');
  world.passes = (_, to, message) => {
    hasDigests ||= to === 'r2' && message.kind === 'digests';
    return !mayDecide(message);
  };
  world.until(() => hasDigests && markOf(world, 'r2').prefix === markOf(world, 'r1').prefix, 20_000, 'anti-entropy');
  world.passes = () => true;
}

/** Hands a region a message of the partition 0 that a test has kept back or changed. */
export function deliver(world: RegionsWorld, message: LinkMessage, { from, to }: { from: string; to: string }): void {
  const frame = encodeLinkFrame(partitionId(0), message);
  const region = world.world(to);
  region.linkEvent(region.leader() ?? 'n1', (core, now) => core.receiveFrame(regionId(from), frame, now));
}

export function conflictsOf(world: RegionsWorld, region: string): readonly ConflictEntry[] {
  return answerOf(world.ask(region, { kind: 'conflicts', prefix: '', limit: 100 }), 'conflicts').entries;
}

/** Heals all faults, and returns the value on which the regions converge. Throws if one of them has recorded a conflict. */
export function finalValue(world: RegionsWorld, key = 'k'): string | null {
  healed(world);
  const conflicts = world.regions.flatMap((region) => conflictsOf(world, region));
  if (conflicts.length > 0) throw new Error(`the ledgers have ${JSON.stringify(conflicts)}`);
  return readGlobally(world, 'r1', key);
}

/** Cuts all links between these regions and the others. Frames in flight are lost. */
export function isolate(world: RegionsWorld, ...regions: string[]): void {
  for (const region of regions)
    for (const other of world.regions) if (!regions.includes(other)) world.cut(region, other);
}

/**
 * The steps of a write in the holder's region, by what exists when that region stops:
 * - `requested`: the request, which the other regions have too
 * - `proposed`: the proposal, only in the holder's region
 * - `accepted`: the proposal, in a majority
 * - `committed`: the commit, only in the holder's region
 * - `shared`: the commit, in a majority, but no response yet
 */
export const writeSteps = ['requested', 'proposed', 'accepted', 'committed', 'shared'] as const;
export type WriteStep = (typeof writeSteps)[number];

/** The messages of global calls that a link message carries in whole entries. */
export function globalMessagesIn(message: LinkMessage): GlobalMessage[] {
  if (message.kind !== 'entries') return [];
  return message.entries.flatMap((entry) => decodeRegionEntry(entry).fields?.global ?? []);
}

/** Runs until the write that has just begun in the holder's region is at that step. Call {@link isolate} or stop the region next. */
export function runToStep(world: RegionsWorld, holder: string, step: WriteStep, partition = 0): void {
  const mark = (region: string): Mark => markOf(world, region, partition);
  const { prefix } = mark(holder);
  const others = world.regions.filter((region) => region !== holder && world.world(region).isUp('n1'));
  const inMajority = (has: (region: string) => boolean): boolean =>
    2 * (others.filter(has).length + 1) > world.regions.length;
  const hasProposal = (region: string): boolean => (mark(region).proposal?.last ?? 0) > prefix;
  const hasCommit = (region: string): boolean => mark(region).prefix > prefix;
  const { passes } = world;
  const withheld = { requested: 'proposal', proposed: 'requests', accepted: 'commit', committed: 'commit', shared: '' }[
    step
  ];
  world.passes = (from, to, message, at) =>
    passes(from, to, message, at) &&
    // The reports of a majority would let the holder respond.
    !(to === holder && message.kind === 'positions' && hasCommit(holder)) &&
    !(at === partition && globalMessagesIn(message).some(({ kind }) => kind === withheld));
  const isReached = {
    requested: () => hasProposal(holder),
    proposed: () => hasProposal(holder),
    accepted: () => inMajority(hasProposal),
    committed: () => hasCommit(holder),
    shared: () => inMajority(hasCommit),
  }[step];
  world.until(isReached, 20_000, `the step ${step}`);
  if (step === 'requested') world.run(30);
  world.passes = passes;
}

/** The write as a client of 0.9 sends it without a scope. */
export function unscoped<T extends object>(write: T, oneWinner: OneWinner = { waitsFor: 1 }): T {
  return { ...write, oneWinner };
}

/** Drops the messages to the region that carry a commit or an acceptance. It then learns of decisions only as proposals. */
export function withholdCommits(world: RegionsWorld, region: string): void {
  world.passes = (_, to, message) => to !== region || !(carriesCommit(message) || message.kind === 'accepted');
}

/** Begins a write in a region that is not the holder's, and runs until r1 has committed it. That region does not get the commit. */
export function decideUnheard(
  world: RegionsWorld,
  region: string,
  write: Parameters<typeof beginWrite>[2],
): GlobalWrite {
  const { prefix } = markOf(world, 'r1');
  withholdCommits(world, region);
  const begun = beginWrite(world, region, unscoped(write));
  world.until(() => markOf(world, 'r1').prefix > prefix, 20_000, 'the commit');
  return begun;
}
