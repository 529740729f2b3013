import type { NodeId, ReplicaId } from '@skerry/base';
import type { DirectoryEntry } from '@skerry/replica';
import type { Logger } from 'pino';
import type { OpenRequests } from '@skerry/node';
import { canRebuild, type RegionView } from './rules.ts';

const featurePrefix = 'auto-join=';
const pollMs = 250;
const changeTimeoutMs = 5_000;
/** A rejected node dials again much sooner than this. */
const forgetAfterMs = 5_000;
const candidatesMax = 64;

/** The handshake feature with which a node without data requests membership. */
export function autoJoinFeature(peerUrl: string): string {
  return featurePrefix + Buffer.from(peerUrl).toString('base64url');
}

interface Candidate {
  readonly replica: ReplicaId;
  readonly peerUrl: string;
  readonly seenAtMs: number;
}

export interface AutoJoinAdmitterOptions {
  readonly requests: Pick<OpenRequests, 'ask'>;
  readonly log: Logger;
  /** Returns null while this node must not change the membership. */
  readonly view: () => RegionView | null;
  readonly directory: () => readonly DirectoryEntry[];
  /** The incarnation (data directory ID) of the connected `node`, or null if it is not connected. */
  readonly connectedAs: (node: NodeId) => ReplicaId | null;
}

/**
 * The members' side of `autoJoin`: adds a node that has no data, or replaces the member that has lost its data. The request arrives in
 * the peer handshake, so it has the authority of the node's certificate and needs no access token.
 */
export class AutoJoinAdmitter {
  readonly #options: AutoJoinAdmitterOptions;
  readonly #candidates = new Map<NodeId, Candidate>();
  /** Set from the first candidate until none is left. */
  #timer: NodeJS.Timeout | null = null;
  #isStopped = false;

  constructor(options: AutoJoinAdmitterOptions) {
    this.#options = options;
  }

  /** Called when a peer has proven its name in a handshake. Records it as a candidate if it requests membership. */
  onHandshake(
    { node, replica }: { readonly node: NodeId; readonly replica: ReplicaId },
    features: ReadonlySet<string>,
  ): void {
    this.#candidates.delete(node);
    const word = [...features].find((feature) => feature.startsWith(featurePrefix));
    if (word === undefined || this.#candidates.size >= candidatesMax) return;
    const peerUrl = Buffer.from(word.slice(featurePrefix.length), 'base64url').toString();
    this.#candidates.set(node, { replica, peerUrl, seenAtMs: performance.now() });
    if (this.#timer === null) this.#schedule();
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer ?? undefined);
  }

  #schedule(): void {
    const isIdle = this.#isStopped || this.#candidates.size === 0;
    this.#timer = isIdle ? null : setTimeout(() => void this.#admitAll().then(() => this.#schedule()), pollMs);
  }

  async #admitAll(): Promise<void> {
    for (const node of Array.from(this.#candidates.keys())) {
      const candidate = this.#candidates.get(node);
      if (candidate !== undefined && !this.#isStopped && (await this.#admit(node, candidate)))
        this.#candidates.delete(node);
    }
  }

  /** Returns true if the candidate needs no further attempt. */
  async #admit(node: NodeId, { replica, peerUrl, seenAtMs }: Candidate): Promise<boolean> {
    const { requests, log, directory, connectedAs } = this.#options;
    const connected = connectedAs(node);
    const member = directory().find((entry) => entry.node === node);
    if (member !== undefined && (member.replica === replica || connected === replica)) return true;
    // A running node with that name and another data directory is never replaced.
    if (connected !== replica && (connected !== null || performance.now() - seenAtMs > forgetAfterMs)) return true;
    const view = this.#options.view();
    if (view === null || !canRebuild(view, node)) return false;

    const add = [{ node, replica, peerUrl, clientUrl: '', adminUrl: '', learner: false }];
    // `canRebuild` has checked the quorums, and unlike a refusal it lets the candidate wait.
    const operation = { kind: 'changeMembers', add, remove: [], force: true } as const;
    const answer = await requests.ask({ operation, timeoutMs: changeTimeoutMs }, null).answer;
    if (answer.kind !== 'error') {
      const action = member === undefined ? 'added a new member' : 'replaced a member that has lost its data';
      log.warn({ audit: true, peer: node, replica }, `autoJoin: ${action}`);
      return true;
    }
    if (answer.code === 'NO_LEADER' || answer.code === 'TIMEOUT') return false;
    if (answer.code !== 'MEMBER_EXISTS') log.warn({ peer: node, code: answer.code }, `autoJoin: ${answer.detail}`);
    return answer.code === 'MEMBER_EXISTS' || answer.code === 'BAD_REQUEST';
  }
}
