import { callsOf, type Call } from '../history/calls.ts';
import type { History } from '../history/events.ts';
import { compareVersions, type Version } from '../version.ts';

/**
 * One write, as its client observed it. Where versions are missing, the checkers identify a write by its key and value,
 * so test clients should write each value only once.
 */
export interface WriteFact {
  readonly process: string;
  readonly node: string | undefined;
  readonly region: string | undefined;
  readonly key: string;
  /** The key's value after the write, or null for a delete. */
  readonly value: string | null;
  /** The version in the response. For a quorum-less write, the final version once its receipt has reported it. */
  readonly version: Version | undefined;
  readonly consistent: boolean;
  /** `noEffect` covers `notApplied` and `refused`. `undecided` includes calls that never received a response. */
  readonly outcome: 'applied' | 'accepted' | 'noEffect' | 'undecided';
  readonly invokedAt: number;
  /**
   * When the write was acknowledged, or infinity if it never was. For a quorum-less write, this is the node's
   * acknowledgement, not the promotion.
   */
  readonly acknowledgedAt: number;
}

/** The value that a read or a refused swap observed. */
export interface ReadFact extends Seen {
  readonly process: string;
  readonly node: string | undefined;
  readonly region: string | undefined;
  readonly key: string;
  readonly consistent: boolean;
  /** The response reported that it may be older than data that the session has already seen. */
  readonly behind: boolean;
  readonly invokedAt: number;
  readonly returnedAt: number;
}

/** An observed value. Null means that the key did not exist, in which case the version may be missing. */
export interface Seen {
  readonly value: string | null;
  readonly version: Version | undefined;
}

/** The final state of one node: every key with its committed value; null is a tombstone. */
export interface Dump {
  readonly node: string;
  readonly entries: ReadonlyMap<string, DumpEntry>;
}

export interface DumpEntry {
  readonly value: string | null;
  readonly version: Version;
}

/** A violation of an invariant (docs/internals/testing.md). An empty list of violations is a pass. */
export interface Violation {
  /** An invariant number such as `I1`, or a one-word name for an invariant that has no number. */
  readonly invariant: string;
  /** The affected key, if the violation concerns a single key. */
  readonly key?: string;
  readonly message: string;
}

export interface Facts {
  readonly writes: readonly WriteFact[];
  readonly reads: readonly ReadFact[];
}

/**
 * Extracts the writes and reads of a history. Appends are omitted, because the client does not know the resulting
 * value.
 */
export function factsOf(history: History): Facts {
  const writes: WriteFact[] = [];
  const reads: ReadFact[] = [];
  for (const call of callsOf(history)) {
    const write = writeFact(call);
    if (write !== null) writes.push(write);
    const read = readFact(call);
    if (read !== null) reads.push(read);
  }
  return { writes, reads };
}

/**
 * Returns true if `seen` is the value of `write` or of a later write. Versions decide if both are known. Otherwise it
 * is enough that some write of the seen value is not known to be earlier. The check is therefore weak without versions,
 * and only I3 covers that case.
 *
 * A quorum-less write that was fenced at another node counts too, because the node that holds it returns it until it
 * learns of the fence. I8 checks that such a write is in no log and no dump.
 */
export function coversWrite(seen: Seen, write: Seen & { readonly key: string }, writes: readonly WriteFact[]): boolean {
  // The value is the write itself. Clamping may have lowered its timestamp since it was accepted.
  if (seen.value === write.value) return true;
  if (seen.version !== undefined && write.version !== undefined)
    return compareVersions(seen.version, write.version) > 0;
  return writes.some(
    (other) =>
      other.key === write.key &&
      other.value === seen.value &&
      (other.outcome !== 'noEffect' || !other.consistent) &&
      (other.version === undefined || write.version === undefined || compareVersions(other.version, write.version) > 0),
  );
}

/** An index of writes by key and value, which avoids a scan of the whole history for each observed value. */
export class Writers {
  readonly #found = new Map<string, WriteFact[]>();

  constructor(writes: readonly WriteFact[]) {
    for (const write of writes) {
      const name = nameOf(write.key, write.value);
      const known = this.#found.get(name);
      if (known === undefined) this.#found.set(name, [write]);
      else known.push(write);
    }
  }

  of(key: string, value: string | null): readonly WriteFact[] {
    return this.#found.get(nameOf(key, value)) ?? [];
  }
}

function nameOf(key: string, value: string | null): string {
  return JSON.stringify([key, value]);
}

/** Formats a value and its version, for example `"1" @7`. */
export function showSeen(seen: Seen): string {
  const value = seen.value === null ? 'null' : JSON.stringify(seen.value);
  return seen.version === undefined ? value : `${value} @${seen.version}`;
}

function writeFact(call: Call): WriteFact | null {
  const { invoke, invokedAt, accepted, end } = call;
  const { input, process, node, region } = invoke;
  if (input.op === 'get' || input.op === 'append') return null;
  const value = input.op === 'set' ? input.value : input.op === 'swap' ? input.newValue : null;
  const consistent = invoke.consistent !== false;
  const base = { process, node, region, key: input.key, value, consistent, invokedAt };
  // A superseded write was still acknowledged, so a local read that returned it was correct.
  if (accepted !== null) {
    const version = end.kind === 'ok' ? (end.output.version ?? accepted.version) : accepted.version;
    return { ...base, version, outcome: end.kind === 'ok' ? 'applied' : 'accepted', acknowledgedAt: accepted.at };
  }
  switch (end.kind) {
    case 'open':
      return { ...base, version: undefined, outcome: 'undecided', acknowledgedAt: Number.POSITIVE_INFINITY };
    case 'fail':
      return { ...base, version: undefined, outcome: 'noEffect', acknowledgedAt: Number.POSITIVE_INFINITY };
    case 'ok':
      if (end.output.outcome === 'applied')
        return { ...base, version: end.output.version, outcome: 'applied', acknowledgedAt: end.at };
      return { ...base, version: undefined, outcome: 'noEffect', acknowledgedAt: Number.POSITIVE_INFINITY };
  }
}

function readFact(call: Call): ReadFact | null {
  const { invoke, invokedAt, end } = call;
  if (end.kind !== 'ok') return null;
  const { output } = end;
  const seen = output.outcome === 'read' ? output.value : output.outcome === 'refused' ? output.current : undefined;
  if (seen === undefined) return null;
  const { process, node, region } = invoke;
  return {
    process,
    node,
    region,
    key: invoke.input.key,
    value: seen,
    version: output.version,
    consistent: invoke.consistent !== false,
    behind: output.outcome === 'read' && output.behind === true,
    invokedAt,
    returnedAt: end.at,
  };
}
