import type { RegionId } from '@skerry/base';
import type { AnnouncedVoters } from '@skerry/protocol';
import type { Directory } from '../connection/directory.ts';
import { isMistakenlyAlone, newestVoters } from '../connection/known-voters.ts';
import type { LinkOptions } from '../connection/link.ts';
import { probe } from '../connection/probe.ts';
import type { CallResult } from '../dispatch/call-entry.ts';
import type { Host } from '../host.ts';

/**
 * Decides whether a region that claims to be the only voter may acknowledge a call or grant a vote by itself (I19,
 * I20).
 */
export class LoneVoterCheck {
  readonly #host: Host;
  readonly #options: LinkOptions;
  readonly #directory: Directory;
  /** The functions that cancel the running probes, or null until the probes have started. */
  #probes: Set<() => void> | null = null;
  readonly #waiting: Set<() => void> = new Set();

  constructor(host: Host, options: LinkOptions, directory: Directory) {
    this.#host = host;
    this.#options = options;
    this.#directory = directory;
  }

  /** True if calls with `regions` must not go to a node that announces `voters`. `onChecked` is called when the probes end. */
  holds(voters: AnnouncedVoters | null, onChecked: () => void): boolean {
    if (voters?.regions.length !== 1) return false;
    return this.#isProbing(onChecked) || isMistakenlyAlone(voters, this.#options.cluster.voters);
  }

  /**
   * Corrects the `voters` response of a region that wrongly claims to be the only voter. The result lists the voters
   * that the client knows, and marks that region as not counting.
   */
  async corrected(result: CallResult): Promise<CallResult> {
    const { settlement, region } = result;
    if (settlement.kind !== 'answer' || settlement.answer.kind !== 'voters') return result;
    const { answer } = settlement;
    const { cluster } = this.#options;
    const reported = { version: answer.version, regions: answer.voters.map((voter) => voter.region) };
    cluster.voters = newestVoters(cluster.voters, reported);
    if (reported.regions.length === 1) await new Promise<void>((resolve) => this.#isProbing(resolve) || resolve());
    const known = cluster.voters;
    if (known === undefined || !isMistakenlyAlone(reported, known)) return result;
    const voters = known.regions.map((name) => ({ region: name as RegionId, counts: name !== region }));
    const pending = `${region} takes itself for the only voter, and does not count until it has rejoined the other regions`;
    const abstaining = { ...answer, version: known.version, voters, mayVote: false, pending };
    return { ...result, settlement: { kind: 'answer', answer: abstaining } };
  }

  close(): void {
    for (const cancel of this.#probes ?? []) cancel();
    this.#probes = new Set();
    this.#finish();
  }

  /**
   * Probes each given endpoint that no node has announced, once, because it may belong to another region with other
   * voters. Returns true while probes are running, and calls `onChecked` when they end.
   */
  #isProbing(onChecked: () => void): boolean {
    if (this.#probes === null) {
      const probes = (this.#probes = new Set());
      for (const url of this.#directory.unplaced) {
        const cancel = probe({ host: this.#host, url, options: this.#options }, (probed) => {
          probes.delete(cancel);
          if (probed !== null) this.#directory.note(url, probed.welcome.region);
          if (probes.size === 0) this.#finish();
        });
        probes.add(cancel);
      }
    }
    if (this.#probes.size > 0) this.#waiting.add(onChecked);
    return this.#probes.size > 0;
  }

  #finish(): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const onChecked of waiting) onChecked();
  }
}
