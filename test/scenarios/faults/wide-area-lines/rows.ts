import type { LinkKind } from '../../../support/harness/cluster.ts';
import { DistantRegions, type Topology } from '../../lib/distant-regions.ts';
import { PacketLine, type PacketLineQuality } from '../../lib/packet-line.ts';
import type { Figure } from '../../lib/scenario.ts';
import { sendOverPlainTcp } from './plain-tcp.ts';
import type { Disturbances } from './schedule.ts';
import {
  catchUp,
  catchUpMsMax,
  dataBytes,
  differences,
  fallBehind,
  replicate,
  transferMsMax,
  type Transfer,
} from './workloads.ts';

export interface Row extends Disturbances {
  readonly name: string;
  readonly quality: PacketLineQuality;
  readonly topology: Topology;
  /** If false, the row's limits are only an aim, and exceeding them is no violation. */
  readonly isRequired: boolean;
}

/** One run of a row, on lines of its own. */
export interface Run {
  readonly regions: readonly DistantRegions[];
  readonly plainLine: PacketLine;
  /** Does the work that needs much CPU time, which would disturb the measurement of other runs. */
  readonly prepare: () => Promise<void>;
  readonly measure: () => Promise<Figure[]>;
  /** Checks the data after the measurement, and returns the violations. */
  readonly verify: () => Promise<string[]>;
}

const lossy: PacketLineQuality = { roundTripMs: 300, mbitPerSecond: 10, lossPercent: 1 };
const slow: PacketLineQuality = { roundTripMs: 700, mbitPerSecond: 1 };
const overheadMax = 1.5;
/** About what the far region must receive. TCP's backoff can miss every period in which the line is up, so it gets three. */
const plainCatchUp = { bytes: 2_500_000, timeoutMs: 140_000 };
const shortRetention = { limits: { regionLogBytesMax: 64 * 1_024 } };
const shortStream = { natsStreamBytesMax: 1_024 * 1_024 };

export function rowsOf(link: LinkKind): Row[] {
  const isDirect = link === 'direct';
  const common = { topology: isDirect ? 'direct' : 'leaf nodes', isRequired: isDirect } as const;
  const shared: Row = { name: 'shared server', quality: slow, topology: 'shared server', isRequired: true };
  return [
    { ...common, name: 'lossy', quality: lossy },
    { ...common, name: 'slow', quality: slow, isRequired: true },
    ...(isDirect ? [] : [shared]),
    { ...common, name: 'stalling', quality: slow, stalls: true },
    { ...common, name: 'intermittent', quality: slow, stalls: true, breaks: true },
  ];
}

export function planRun(row: Row): Promise<Run> {
  return row.breaks === true ? planCatchUp(row) : planReplication(row);
}

async function planReplication(row: Row): Promise<Run> {
  const [regions, plainLine] = [await DistantRegions.plan(row), await PacketLine.create(row.quality)];
  return {
    regions: [regions],
    plainLine,
    prepare: () => regions.joined(),
    measure: async () => {
      const [own, plain] = await Promise.all([
        replicate(regions, row),
        sendOverPlainTcp(plainLine, { ...row, bytes: dataBytes, timeoutMs: transferMsMax }),
      ]);
      return [
        ...timeFigures(own, plain, transferMsMax),
        { name: 'bytes on the wire', value: own.wireBytes, unit: 'bytes', max: overheadMax * dataBytes },
        { name: 'bytes of plain TCP', value: plain.wireBytes, unit: 'bytes' },
        { name: 'idle bytes', value: own.idleBytesPerSecond, unit: 'per second' },
        { name: 'connections lost', value: own.connectionsLost, unit: 'count', max: 0 },
        { name: 'samples with a region down', value: own.downSamples, unit: 'count', max: 0 },
      ];
    },
    verify: () => differences(regions),
  };
}

async function planCatchUp(row: Row): Promise<Run> {
  const options = {
    ...row,
    settings: row.topology === 'direct' ? shortRetention : { ...shortRetention, ...shortStream },
  };
  const [broken, unbroken] = [await DistantRegions.plan(options), await DistantRegions.plan(options)];
  const plainLine = await PacketLine.create(row.quality);
  return {
    regions: [broken, unbroken],
    plainLine,
    prepare: async () => {
      await Promise.all([broken, unbroken].map((regions) => regions.joined().then(() => fallBehind(regions))));
    },
    measure: async () => {
      const [own, needed, plain] = await Promise.all([
        catchUp(broken, row),
        catchUp(unbroken, { ...row, breaks: false }),
        sendOverPlainTcp(plainLine, { ...row, ...plainCatchUp }),
      ]);
      const times = own.wireBytes / needed.wireBytes;
      return [
        ...timeFigures(own, plain, catchUpMsMax),
        { name: 'time without breaks', value: needed.ms, unit: 'ms', max: catchUpMsMax },
        { name: 'bytes on the wire', value: own.wireBytes, unit: 'bytes' },
        { name: 'bytes without breaks', value: needed.wireBytes, unit: 'bytes' },
        { name: 'bytes against those without breaks', value: times, unit: 'times', max: overheadMax },
      ];
    },
    verify: async () => {
      const problems = [...(await differences(broken)), ...(await differences(unbroken))];
      if ((await broken.far.metric('skerry_region_exchanges_total')) === 0)
        problems.push('the far region completed no anti-entropy run');
      return problems;
    },
  };
}

function timeFigures(own: Transfer, plain: Transfer, msMax: number): Figure[] {
  return [
    { name: 'time', value: own.ms, unit: 'ms', max: msMax },
    { name: 'time of plain TCP', value: plain.ms, unit: 'ms' },
  ];
}
