import { EventEmitter, once } from 'node:events';
import type {
  Answer,
  ChangeEvent,
  ChangesAnswer,
  FrontEndCall,
  FrontEndCaller,
  FrontEndHost,
  FrontEndLimits,
  FrontEndReceiver,
  KeyState,
} from '@skerry/api';
import type { Operation } from '../services/service.ts';

/** An operation that the front end has sent. The test responds through `answer`. */
export class FakeCall implements FrontEndCall {
  readonly operation: Operation;
  readonly timeoutMs: number | null;
  readonly token: string | null;
  readonly #receiver: FrontEndReceiver;
  readonly #events: EventEmitter;
  isCanceled = false;
  readyCount = 0;
  progressCount = 0;

  constructor(
    sent: Pick<FakeCall, 'operation' | 'timeoutMs' | 'token'>,
    receiver: FrontEndReceiver,
    events: EventEmitter,
  ) {
    ({ operation: this.operation, timeoutMs: this.timeoutMs, token: this.token } = sent);
    this.#receiver = receiver;
    this.#events = events;
  }

  answer(answer: Answer): void {
    if (!this.isCanceled) this.#receiver.onAnswer(answer);
  }

  cancel(): void {
    this.isCanceled = true;
    this.#events.emit('change');
  }

  ready(): void {
    this.readyCount++;
    this.#events.emit('change');
  }

  progress(): void {
    this.progressCount++;
  }
}

/** A node that records operations and responds to none by itself. */
export class FakeNode {
  readonly calls: FakeCall[] = [];
  readonly defects: unknown[] = [];
  readonly host: FrontEndHost;
  readonly #events = new EventEmitter();
  leader: string | null = 'a';
  stalenessMs: number | undefined = 0;
  absence: string | null = null;

  constructor(limits: Partial<FrontEndLimits> = {}) {
    const allLimits = {
      keyBytesMax: 1_024,
      valueBytesMax: 524_288,
      listLimitMax: 1_000,
      connectionsMax: 100,
      frameBytesMax: 4_194_304,
      requestsOpenMax: 1_024,
      watchesMax: 4_096,
      unreadBytesPause: 4_194_304,
      unreadBytesMax: 33_554_432,
      httpUnreadMs: 600_000,
      handshakeMs: 600_000,
      ...limits,
    };
    this.host = {
      cluster: 'test',
      region: 'north',
      node: 'a',
      version: '0.0.0',
      limits: () => allLimits,
      staleReadPrefixes: () => [],
      isAccessControlled: () => false,
      callerOf: (token) => this.#callerOf(token),
      foreignOrigin: ({ headers }) => (headers['origin'] === 'http://foreign.test' ? 'a foreign page' : null),
      unavailable: () => this.absence,
      raft: () => ({ term: 3, leader: this.leader, commitIndex: 1, appliedIndex: 1 }),
      leaderContact: () => ({ hasLeader: this.leader !== null, stalenessMs: this.stalenessMs }),
      members: () => [],
      regions: () => ['north'],
      storage: async () => ({ fileBytes: 0, bytesUsed: 0 }),
      logError: (error) => void this.defects.push(error),
    };
  }

  /** Resolves when `fact` holds. It is checked whenever the front end sends, cancels or resumes an operation. */
  async until(fact: () => boolean): Promise<void> {
    while (!fact()) await once(this.#events, 'change');
  }

  /** The operation with this index, once the front end has sent it. */
  async call(index: number): Promise<FakeCall> {
    await this.until(() => this.calls.length > index);
    return this.calls[index] as FakeCall;
  }

  #callerOf(token: string | null): FrontEndCaller {
    return {
      identity: () => null,
      authenticate: () => null,
      problem: () => null,
      call: (operation, timeoutMs, receiver) => {
        const call = new FakeCall({ operation, timeoutMs, token }, receiver, this.#events);
        this.calls.push(call);
        this.#events.emit('change');
        return call;
      },
      forCleanup: () => this.#callerOf(token),
      whenLimited: () => this.#callerOf(token),
    };
  }
}

export function stateOf(key: string, modRevision: number, valueBytes = 1): KeyState {
  return { key, value: new Uint8Array(valueBytes), createRevision: 2, modRevision, changeCount: 1 };
}

export function rangeAnswer(...states: readonly KeyState[]): Answer {
  const entries = states.map((state) => ({ ...state, version: null, purged: false }));
  const summary = { count: entries.length, more: false, revision: 9, term: 3, hasLeader: true };
  return { kind: 'range', entries, next: null, timeout: false, summary };
}

export function pageOf(revision: number, ...events: readonly ChangeEvent[]): ChangesAnswer {
  return { kind: 'changes', events, revision, latestRevision: revision, term: 3 };
}
