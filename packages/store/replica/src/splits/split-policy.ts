import type { RegionId } from '@skerry/base';
import type { Places } from '../placement/places.ts';
import { encodeLinkFrame } from '../regions/frames/link-message.ts';
import { sliceNumberOf, partitionCountMax, splitFactorMax } from '../state/splits/slice.ts';
import type { Responder } from '../node/responder.ts';
import type { NodeContext } from '../node/node-context.ts';
import { errorAnswer } from '../writes/answers.ts';
import type { Admin } from '../members/admin.ts';
import { PartitionLoadMeter } from './partition-load-meter.ts';
import type { MissingRegions, RegionReports } from '../regions/voters/region-reports.ts';
import { frontEndIn } from '../regions/lock-regions.ts';
import type { Refusal } from '../node/refusals.ts';
import type { LinkedReplica } from '../regions/region-links.ts';

const repeatEveryMs = 500;
/** How long the first split waits for the reports of all regions. */
const reportsMsMax = 10_000;

interface SplitPolicyParts {
  readonly replicas: readonly LinkedReplica[];
  readonly places: Places;
  readonly admin: Admin;
  readonly reports: RegionReports;
}

/**
 * Decides the region's desired partition count. The count rises on an operator's request, when a partition is too large
 * or too busy, or to match another region.
 */
export class SplitPolicy {
  readonly #nodeContext: NodeContext;
  readonly #parts: SplitPolicyParts;
  readonly #loadMeter: PartitionLoadMeter;
  #lastProposalMs = Number.NEGATIVE_INFINITY;
  #lastNotifyMs = Number.NEGATIVE_INFINITY;
  /** An automatic split is waiting for the reports of all regions. */
  #isAwaitingReports = false;

  constructor(nodeContext: NodeContext, parts: SplitPolicyParts) {
    this.#nodeContext = nodeContext;
    this.#parts = parts;
    this.#loadMeter = new PartitionLoadMeter(nodeContext);
  }

  /** Responds once the region has `count` partitions, each with a leader. */
  request(count: number, timeoutMs: number | null, responder: Responder): Refusal | null {
    const refusal = this.#refusalOf(count);
    if (refusal !== null) return refusal;
    const startMs = this.#nodeContext.now.monoMs;
    this.#whenSafe(count, { timeoutMs, isOpen: responder.isOpen }, (late) => {
      if (late !== null) return responder.answer(errorAnswer(late.code, late.detail));
      const leftMs = timeoutMs === null ? null : Math.max(0, startMs + timeoutMs - this.#nodeContext.now.monoMs);
      this.#split(count, leftMs, responder);
    });
    return null;
  }

  /**
   * The first split disables the etcd and Consul APIs in all regions, and cannot be undone. It therefore waits until this node has
   * every region's current list of front ends, and then decides again.
   */
  #whenSafe(
    count: number,
    { timeoutMs, isOpen }: { readonly timeoutMs: number | null; readonly isOpen: () => boolean },
    onDecision: (refusal: Refusal | null) => void,
  ): void {
    if (count === 1 || this.#desiredCount > 1) return onDecision(null);
    this.#parts.reports.begin({
      timeoutMs: Math.min(timeoutMs ?? reportsMsMax, reportsMsMax),
      isOpen,
      // If another split has begun meanwhile, nothing is left to protect.
      onEnd: (missing) =>
        onDecision(
          this.#refusalOf(count) ??
            (missing === null || this.#desiredCount > 1
              ? null
              : refusalOfMissing(missing, this.#nodeContext.options.region)),
        ),
    });
  }

  #split(count: number, timeoutMs: number | null, responder: Responder): void {
    const { replicas, places, admin } = this.#parts;
    const { slices } = this.#nodeContext;
    const isDone = (): boolean =>
      slices.all().length >= count &&
      replicas.every(({ id, leader }) => (places.isRemote(id) ? (places.groupOf(id)?.term ?? 0) > 0 : leader !== null));
    admin.retryUntil({ isDone, act: () => this.#proposeCount(count), timeoutMs, responder });
  }

  /**
   * Follows a region that has `count` partitions, because regions cannot replicate while their partition counts differ.
   */
  followRegion(from: RegionId, count: number): void {
    const { slices } = this.#nodeContext;
    // Follow an evicted region too, or it could never rejoin. Do not wait for members that are down: all have already
    // reported support for splits.
    const isKnown = this.#partitionZero.state.header.regions.has(from);
    if (isKnown && count <= slices.roots * splitFactorMax) this.#proposeCount(count);
  }

  tick(): void {
    const { slices, now, link } = this.#nodeContext;
    const first = this.#partitionZero;
    const wanted = this.#desiredCount;
    if (this.#loadMeter.isAnyTooLarge(this.#parts.replicas, wanted) && this.#refusalOf(2 * wanted) === null)
      this.#splitAutomatically(2 * wanted);
    if (!first.isLeader || first.slice.modulus >= wanted || now.monoMs - this.#lastNotifyMs < repeatEveryMs) return;
    if (first.links.awaitsFloor) return;
    // Notify the other regions, so that all split at the same time. Any frame for one of the new hash ranges has that
    // effect.
    this.#lastNotifyMs = now.monoMs;
    const number = sliceNumberOf({ id: first.id, modulus: wanted }, slices.roots);
    const { clusterVersion } = first.state.header;
    const frame = encodeLinkFrame(number, { kind: 'announcement', fields: { clusterVersion } });
    for (const region of first.state.header.regions.keys()) link.send(region, frame);
  }

  #splitAutomatically(count: number): void {
    if (this.#isAwaitingReports) return;
    this.#isAwaitingReports = true;
    this.#whenSafe(count, { timeoutMs: null, isOpen: () => true }, (refusal) => {
      this.#isAwaitingReports = false;
      if (refusal === null) this.#proposeCount(count);
    });
  }

  get #partitionZero(): LinkedReplica {
    return this.#parts.replicas[0] as LinkedReplica;
  }

  get #desiredCount(): number {
    return Math.max(this.#nodeContext.slices.count, this.#partitionZero.state.header.split.wanted);
  }

  #proposeCount(count: number): void {
    const { monoMs } = this.#nodeContext.now;
    if (count <= this.#desiredCount || monoMs - this.#lastProposalMs < repeatEveryMs) return;
    this.#lastProposalMs = monoMs;
    this.#parts.admin.propose({ kind: 'partitionsWanted', count });
  }

  #refusalOf(count: number): Refusal | null {
    const wanted = this.#desiredCount;
    const { slices } = this.#nodeContext;
    const { state } = this.#partitionZero;
    if (count === wanted) return null;
    if (count < wanted)
      return {
        code: 'BAD_REQUEST',
        detail: `the cluster already has ${wanted} partitions, and partitions cannot be merged`,
      };
    const regions = [state.regions.own, ...this.#parts.reports.regions];
    const frontEnd = wanted === 1 ? frontEndIn(regions, this.#partitionZero) : null;
    if (frontEnd !== null)
      return {
        code: 'BAD_REQUEST',
        detail: `${frontEnd} serves the etcd or Consul API, which requires one partition in every region. To split, first restart every such node without etcdPort and consulPort`,
      };
    const regionCount = state.header.regions.size + 1;
    const max = partitionCountMax(slices.roots, regionCount);
    if (count > max) {
      const description = `${regionCount} region${regionCount === 1 ? '' : 's'} and an initial partition count of ${slices.roots}`;
      return { code: 'LIMIT_EXCEEDED', detail: `a cluster with ${description} can have at most ${max} partitions` };
    }
    if (!Number.isInteger(Math.log2(count / wanted)))
      return {
        code: 'BAD_REQUEST',
        detail: `each split doubles the partition count: ${wanted} can become ${2 * wanted}, then ${4 * wanted}`,
      };
    const { connected, options } = this.#nodeContext;
    const isAllUp = this.#parts.admin.members.every(({ node }) => node === options.node || connected.has(node));
    if (isAllUp) return null;
    return {
      code: 'UPGRADE_FIRST',
      detail: 'a split requires every node in this region to be up',
    };
  }
}

function refusalOfMissing({ silent, ahead }: MissingRegions, own: RegionId): Refusal {
  if (silent.includes(own) || ahead.includes(own))
    return { code: 'NO_LEADER', detail: 'nothing was split, because this node does not reach a quorum of its region' };
  const problems = [
    ...silent.map((region) => `region ${region} has not responded`),
    ...ahead.map((region) => `the latest writes of region ${region} have not arrived`),
  ];
  return {
    code: 'BAD_REQUEST',
    detail:
      `nothing was split, because ${problems.join(', and ')}. The first split disables the etcd and Consul APIs, so every region ` +
      'must confirm that it serves neither. Retry when skerry region ls shows all regions up and without lag, or remove a lost ' +
      'region with skerry region evict',
  };
}
