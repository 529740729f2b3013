import { partitionId, type RegionId } from '@skerry/base';
import type { ClientRequest, VotersAnswer } from '@skerry/api';
import type { Partition } from '../partition.ts';
import type { Places } from '../placement/places.ts';
import { noVoterRecord, type VoterSet } from '../state/regions/voter-record.ts';
import type { Asking } from '../turn/asking.ts';
import type { Effects, RequestHandle } from '../turn/replica-api.ts';
import type { Turn } from '../turn/turn.ts';
import { errorAnswer } from '../writes/answers.ts';
import { compareSets } from './agreement.ts';
import { Messenger, type Delivery } from './messenger.ts';
import { PositionReports } from './position-reports.ts';
import { RegionCalls, type RequestPath } from './region-calls.ts';
import { Rounds } from './rounds.ts';
import { VoterChanges } from './voter-changes.ts';
import { VoterView } from './voter-view.ts';

const imposeEveryMs = 100;

interface VotingRegionsParts {
  readonly partitions: readonly Partition[];
  readonly places: Places;
  readonly path: RequestPath;
}

/** A node's entry point to the voting regions: the set itself, and the calls that wait for its members. */
export class VotingRegions {
  readonly messenger: Messenger;
  readonly #turn: Turn;
  readonly #view: VoterView;
  readonly #rounds: Rounds;
  readonly #reports: PositionReports;
  readonly #changes: VoterChanges;
  readonly #calls: RegionCalls;
  /** Open requests for the set, or for a forced change. */
  readonly #operations: Map<RequestHandle, Asking> = new Map();

  constructor(turn: Turn, { partitions, places, path }: VotingRegionsParts) {
    const view = new VoterView(turn, partitions);
    const messenger = new Messenger(turn, places, (delivery) => this.#deliver(delivery));
    const rounds = new Rounds(turn, { partitions, places, view, messenger });
    this.#turn = turn;
    this.#view = view;
    this.messenger = messenger;
    this.#rounds = rounds;
    this.#reports = new PositionReports(turn, { partitions, view, messenger });
    this.#changes = new VoterChanges(turn, { view, rounds, messenger });
    this.#calls = new RegionCalls(turn, { view, rounds, path });
  }

  get openCount(): number {
    return this.#calls.openCount + this.#rounds.openCount + this.#reports.heldCount + this.#operations.size;
  }

  get isBehind(): boolean {
    return this.#rounds.isBehind || this.#reports.isBehind;
  }

  metrics(): Readonly<Record<string, number>> {
    return { region_calls_waiting: this.#calls.openCount, region_position_requests_total: this.#rounds.requestCount };
  }

  localStatus(): VotersAnswer {
    return this.#view.status();
  }

  /** Returns false if the request has nothing to do with other regions. */
  take(handle: RequestHandle, request: ClientRequest): boolean {
    const { operation } = request;
    if (request.regions !== undefined || operation.kind === 'replicated') this.#calls.request(handle, request);
    else if (operation.kind === 'voters') this.#status(this.#asking(handle, request));
    else if (operation.kind === 'forceVoters') this.#force(operation, this.#asking(handle, request));
    else return false;
    return true;
  }

  cancel(handle: RequestHandle): void {
    this.#calls.cancel(handle);
    if (this.#operations.size > 0) this.#operations.delete(handle);
  }

  tick(): void {
    this.#changes.tick();
    this.#rounds.tick();
    this.#calls.tick();
    if (this.#rounds.openCount === 0 || this.#view.set.version > 0 || this.#view.otherRegions.length > 0) return;
    // A region that is alone records itself only once a call depends on it. Until then, it can still join any cluster.
    const voters = this.#view.founders();
    if (voters !== null) this.#impose({ version: 1, voters });
  }

  /** Runs before the partitions are flushed. */
  begin(): void {
    this.#rounds.flush();
    this.#reports.isBehind = false;
  }

  /** Runs after the partitions have applied the turn's entries. */
  applied(): void {
    this.#reports.flush();
    this.#rounds.applied();
  }

  holdBack(answers: Effects['answers']): Effects['answers'] {
    return this.#calls.holdBack(answers);
  }

  takeParked(): Effects['parked'] {
    return this.#calls.takeParked();
  }

  #deliver({ from, slice, message }: Delivery): void {
    if (message.kind === 'positionsAsk') this.#reports.receive({ from, slice, message });
    else if (message.kind === 'positions') this.#rounds.receive({ from, slice, message });
    else if (from === this.#turn.options.region) this.#changes.impose(message.record.set);
    else this.#view.receive(from, message.record);
  }

  #impose(set: VoterSet): void {
    const record = { ...noVoterRecord, set };
    this.messenger.send(this.#turn.options.region, partitionId(0), { kind: 'voters', record });
  }

  #status({ isOpen, answer }: Asking): void {
    this.#view.first.linearize({ isOpen, serve: () => answer(this.#view.status()) });
  }

  #force({ region, voting }: { readonly region: RegionId; readonly voting: boolean }, asking: Asking): void {
    const view = this.#view;
    const isOwn = region === this.#turn.options.region;
    if (view.hasOldNode)
      return asking.answer(
        errorAnswer('UPGRADE_FIRST', 'voting regions require version 0.3 on all nodes of this region'),
      );
    if (!isOwn && !view.otherRegions.includes(region))
      return asking.answer(errorAnswer('REGION_UNKNOWN', `region ${region} is unknown`));
    if (isOwn && !voting)
      return asking.answer(errorAnswer('BAD_REQUEST', 'a region cannot remove itself from the voters'));
    if (voting && view.incarnationOf(region) === null)
      return asking.answer(
        errorAnswer('BAD_REQUEST', `region ${region} is not connected; start it, then repeat the command`),
      );
    let set: VoterSet | null = null;
    const step = (): void => {
      if (!asking.isOpen()) return;
      if (set !== null && compareSets(view.set, set) === 0) return asking.answer({ kind: 'done' });
      if (set === null || view.set.version >= set.version) set = view.forced(region, voting);
      this.#impose(set);
      this.#turn.at(this.#turn.now.monoMs + imposeEveryMs, step);
    };
    view.first.linearize({ isOpen: asking.isOpen, serve: step });
  }

  #asking(handle: RequestHandle, { timeoutMs }: ClientRequest): Asking {
    const asking: Asking = {
      isOpen: () => this.#operations.get(handle) === asking,
      answer: (answer) => {
        if (!asking.isOpen()) return;
        this.#operations.delete(handle);
        this.#turn.answer(handle, answer);
      },
    };
    this.#operations.set(handle, asking);
    const { now, options } = this.#turn;
    if (this.#operations.size > options.limits.requestsOpenMax)
      asking.answer(errorAnswer('OVERLOADED', 'node busy; retry or raise limits.requestsOpenMax'));
    else if (timeoutMs !== null)
      this.#turn.at(now.monoMs + timeoutMs, () => asking.answer(errorAnswer('NO_LEADER', 'partition 0 has no quorum')));
    return asking;
  }
}
