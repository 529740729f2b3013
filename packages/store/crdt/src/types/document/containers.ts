import type * as Automerge from '@automerge/automerge';

/** Automerge's low-level document, which underlies its drafts and JSON views. */
export type DocumentHandle = ReturnType<typeof Automerge.getBackend>;

/**
 * An object with more properties is treated as a table, whose entries are added one by one. A separate change for each
 * entry would be too expensive.
 */
export const objectPropertiesMax = 64;
/** The most containers that one edit creates deterministically, because each needs a separate change. */
export const deterministicContainersMax = 64;
/** How often a property can be deleted and recreated before its container is created like any other value. */
const recreationsMax = 8;
const rootId = '_root';

type ChangeMeta = Pick<ReturnType<DocumentHandle['getChangesMeta']>[number], 'actor' | 'hash' | 'startOp' | 'maxOp'>;
type Kind = 'map' | 'list' | 'text';
const actions = { map: 'makeMap', list: 'makeList', text: 'makeText' } as const;

/**
 * Creates an empty container (map, list or text) identically on every client.
 * Suppose that two clients open a new document, and each creates the list `lines` and adds an item. Automerge sees two
 * different lists and shows only one, so the other's item disappears. Automerge recommends starting every document with
 * the same change. This class generalizes that: an empty container under an unset property is created by a change that
 * depends only on its location. The change has no time, is the first change of an actor derived from its hash, and
 * depends only on the change that created the parent. Clients that create the container concurrently therefore produce
 * the same change.
 */
export class DeterministicContainers {
  readonly #automerge: typeof Automerge;
  readonly #handle: DocumentHandle;
  #changes: ChangeMeta[] | null = null;
  /** The objects that were found to be tables. Automerge counts all of their properties each time. */
  readonly #tables = new Set<string>();
  #remaining: number = deterministicContainersMax;

  constructor(automerge: typeof Automerge, handle: DocumentHandle) {
    this.#automerge = automerge;
    this.#handle = handle;
  }

  /**
   * Creates the container `name` in `object`. Returns false if it cannot do so deterministically: for example, if
   * `name` has a value, or `object` is a table or is nested in a table or list.
   */
  tryCreate(object: string, name: string, kind: Kind): boolean {
    if (this.#remaining === 0 || this.#isInTableOrList(object)) return false;
    const replaced = this.#handle.getAll(object, name);
    if (replaced.some(([datatype]) => datatype !== 'null')) return false;
    const pred = replaced.map((value) => String(value.at(-1)));
    const parentChanges = [...(object === rootId ? [] : [object]), ...pred].map((id) => this.#changeContaining(id));
    if (parentChanges.includes(null)) return false;
    let deps = [...new Set(parentChanges.map((parent) => parent?.hash ?? ''))].sort();
    let startOp = Math.max(0, ...parentChanges.map((parent) => parent?.maxOp ?? 0)) + 1;
    for (let round = 0; round < recreationsMax; round++) {
      const ops = [{ action: actions[kind], obj: object, key: name, pred: round === 0 ? pred : [] }];
      const { bytes, hash, actor } = this.#encodeWithDerivedActor({ startOp, deps, ops });
      if (this.#handle.getChangeByHash(hash) === null) {
        this.#handle.applyChanges([bytes]);
        this.#changes?.push({ actor, hash, startOp, maxOp: startOp });
        this.#remaining--;
        return true;
      }
      // This container was created before and then deleted. Derive a successor, which is also the same on every client.
      deps = [hash];
      startOp++;
    }
    return false;
  }

  /**
   * Encodes the change under an actor derived from its bytes. An actor has only one first change, so no document could
   * contain two different encodings under the same actor.
   */
  #encodeWithDerivedActor(change: Pick<Automerge.DecodedChange, 'startOp' | 'deps' | 'ops'>): {
    readonly bytes: Uint8Array;
    readonly hash: string;
    readonly actor: string;
  } {
    const encode = (actor: string): Uint8Array =>
      this.#automerge.encodeChange({ ...change, actor, author: null, seq: 1, time: 0, message: null });
    const hashOf = (bytes: Uint8Array): string => this.#automerge.decodeChange(bytes).hash;
    const actor = actorFromHash(hashOf(encode(placeholderActor)));
    const bytes = encode(actor);
    return { bytes, hash: hashOf(bytes), actor };
  }

  #isInTableOrList(object: string): boolean {
    let at = rootId;
    if (this.#isTable(at)) return true;
    for (const step of this.#handle.objInfo(object).path ?? []) {
      const [type, id] = this.#handle.getWithType(at, step) ?? [];
      if (type !== 'map' || this.#isTable(id as string)) return true;
      at = id as string;
    }
    return false;
  }

  #isTable(object: string): boolean {
    if (!this.#tables.has(object) && this.#handle.length(object) >= objectPropertiesMax) this.#tables.add(object);
    return this.#tables.has(object);
  }

  /**
   * The change that contains an operation (`12@actor`). Returns null if the operation belongs to the current edit,
   * which no other client can reproduce.
   */
  #changeContaining(id: string): ChangeMeta | null {
    const [counter = '', actor = ''] = id.split('@');
    this.#changes ??= this.#handle.getChangesMeta([]);
    const containsOp = (change: ChangeMeta): boolean =>
      change.actor === actor && change.startOp <= Number(counter) && Number(counter) <= change.maxOp;
    return this.#changes.find(containsOp) ?? null;
  }
}

/** The placeholder actor with which a change is first encoded, to compute the hash that gives its real actor. */
export const placeholderActor = '0000000000000000';

/** Derives an actor from a change's hash. It has the same length as the editors' actors. */
export function actorFromHash(hash: string): string {
  return hash.slice(0, placeholderActor.length);
}
