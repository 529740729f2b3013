import { ByteReader, crc32 } from '@skerry/base';
import { dotToText, stampToText } from '@skerry/crdt';
import { decodeCommand, type decodeRegionEntry } from '@skerry/replica';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { oneRegionPrefix } from './plan.ts';
import type { TimedCuts } from './timed-cuts.ts';

type RegionEntry = ReturnType<typeof decodeRegionEntry>;

/** The format byte and the four 48-bit numbers that precede a batch's other fields. */
const batchHeaderBytes = 25;

/**
 * Observes the messages of the protocol in the Raft logs. It counts rare steps, and checks that no dot names two calls. That must hold
 * even while I37 is void, because a region would silently drop the second write.
 */
export class MessageObserver {
  readonly violations: RunViolation[] = [];
  readonly #system: System;
  /** What the first entry with each name said. */
  readonly #first: Map<string, string> = new Map();
  readonly #entries: Set<string> = new Set();
  readonly #cuts: TimedCuts;

  constructor(system: System, cuts: TimedCuts) {
    this.#cuts = cuts;
    this.#system = system;
    for (const world of system.worlds)
      world.observer.onBatch = (partition, batch) => this.#observe(world, partition, batch);
  }

  #observe(world: World, partition: number, batch: Uint8Array): void {
    // Each replica writes the batch.
    const name = `${world.region} ${partition} ${batch.length} ${crc32(batch)}`;
    if (this.#entries.has(name)) return;
    this.#entries.add(name);
    const reader = new ByteReader(batch).skip(batchHeaderBytes);
    reader.varint();
    for (let left = reader.count(); left > 0; left--) {
      const command = decodeCommand(reader);
      if (command.kind === 'globalEntry') this.#observeEntry(world, partition, command.entry);
      else if (command.kind === 'adoptOutcomes' && command.outcomes.length > 0)
        this.#system.sometimes.saw('global outcomes fetched by anti-entropy');
    }
  }

  #observeEntry(world: World, partition: number, { fields, effects }: RegionEntry): void {
    const { sometimes, trace } = this.#system;
    const { region } = world;
    const message = fields?.global;
    if (message !== undefined) this.#cuts.onLogged(world, message.kind);
    const note = (text: string): void => trace.line(`global ${region} logs in partition ${partition}: ${text}`);
    switch (message?.kind) {
      case 'requests':
        for (const request of message.requests) {
          note(
            `${request.kind} ${request.key} ${'id' in request ? request.id.name : request.kind === 'expire' ? request.timeMs : ''}`,
          );
          if (request.kind === 'write' && this.#differs(`request ${request.id.name}`, region))
            sometimes.saw('global write retried in another region');
        }
        return;
      case 'promise':
        note(`promise ${message.ballot.round} of era ${message.era}`);
        if (this.#differs('era', `${message.era}`)) sometimes.saw('era of global calls replaced');
        if (this.#differs(`holder ${partition} ${message.era}`, region)) sometimes.saw('global ballot taken over');
        return;
      case 'proposal': {
        const { first, last, ballot } = message.proposal;
        const calls = message.calls
          .map(({ key, outcome }) => `${key} ${outcome?.name} ${outcome?.result.kind}`)
          .join(', ');
        note(`proposal ${first}-${last} under ${ballot.round}: ${calls}`);
        const isAway = world.index !== this.#system.plan.global?.oneRegion;
        if (isAway && message.calls.some(({ key }) => key.startsWith(oneRegionPrefix)))
          sometimes.saw('default swap among ordinary writes proposed in another region');
        const place = `${partition} ${message.era} ${first}`;
        if (this.#differs(`ballot ${place} ${calls}`, `${ballot.id}`)) sometimes.saw('global proposal repeated');
        if (this.#differs(`proposal ${place}`, calls)) sometimes.saw('global proposal replaced');
        return;
      }
      case 'commit': {
        const { key, outcome } = message;
        const dot = `${dotToText(message.dot)} of partition ${partition}`;
        const stamps = effects.map(({ op }) => stampToText(op.stamp)).join();
        const call = `${key} ${outcome === null ? 'expired' : `${outcome.name} ${outcome.result.kind}`} ${stamps}`;
        note(`commit ${dotToText(message.dot)} ${call}`);
        if (outcome === null) sometimes.saw('global expiry decided');
        if (this.#differs(`committer ${dot}`, region)) sometimes.saw('global call committed by two regions');
        if (!this.#differs(`dot ${dot}`, call)) return;
        const text = `the dot ${dot} names ${this.#first.get(`dot ${dot}`)}, and in ${region} also ${call}`;
        return void this.violations.push({ invariant: 'I37', message: text });
      }
      case 'horizon':
        note(`horizon ${message.horizon.outcomesMs}`);
        return sometimes.saw('horizon of global outcomes raised');
      case undefined:
        return;
    }
  }

  /** Remembers the first text for each name, and returns true if this one is another. */
  #differs(name: string, text: string): boolean {
    const first = this.#first.get(name) ?? text;
    this.#first.set(name, first);
    return first !== text;
  }
}
