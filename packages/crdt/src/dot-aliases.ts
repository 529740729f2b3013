import type { ReplicaId } from '@skerry/base';
import type { CausalContext } from './context.ts';
import { compareDots, equalDots, type Dot } from './dot.ts';
import type { Operation, OperationBody } from './operation.ts';
import type { DotAlias, DotRenamer } from './type-description.ts';
import { describe } from './types/registry.ts';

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
    const known = this.#byReplica.get(replica);
    if (known === undefined) this.#byReplica.set(replica, new Map([[sequence, alias]]));
    else known.set(sequence, alias);
  }

  delete({ replica, sequence }: Dot): void {
    const known = this.#byReplica.get(replica);
    if (known?.delete(sequence) === true && known.size === 0) this.#byReplica.delete(replica);
  }

  has({ replica, sequence }: Dot): boolean {
    return this.#byReplica.get(replica)?.has(sequence) === true;
  }

  *all(): Generator<DotAlias, void, undefined> {
    for (const known of this.#byReplica.values()) yield* known.values();
  }

  /** Returns the operation with each duplicate's dot that it observed replaced by the original's. */
  rename(op: Operation): Operation {
    return this.isEmpty ? op : { ...op, body: this.#body(op.body) };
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

  #body(body: OperationBody): OperationBody {
    if (body.type !== 'delete') return describe(body).rename(body, this);
    return { ...body, parts: body.parts.map((part) => describe(part).renameDeleted(part, this)) };
  }
}
