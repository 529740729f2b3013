import { compareText } from '@skerry/base';
import { hex } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import type { MachineParts } from '../machine-parts.ts';
import { count, decoded, encoded, record, text } from '../encoding/record.ts';
import { busiestPrefixes, type SampledChange } from './busy-prefixes.ts';
import type { HistoryMeta } from './meta.ts';

interface Sample extends SampledChange {
  /** The name of its chunk, and its position there. */
  readonly chunk: string;
  readonly offset: number;
}

const layout = record<Sample>({ key: text, bytes: count, ownBytes: count, chunk: text, offset: count });

/** A full history has about this many samples. */
const samplesPerBudget = 1_024;

/**
 * A random sample of the logged changes, in which each byte has the same chance. It estimates the size of every prefix, so a write need not
 * be counted under its prefixes. It is part of the replicated state, because trimming depends on it.
 */
export class Samples {
  readonly #store: StagedStore;
  readonly #meta: HistoryMeta;
  readonly #namePrefix: string;
  /** Their order differs between replicas, so no result may depend on it. */
  #all: Sample[] = [];

  constructor({ store, keys, header }: MachineParts) {
    const range = keys.range('Hs');
    this.#store = store;
    this.#meta = header.history;
    this.#namePrefix = range.from;
    for (const { value } of this.#meta.generation === 0 ? [] : store.scan(range))
      this.#all.push(decoded(layout, value));
  }

  /** The bytes that a change of this size stands for, or 0 if it is not sampled. Its revision and offset take the place of chance. */
  draw(bytes: number, revision: number, offset: number): number {
    const bytesPerSample = Math.ceil(this.#meta.bytesMax / samplesPerBudget);
    const chance = scramble(scramble(revision) + offset) / 2 ** 32;
    return chance * bytesPerSample < bytes ? Math.max(bytes, bytesPerSample) : 0;
  }

  add(sample: Sample): void {
    this.#all.push(sample);
    this.#store.defer(this.#nameOf(sample), encoded(layout, sample));
  }

  /** Call it with the changes that have left the log. */
  drop(isGone: (sample: Sample) => boolean): void {
    const names = this.#all.filter(isGone).map((sample) => this.#nameOf(sample));
    if (names.length > 0) this.#all = this.#all.filter((sample) => !isGone(sample));
    for (const name of names.sort()) this.#store.deferDelete(name);
  }

  /** The prefixes to trim. The result is [''] while most of the log is from before cluster version 0.8, which took no samples. */
  busiest(): readonly string[] {
    const sampledBytes = this.#all.reduce((sum, { bytes }) => sum + bytes, 0);
    if (2 * sampledBytes <= this.#meta.bytes) return [''];
    return busiestPrefixes(this.#all.sort((a, b) => compareText(a.key, b.key)));
  }

  #nameOf({ chunk, offset }: Sample): string {
    return this.#namePrefix + chunk + hex(offset, 4);
  }
}

/** Spreads consecutive integers evenly over 32 bits. */
function scramble(value: number): number {
  const first = Math.imul(value ^ (value >>> 16), 0x85eb_ca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2_ae35);
  return (second ^ (second >>> 16)) >>> 0;
}
