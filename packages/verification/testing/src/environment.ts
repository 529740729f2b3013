import type { EventQueue } from './time/event-queue.ts';

/** The rare events of the networks, which the simulator counts to see what its runs have covered. */
export type NetworkEvent =
  | 'client connected directly to a leader'
  | 'log of the link lied'
  | 'link replayed'
  | 'frame of a link lost'
  | 'frame of a link repeated'
  | 'link full'
  | 'frame of a link late'
  | 'replayed entries dropped'
  | 'message lost'
  | 'message repeated'
  | 'message late';

/** What all parts of a cluster share: its time, and the observers of its networks. */
export interface Environment {
  readonly queue: EventQueue;
  /** Receives each frame that arrives, and a function that describes it. */
  readonly trace: { bytes(what: () => string, bytes: Uint8Array): void };
  readonly sometimes: { saw(name: NetworkEvent): void };
}
