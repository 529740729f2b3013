import type { ReplicaId } from '@skerry/base';
import type { CausalContext } from './context.ts';
import { compareDots, equalDots, type Dot } from './dot.ts';
import type { Operation, OperationBody } from './operation.ts';
import type { DotAlias, DotRenamer } from './type-description.ts';
import { crdtOf } from './types/registry.ts';
import { renameInDeadline } from './expiry/deadlines.ts';
import type { DeleteOperation } from './delete.ts';

/**
 * Maps the dots (write IDs) of duplicate writes to the dots of their originals (see `DotAlias`), and rewrites
 * operations accordingly.
 */
export class DotAliases implements DotRenamer {
  readonly #byReplica: Map<ReplicaId, Map<number, DotAlias>> = new Map();

  get isEmpty(): boolean {
    return this.#byReplica.size === 0;
  }

  add(alias: DotAlias): void {
    const { replica, sequence } = alias.from;
    const bySequence = this.#byReplica.get(replica);
    if (bySequence === undefined) this.#byReplica.set(replica, new Map([[sequence, alias]]));
    else bySequence.set(sequence, alias);
  }

  delete({ replica, sequence }: Dot): void {
    const bySequence = this.#byReplica.get(replica);
    if (bySequence?.delete(sequence) === true && bySequence.size === 0) this.#byReplica.delete(replica);
  }

  has({ replica, sequence }: Dot): boolean {
    return this.#byReplica.get(replica)?.has(sequence) === true;
  }

  *all(): Generator<DotAlias, void, undefined> {
    for (const bySequence of this.#byReplica.values()) yield* bySequence.values();
  }

  /** Returns the operation with each duplicate's dot that it observed replaced by the original's. */
  rename(op: Operation): Operation {
    if (this.isEmpty) return op;
    const body = this.#renameBody(op.body);
    return {
      ...op,
      body: body.deadline === undefined ? body : { ...body, deadline: renameInDeadline(body.deadline, this) },
    };
  }

  /** Returns the context, plus the original's dot for each duplicate's dot in it. */
  renameContext(context: CausalContext): CausalContext {
    const renamed = context.clone();
    for (const { from, to } of this.all()) if (context.has(from)) renamed.add(to);
    return renamed;
  }

  of(replica: ReplicaId): Iterable<DotAlias> {
    return this.#byReplica.get(replica)?.values() ?? [];
  }

  dot(dot: Dot): Dot {
    return this.#byReplica.get(dot.replica)?.get(dot.sequence)?.to ?? dot;
  }

  dots(dots: readonly Dot[]): readonly Dot[] {
    const renamed = dots.map((dot) => this.dot(dot)).sort(compareDots);
    return renamed.filter((dot, i) => i === 0 || !equalDots(dot, renamed[i - 1] as Dot));
  }

  #renameBody(body: OperationBody): OperationBody {
    if (body.type === 'deadline') return body;
    if (body.type === 'delete') return this.#renameDelete(body);
    const renamed = crdtOf(body).rename(body, this);
    return body.clears === undefined ? renamed : { ...renamed, clears: this.#renameDelete(body.clears) };
  }

  #renameDelete<T extends DeleteOperation>(body: T): T {
    return { ...body, parts: body.parts.map((part) => crdtOf(part).renameDeleted(part, this)) };
  }
}
