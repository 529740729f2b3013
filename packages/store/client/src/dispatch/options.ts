import type { RegionId } from '@skerry/base';
import type { AnnouncedVoters, MembersMessage, WelcomeMessage } from '@skerry/protocol';
import type { LinkEnd } from '../connection/link.ts';
import type { SessionToken } from '../session/token.ts';
import type { LeaderConnectionOptions } from './leader-connections.ts';

export interface DispatcherOptions extends LeaderConnectionOptions {
  /** A call without a response for this long makes the client look for another node. */
  readonly stallMs: number;
  /** How long a read waits for the node to catch up with the session, unless the call specifies it. */
  readonly catchUpMs: number;
  /** True if the access token comes from a function, so that a new connection may have a different token. */
  readonly rotatesToken: boolean;
}

export interface DispatcherParts<D> {
  /** The region to connect to. Null accepts the region of the first node that completes the handshake. */
  readonly region: RegionId | null;
  readonly urls: (region: RegionId | null) => readonly string[];
  readonly roundTripMs: (region: RegionId) => number | null;
  readonly token: SessionToken;
  /** See `LoneVoterCheck.holds`. */
  readonly isLoneVoterHeld: (voters: AnnouncedVoters | null, onChecked: () => void) => boolean;
  readonly listener: DispatcherListener<D>;
}

/** `D` is the dispatcher that reports the event. */
export interface DispatcherListener<D> {
  readonly onUp: (of: D, welcome: WelcomeMessage) => void;
  readonly onMembers: (of: D, members: MembersMessage) => void;
  readonly onFailure: (of: D, end: LinkEnd, url: string) => void;
  readonly onForeign: (url: string, region: RegionId) => void;
  /** Opens the dispatcher of each region that a global call can use, beginning with the current one. */
  readonly lanes: () => readonly (() => D)[];
  readonly onTrouble: () => void;
}
