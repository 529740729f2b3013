import { execFileSync, spawnSync, type ChildProcess } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { spawnChild } from '../../support/harness/spawn.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { besideSources } from './beside-sources.ts';
import { Networks } from './networks.ts';

/** The properties of a line, which are the same in both directions. */
export interface PacketLineQuality {
  readonly roundTripMs: number;
  readonly mbitPerSecond: number;
  readonly lossPercent?: number;
}

export interface LineCounters {
  /** The IP packets that both sides have sent while the line was not down, including those that it then lost. */
  readonly wireBytes: number;
  /** The TCP connections that either side has accepted. */
  readonly handshakes: number;
}

/** A stalled line keeps packets in its queue, and a line that is down drops them. Neither notifies the hosts. */
export type LineState = 'up' | 'stalled' | 'down';

/** The hosts at the two ends, named after the nodes that a `Cluster` runs on them. */
export const lineEnds = ['region-1-1', 'region-2-1'] as const;

export const fastLine: PacketLineQuality = { roundTripMs: 2, mbitPerSecond: 1_000 };

/** The queue holds one round trip of data, as is usual for a router, and at least this much. */
const queueBytesMin = 64 * 1_024;

/**
 * Two hosts in network namespaces, whose packets to each other pass through `packet-line.c`. Unlike with a TCP relay,
 * the kernel's own TCP meets the delay and the loss. This process reaches both hosts directly.
 */
export class PacketLine {
  readonly networks: Networks;
  readonly #forwarder: ChildProcess;
  readonly #output: AsyncIterator<string, undefined>;

  private constructor(networks: Networks, forwarder: ChildProcess) {
    this.networks = networks;
    this.#forwarder = forwarder;
    // `counters` reports a forwarder that has exited.
    forwarder.stdin?.on('error', () => {});
    this.#output = createInterface(forwarder.stdout as Readable)[Symbol.asyncIterator]();
  }

  /** Returns the reason why this machine cannot create lines, or null if it can. */
  static whyUnavailable(): string | null {
    if (spawnSync('cc', ['--version']).status !== 0) return 'there is no C compiler';
    if (!existsSync('/dev/net/tun')) return 'the kernel has no tun devices';
    const networks = Networks.create(lineEnds);
    if (typeof networks === 'string') return `network namespaces are unavailable: ${networks}`;
    networks.remove();
    return null;
  }

  static async create({ roundTripMs, mbitPerSecond, lossPercent = 0 }: PacketLineQuality): Promise<PacketLine> {
    const networks = Networks.create(lineEnds);
    if (typeof networks === 'string') throw new Error(networks);
    const queueBytes = Math.max(queueBytesMin, Math.round(125 * mbitPerSecond * roundTripMs));
    const numbers = [roundTripMs / 2, mbitPerSecond * 1e6, lossPercent, queueBytes];
    const command = [forwarderProgram(), ...lineEnds.map((end) => networks.namespace(end)), ...numbers.map(String)];
    const line = new PacketLine(networks, spawnChild(command, { stdio: ['pipe', 'pipe', 'inherit'] }));
    // The forwarder responds once it has created the devices.
    await line.counters();
    for (const [from, to] of [lineEnds, [lineEnds[1], lineEnds[0]]]) {
      const input = `link set wan up\nroute add ${networks.address(to)} dev wan src ${networks.address(from)}\n`;
      execFileSync('ip', ['-netns', networks.namespace(from), '-batch', '-'], { input });
    }
    return line;
  }

  set(state: LineState): void {
    this.#forwarder.stdin?.write(state.charAt(0));
  }

  async counters(): Promise<LineCounters> {
    this.#forwarder.stdin?.write('c');
    const { value } = await this.#output.next();
    if (value === undefined) throw new Error('the forwarder of a line has exited');
    const [wireBytes = Number.NaN, handshakes = Number.NaN] = value.split(' ').map(Number);
    return { wireBytes, handshakes };
  }

  close(): void {
    this.#forwarder.stdin?.end();
    this.networks.remove();
  }
}

let compiled: string | null = null;

function forwarderProgram(): string {
  if (compiled !== null) return compiled;
  const directory = createTestDirectory('faults');
  process.once('exit', () => removeTestDirectory(directory));
  const program = join(directory, 'packet-line');
  execFileSync('cc', ['-O1', '-o', program, besideSources('packet-line.c')]);
  return (compiled = program);
}
