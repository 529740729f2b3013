import { regionId, replicaId } from '@skerry/base';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { OriginPosition } from '../../state/regions/region-log.ts';
import { BeatCopies, completeBeat, type BeatCopy } from './beat-copies.ts';
import type { Beat, BeatItems } from '../frames/beat-message.ts';
import { BeatSeries } from './beat-series.ts';

const [sender, second, third] = [regionId('r1'), regionId('r2'), regionId('r3')];
const owners = [sender, second, third];

interface Report {
  readonly positions: OriginPosition[];
  readonly items: BeatItems;
}

function reportOf(applied: readonly number[], neighborCount = 0): Report {
  return {
    positions: applied.map((one, at) => ({ origin: replicaId(at + 1), region: owners[at]!, applied: one, offered: 0 })),
    items: {
      origin: replicaId(1),
      digest: { high: 0, low: applied.reduce((a, b) => a + b, 0) },
      neighbors: owners.slice(1, 1 + neighborCount),
    },
  };
}

function beatOf(series: BeatSeries, sequence: number, base: number): Beat {
  const fixed = { isRelayed: false, sentMs: 0, wallMs: 0, ack: null, streamCount: 0 };
  return { series: series.id, sequence, version: series.version, base, ...fixed, ...series.changesAfter(base) };
}

function seriesAt({ positions, items }: Report, id = 7): BeatSeries {
  const series = new BeatSeries(replicaId(id));
  series.update(positions, items);
  return series;
}

const step = fc.oneof(
  fc.record({ kind: fc.constant('send'), log: fc.nat(3), neighborCount: fc.nat(2) }),
  fc.record({ kind: fc.constant('deliver'), age: fc.nat(4) }),
  fc.record({ kind: fc.constantFrom('acknowledge', 'restartSender', 'restartReceiver') }),
);

describe('beats (incremental heartbeats between regions)', () => {
  it('let the receiver rebuild exactly a full heartbeat of the sender, whichever beats are lost, repeated or reordered', () => {
    fc.assert(
      fc.property(fc.array(step, { minLength: 20, maxLength: 60 }), (steps) => {
        const applied = [0, 0, 0];
        const sent: { beat: Beat; report: Report }[] = [];
        let [series, copies, base] = [new BeatSeries(replicaId(7)), new BeatCopies(), 0];
        const send = (report: Report): void => {
          series.update(report.positions, report.items);
          sent.unshift({ beat: beatOf(series, sent.length + 1, base), report });
        };
        const deliver = ({ beat, report }: (typeof sent)[number]): boolean => {
          const copy = copies.apply(sender, beat, 0);
          if (typeof copy === 'string') return false;
          expect({ positions: copy.heartbeat.positions, items: copy.items }).toEqual(report);
          return true;
        };
        const acknowledge = (): void => {
          const ack = copies.ackOf(sender, 0, 1);
          base = ack?.series === series.id ? ack.version : 0;
        };
        for (const one of steps) {
          if (one.kind === 'send') {
            if (one.log < applied.length) applied[one.log]!++;
            send(reportOf(applied, one.neighborCount));
          } else if (one.kind === 'deliver') sent.slice(one.age, one.age + 1).forEach(deliver);
          else if (one.kind === 'acknowledge') acknowledge();
          else if (one.kind === 'restartReceiver') copies = new BeatCopies();
          else [series, base] = [new BeatSeries(replicaId(series.id + 1)), 0];
        }
        // One round trip repairs any state.
        acknowledge();
        send(reportOf(applied));
        expect(deliver(sent[0]!)).toBe(true);
      }),
    );
  });

  it("carry no changes once the receiver has acknowledged the sender's latest heartbeat", () => {
    const series = seriesAt(reportOf([1, 2, 3], 2));
    const { positions, items } = reportOf([1, 2, 3], 2);
    series.update(positions, items);
    expect(series.changesAfter(1)).toEqual({ positions: [], items: {} });
  });

  it("do not make the receiver's copy of the heartbeat look newer when they are duplicated", () => {
    const beat = beatOf(seriesAt(reportOf([1, 2, 3])), 1, 0);
    const copies = new BeatCopies();
    copies.apply(sender, beat, 100);
    expect(copies.apply(sender, beat, 200)).toBe('outdated');
    expect(copies.of(sender)?.atMs).toBe(100);
  });

  it('can be expanded to a full heartbeat for a replica that missed the earlier beats', () => {
    const series = seriesAt(reportOf([1, 2, 3]));
    const [leader, follower] = [new BeatCopies(), new BeatCopies()];
    leader.apply(sender, beatOf(series, 1, 0), 0);
    const idle = beatOf(series, 2, 1);
    const copy = leader.apply(sender, idle, 0) as BeatCopy;
    expect(follower.apply(sender, idle, 0)).toBe('incomplete');
    expect(follower.apply(sender, completeBeat(copy), 0)).toMatchObject({ heartbeat: copy.heartbeat });
  });

  it("treat progress in a region's log as news for that region only", () => {
    const series = seriesAt(reportOf([1, 2, 3]));
    const { positions, items } = reportOf([1, 5, 3]);
    series.update(positions, items);
    expect([series.hasNewsFor(second, 1), series.hasNewsFor(third, 1)]).toEqual([true, false]);
  });

  it('must restart from a full heartbeat when the sender stops reporting a log position', () => {
    const { positions, items } = reportOf([1, 2]);
    expect(seriesAt(reportOf([1, 2, 3])).canContinue(positions, items)).toBe(false);
    expect(seriesAt(reportOf([1])).canContinue(positions, items)).toBe(true);
  });
});
