import { expect, test, vi } from 'vitest';
import { BackgroundScrub } from '../node/background-scrub.ts';
import { describeConfig, loadConfig, type ServerConfig } from './config.ts';

const single = { node: 'a', region: 'r', dataFolder: '/data/a', bootstrap: ['a'] };
const fromFile = (settings: object): ServerConfig => loadConfig({ file: { ...single, ...settings } });

test.each<[keyof ServerConfig, string, unknown]>([
  ['weight', '0.5', 0.5],
  ['openRequestsPerSecond', '1e3', 1_000],
  ['stopMsMax', '1.1s', 1_100],
  ['scrubIntervalMs', '30d', 30 * 86_400_000],
  ['journalFileBytes', '1MiB', 2 ** 20],
  ['timing', 'fenceGraceMs=5s, tickMs = 20ms', { fenceGraceMs: 5_000, tickMs: 20 }],
  ['timing', 'replaceAfterMs=10m', { replaceAfterMs: '10m' }],
  ['limits', 'valueBytesMax=1 MiB,logKeepBytes=2MB', { valueBytesMax: '1MiB', logKeepBytes: 2_000_000 }],
  ['zone', '1', 1],
  ['auditPrefixes', '2024,a', [2024, 'a']],
  ['secure', '1', 1],
])('%s is the same as the flag %s, as a variable and in a file', (field, text, value) => {
  const expected = fromFile({ [field]: value });
  const { environment = '' } = describeConfig().find((setting) => setting.field === field) ?? {};
  expect(expected[field]).not.toEqual(fromFile({})[field]);
  expect(loadConfig({ file: single, flags: { [field]: text } })).toEqual(expected);
  expect(loadConfig({ file: single, environment: { [environment]: text } })).toEqual(expected);
  expect(fromFile({ [field]: text })).toEqual(expected);
});

test.each([
  [{ stopMsMax: '1MiB' }, 'stopMsMax: must be a number of milliseconds, or a duration'],
  [{ limits: 'valueBytesMax=5s' }, 'limits: valueBytesMax must be a number of bytes'],
  [{ timing: { heartbeatTicks: '5s' } }, 'timing: heartbeatTicks must be a number, not "5s"'],
  [{ advertisePeerUrl: 'ws://a:1#x' }, 'advertisePeerUrl: must be a ws://'],
  [{ peers: 'b=ws://b:1#x' }, 'peers.0.peerUrl: must be a ws://'],
  [{ host: 'fe80::1%eth0' }, 'advertisePeerUrl: is required'],
])('%o is rejected, because it cannot work', (settings, problem) => {
  expect(() => fromFile(settings)).toThrow(problem);
});

test('a value that cannot work is adjusted with a warning', () => {
  const warnings: string[] = [];
  const file = { ...single, limits: { keyBytesMax: 2_000 }, peerLimits: { handshakeMs: 1 } };
  const { limits, peerLimits } = loadConfig({ file }, (warning) => warnings.push(warning));
  expect([limits.keyBytesMax, peerLimits.handshakeMs]).toEqual([1_124, 50]);
  expect(warnings).toEqual([
    expect.stringContaining('limits.keyBytesMax is 1124 instead of 2000'),
    expect.stringContaining('peerLimits.handshakeMs is 50 instead of 1'),
  ]);
});

test('queues and frames grow to hold the largest write that a client may send', () => {
  const { limits, peerLimits, linkLimits } = fromFile({
    limits: { valueBytesMax: 100 * 2 ** 20 },
    clientLimits: { frameBytesMax: 300 * 2 ** 20 },
  });
  for (const bytes of [limits.queuedBytesMax, peerLimits.frameBytesMax, linkLimits.frameBytesMax])
    expect(bytes).toBeGreaterThan(300 * 2 ** 20);
});

test('a scrub interval beyond the range of a timer is kept', () => {
  vi.useFakeTimers();
  try {
    const dayMs = 86_400_000;
    const onRepeat = vi.fn<() => void>();
    const scrub = new BackgroundScrub({
      scrub: () => ({ wrapped: true, recordsChecked: 0, bytesChecked: 0 }),
      intervalMs: 30 * dayMs,
      onRepeat,
      onFailure: () => {},
    });
    scrub.start();
    vi.advanceTimersByTime(100);
    expect(scrub.rounds).toBe(1);
    vi.advanceTimersByTime(29 * dayMs);
    expect(scrub.rounds).toBe(1);
    vi.advanceTimersByTime(dayMs);
    expect(scrub.rounds).toBe(2);
    expect(onRepeat).toHaveBeenCalledOnce();
  } finally {
    vi.useRealTimers();
  }
});
