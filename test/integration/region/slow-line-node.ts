import { connectWith, type Client, type Host, type Socket, type SocketListener } from '@skerry/client';
import type { ClientGateway, ClientSocket } from '@skerry/node';
import { pacingFeature } from '@skerry/protocol';
import type { VirtualCluster } from '@skerry/testing/internal';
import { Lane, type LineQuality } from '../../support/lane.ts';

export interface SlowLineOptions extends LineQuality {
  /** The client's socket exposes only complete messages. */
  readonly isBrowser?: boolean;
  /** The node does not announce pacing, which gives a baseline for its cost. */
  readonly isUnpaced?: boolean;
}

/** A receiver notices data in steps of this size. */
const segmentBytes = 4_096;

/**
 * A client and the only node of a cluster, joined by a line in virtual time. As with a kernel, the sockets accept any
 * amount of data immediately.
 */
export class SlowLineNode {
  readonly cluster: VirtualCluster;
  readonly passed = { bytes: 0, frames: 0, dials: 0 };
  readonly lanes: { readonly up: Lane; readonly down: Lane };
  readonly #options: SlowLineOptions;
  readonly #host: Host;
  readonly #gateway: ClientGateway;

  constructor(cluster: VirtualCluster, options: SlowLineOptions) {
    this.cluster = cluster;
    this.#options = options;
    this.lanes = { up: new Lane(options), down: new Lane(options) };
    this.#host = cluster.host('local');
    const [machine] = cluster.regions[0]!.machines.values();
    this.#gateway = machine!.node!.gateway;
    if (options.isUnpaced !== true) return;
    const announced = this.#gateway.features();
    const unpaced = { ...announced, features: announced.features.filter((feature) => feature !== pacingFeature) };
    this.#gateway.features = () => unpaced;
  }

  /** Both endpoints lead to this node, so a client that doubts its connection dials again. */
  connect(): Promise<Client> {
    const openSocket = (_: string, listener: SocketListener): Socket => this.#open(listener);
    // Some transfers take minutes on this line.
    const options = { endpoints: ['ws://a', 'ws://b'], discover: false, timeoutMs: Infinity };
    return this.run(connectWith({ ...this.#host, openSocket }, options));
  }

  /** Advances the clock until `work` has settled. */
  run<T>(work: Promise<T>): Promise<T> {
    return this.cluster.finish(work, 600_000);
  }

  /** The stored keys under a prefix, in the order of their writes. The listing does not cross the line. */
  async written(prefix: string): Promise<string[]> {
    const { entries } = await (await this.cluster.connect()).list(prefix, { keysOnly: true });
    return entries.toSorted((a, b) => a.version.localeCompare(b.version)).map(({ key }) => key);
  }

  #open(listener: SocketListener): Socket {
    const { lanes, passed } = this;
    const [clock, gateway] = [this.#host, this.#gateway];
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
    // The TCP handshake and the upgrade take a round trip each.
    clock.setTimer(2 * (this.#options.roundTripMs ?? 0), () => {
      if (!isOpen) return;
      gateway.accept(served, () => heard.up, { caller: gateway.callerOf(null), knowsRemoval: true });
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
