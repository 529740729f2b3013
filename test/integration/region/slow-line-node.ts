import { connectWith, type Client, type Socket, type SocketListener } from '@skerry/client';
import { pacingFeature, type Answer, type ControlOperation, type Operation } from '@skerry/protocol';
import {
  ClientConnection,
  defaultClientLimits,
  MembersView,
  OpenRequests,
  type ClientSocket,
  type ConnectionHost,
} from '@skerry/node';
import { FakeCluster, keyAnswer } from '../../../packages/store/client/src/testing/fake-cluster.ts';
import { Lane, type LineQuality } from '../../support/lane.ts';

export interface SlowLineOptions extends LineQuality {
  /** The client's socket exposes only complete messages. */
  readonly isBrowser?: boolean;
  /** The node does not announce pacing, which gives a baseline for its cost. */
  readonly isUnpaced?: boolean;
}

/** A receiver notices data in steps of this size. */
const segmentBytes = 4_096;
const version = '1'.padStart(28, '0');

/**
 * The production client and the production connections of a node, joined by a line in virtual time. As with a kernel, the
 * sockets accept any amount of data immediately. A map of values replaces the replica.
 */
export class SlowLineNode {
  readonly #fake = new FakeCluster();
  readonly clock = this.#fake.host;
  readonly values = new Map<string, Uint8Array>();
  /** The keys of the writes, in the order in which the node received them. */
  readonly written: string[] = [];
  readonly passed = { bytes: 0, frames: 0, dials: 0 };
  readonly lanes: { readonly up: Lane; readonly down: Lane };
  readonly #options: SlowLineOptions;
  readonly #host: ConnectionHost;
  readonly #leaseTtlsMs = new Map<string, number>();
  /** The keys that each watch has yet to receive. */
  readonly #watches = new Map<number, string[]>();

  constructor(options: SlowLineOptions) {
    const { clock } = this;
    this.#options = options;
    this.lanes = { up: new Lane(options), down: new Lane(options) };
    const announced = new MembersView('region-1' as never, 1).features;
    const isKept = (feature: string): boolean => feature !== pacingFeature || options.isUnpaced !== true;
    const features = { ...announced, features: announced.features.filter(isKept) };
    const schedule = (delayMs: number, run: () => void): void => void clock.setTimer(delayMs, run);
    const requests = new OpenRequests(
      {
        request: (handle, { operation }) => this.#deliver(handle, this.#serve(handle, operation)),
        watchReady: (handle) => this.#deliver(handle, this.#nextPage(handle)),
        cancel: () => {},
      },
      { partitionCount: 4, nowMs: clock.nowMs, schedule },
    );
    this.#host = {
      cluster: 'test',
      limits: defaultClientLimits,
      requests,
      backlog: new Set(),
      nowMs: clock.nowMs,
      wallMs: Date.now,
      turn: clock.nowMs,
      schedule,
      nextTurn: (run) => schedule(1, run),
      paceSetup: (step) => step(),
      welcome: () => this.#fake.welcomeOf('a'),
      features: () => features,
      seenVersion: () => -1,
      seenSince: () => ({ kind: 'seen', partitions: [] }),
      scheduleFlush: (connection) => clock.endOfTurn(() => connection.flush()),
      countRequest: () => {},
      countError: () => {},
      countGoodbye: () => {},
      onEnded: () => {},
    };
  }

  /** Both endpoints lead to this node, so a client that doubts its connection dials again. */
  connect(): Promise<Client> {
    const { nowMs, setTimer, endOfTurn, random } = this.clock;
    const openSocket = (_: string, listener: SocketListener): Socket => this.#open(listener);
    const host = { nowMs, setTimer, endOfTurn, random, openSocket };
    return this.run(connectWith(host, { endpoints: ['ws://a', 'ws://b'], discover: false }));
  }

  /** Advances the clock until `work` has settled. */
  async run<T>(work: Promise<T>): Promise<T> {
    const state = { isSettled: false };
    void work.catch(() => {}).finally(() => (state.isSettled = true));
    for (const endMs = this.clock.nowMs() + 600_000; !state.isSettled; await this.clock.advance(50))
      if (this.clock.nowMs() > endMs) throw new Error('the work did not finish within 10 minutes');
    return work;
  }

  #deliver(handle: number, answer: Answer): void {
    this.clock.endOfTurn(() => this.#host.requests.deliver([{ handle, answer }]));
  }

  #serve(handle: number, operation: Operation | ControlOperation): Answer {
    if (operation.kind === 'get') return keyAnswer({ value: this.values.get(operation.key) ?? null, version });
    if (operation.kind === 'set') {
      this.values.set(operation.key, operation.value);
      this.written.push(operation.key);
      return keyAnswer({ version, outcome: 'applied' });
    }
    if (operation.kind === 'watch') {
      this.#watches.set(handle, [...this.values.keys()]);
      return this.#nextPage(handle);
    }
    if (operation.kind === 'leaseGrant') this.#leaseTtlsMs.set(operation.lease, operation.ttlMs);
    else if (operation.kind !== 'leaseKeepAlive') throw new Error(`the fake replica cannot serve ${operation.kind}`);
    return { kind: 'lease', timeout: false, outcome: 'applied', ttlMs: this.#leaseTtlsMs.get(operation.lease) ?? 0 };
  }

  #nextPage(handle: number): Answer {
    const keys = this.#watches.get(handle) ?? [];
    const events = keys.splice(0, 4).map((key) => ({ key, value: this.values.get(key) ?? null, version }));
    return { kind: 'watch', events, cursor: 'c', reset: keys.length > 0 ? 'more' : 'last' };
  }

  #open(listener: SocketListener): Socket {
    const { clock, lanes, passed } = this;
    passed.dials++;
    const heard = { up: 0, down: 0 };
    const events = new Map<string, (...args: never[]) => void>();
    const emit = (event: string, ...args: unknown[]): void => events.get(event)?.(...(args as never[]));
    let isOpen = true;
    const carry = (way: 'up' | 'down', bytes: number, arrive: () => void): void => {
      passed.bytes += bytes;
      passed.frames++;
      for (let at = 0; at < bytes; at += segmentBytes) {
        const length = Math.min(segmentBytes, bytes - at);
        clock.setTimer(lanes[way].enter(length, clock.nowMs()) - clock.nowMs(), () => {
          heard[way] += length;
          if (isOpen && at + length === bytes) arrive();
        });
      }
    };
    const close = (): void => {
      if (!isOpen) return;
      isOpen = false;
      clock.endOfTurn(() => (emit('close'), listener.onClose('closed')));
    };
    let fragments: Uint8Array[] = [];
    /** The frames that have reached the node while its socket is paused, or null while it reads. */
    let unread: Uint8Array[] | null = null;
    const read = (frame: Uint8Array): unknown => (unread === null ? emit('message', frame, true) : unread.push(frame));
    const served: ClientSocket = {
      OPEN: 1,
      get readyState() {
        return isOpen ? 1 : 3;
      },
      bufferedAmount: 0,
      send: (data, { fin }, onWritten) => {
        fragments.push(data);
        const frame = fin ? Buffer.concat(fragments) : null;
        if (fin) fragments = [];
        carry('down', data.length, () => frame !== null && listener.onFrame(frame));
        clock.endOfTurn(onWritten);
      },
      ping: () => carry('down', 2, () => carry('up', 6, () => emit('pong'))),
      pause: () => void (unread ??= []),
      resume: () =>
        clock.endOfTurn(() => {
          const frames = unread ?? [];
          unread = null;
          for (const frame of frames) read(frame);
        }),
      close,
      terminate: close,
      on: (event: string, run: (...args: never[]) => void) => void events.set(event, run),
    };
    const check = (connection: ClientConnection): void => {
      connection.check(clock.nowMs());
      if (isOpen) clock.setTimer(1_000, () => check(connection));
    };
    // The TCP handshake and the upgrade take a round trip each.
    clock.setTimer(2 * (this.#options.roundTripMs ?? 0), () => {
      if (!isOpen) return;
      check(new ClientConnection(served, this.#host, () => heard.up));
      listener.onOpen();
    });
    return {
      send: (frame) => carry('up', frame.length, () => read(frame)),
      bufferedBytes: () => 0,
      ...(this.#options.isBrowser !== true && { heardBytes: () => heard.down }),
      close,
    };
  }
}
