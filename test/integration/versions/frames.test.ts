import { inspect } from 'node:util';
import { describe, expect, test } from 'vitest';
import { thisBuild } from '../../../packages/store/protocol/src/testing/arbitraries.ts';
import type { Wire } from '../../../packages/store/protocol/src/wire/message-pack.ts';
import { previousRelease } from '../../support/harness/builds.ts';
import { alterations, decode, outcomeOf, readFrames, replaceAt, valueAt, type RecordedFrame } from './frames.ts';
import { unpackWire } from '../../../packages/store/protocol/src/testing/unpack.ts';

/* Compares the client protocol's codec with the recorded behavior of the previous release. `formats.system.test.ts` records the fixtures. */

/** Repeats the alterations whose recorded outcome passes `isChecked`, and describes those that have another outcome today. */
function changedOutcomes(frames: readonly RecordedFrame[], isChecked: (outcome: string) => boolean): string[] {
  const changes: string[] = [];
  let checked = 0;
  for (const { sender, frame, fields } of frames) {
    const [wire] = unpackWire(frame) as [Wire];
    for (const { field, path, outcomes } of fields) {
      const values = alterations(valueAt(wire, path));
      for (const [at, recorded] of outcomes.entries()) {
        if (!isChecked(recorded)) continue;
        checked++;
        const outcome = outcomeOf(thisBuild, sender, replaceAt(wire, path, values[at] as Wire));
        if (outcome !== recorded) changes.push(`${field} = ${inspect(values[at])}: was ${recorded}, is ${outcome}`);
      }
    }
  }
  expect(checked).toBeGreaterThan(0);
  return changes;
}

describe(`the frames of ${previousRelease}`, () => {
  const frames = readFrames(previousRelease);

  test('decode to the same messages', () => {
    for (const { sender, frame, message } of frames) expect(decode(thisBuild, sender, frame)).toStrictEqual([message]);
  });

  test('are encoded to the same bytes', () => {
    for (const { frame, message } of frames)
      expect({ message, frame: new Uint8Array(thisBuild.encodeFrame([message])) }).toEqual({ message, frame });
  });

  test('are accepted with every altered field that the release accepted', () => {
    expect(changedOutcomes(frames, (outcome) => outcome === 'ok')).toEqual([]);
  });

  test('are refused with the same code for every altered field that the release refused', () => {
    expect(changedOutcomes(frames, (outcome) => outcome !== 'ok')).toEqual([]);
  });
});
