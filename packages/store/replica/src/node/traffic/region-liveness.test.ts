import { regionId, roundTripSampleCount } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { RegionLiveness } from './region-liveness.ts';
import type { CoreOptions } from '../core-api.ts';

const far = regionId('r0');

/** A region that has just reported 40 links with a round trip of 150 ms. */
function reported() {
  const now = { monoMs: 0, wallMs: 0 };
  const liveness = new RegionLiveness({ now, options: { region: regionId('own') } as CoreOptions });
  const measure = (roundTripMs: number, region = far) => {
    for (let sample = 0; sample < roundTripSampleCount; sample++) {
      now.monoMs += roundTripMs;
      liveness.recordRoundTrip(region, now.monoMs - roundTripMs);
    }
  };
  for (let index = 0; index < 40; index++) measure(150, regionId(`r${index}`));
  expect(liveness.report().get(far)).toBe(1_800);
  return { now, liveness, measure };
}

describe('the report of slow links', () => {
  it('delays a moderate change, which the measuring node uses at once', () => {
    const { now, liveness, measure } = reported();
    measure(220);
    expect(liveness.allowanceMs(far)).toBeGreaterThan(2_600);
    expect(liveness.report().get(far)).toBe(1_800);
    now.monoMs += 10_000;
    expect(liveness.report().get(far)).toBe(liveness.allowanceMs(far));
  });

  it('has a much slower link at once', () => {
    const { liveness, measure } = reported();
    measure(700);
    expect(liveness.report().get(far)).toBeGreaterThanOrEqual(8_400);
  });

  it('is empty as soon as the leader resigns', () => {
    const { liveness } = reported();
    liveness.clearMeasurements();
    expect(liveness.report().size).toBe(0);
  });
});
