import { describe, expect, it } from 'vitest';
import { harvest } from './lib/corpus.ts';
import { fuzz } from './lib/fuzz.ts';
import { ofBytes, type Target } from './lib/target.ts';
import { consulTargets } from './targets-consul.ts';
import { edgeTargets } from './targets-edges.ts';
import { etcdTargets } from './targets-etcd.ts';
import { replicaTargets } from './targets-replica.ts';

// `npm run fuzz -- --time 60s --seed N --only NAME` sets these; without them it is a short run of fixed cases.
const seconds = Number(process.env['FUZZ_SECONDS'] ?? 0);
const seed = Number(process.env['FUZZ_SEED'] ?? 1);
const only = process.env['FUZZ_ONLY'];
const casesMax = Number(process.env['FUZZ_CASES'] ?? 400);

const targets = [...replicaTargets(harvest()), ...edgeTargets(), ...consulTargets(), ...etcdTargets()].filter(
  ({ name }) => only === undefined || name === only,
);
const msEach = (seconds * 1_000) / targets.length;

describe(`a decoder that receives malformed input (seed ${seed})`, () => {
  it.each(targets.map((target) => [target.name, target] as const))(
    '%s: accepts the input or rejects it with its own error type, in bounded time and memory',
    (_, target) => {
      const endMs = performance.now() + msEach;
      const { cases, refused, findings } = fuzz(target, {
        seed,
        goesOn: (done) => (seconds > 0 ? performance.now() < endMs : done < casesMax),
      });
      expect(findings.map(({ input, what, ...rest }) => `${JSON.stringify(rest)} ${what}\n${input}`)).toEqual([]);
      // Where nothing is ever refused or ever taken, the mutations prove nothing.
      expect(cases).toBeGreaterThan(0);
      expect(refused).toBeLessThanOrEqual(cases);
    },
    msEach + 60_000,
  );
});

describe('the fuzzer', () => {
  const sample = [Uint8Array.of(1, 2, 3, 4, 5)];
  const found = (decode: (bytes: Uint8Array) => unknown, options: { batchMsMax?: number } = {}): string => {
    const target: Target = ofBytes('planted', sample, (bytes) => (bytes === sample[0] ? null : decode(bytes)));
    return (
      fuzz(target, { ...options, seed: 1, goesOn: (cases) => cases < 300 }).findings.map(({ what }) => what)[0] ??
      'nothing'
    );
  };

  it('detects an error of a type that the decoder should not throw', () => {
    expect(
      found((bytes) => {
        if (bytes.length > 5) throw new TypeError('planted');
      }),
    ).toContain('TypeError: planted');
  });

  it('detects an infinite loop', () => {
    expect(
      found(
        (bytes) => {
          while (bytes.length > 40);
        },
        { batchMsMax: 100 },
      ),
    ).toContain('timed out');
  });

  it('detects an excessive memory allocation', () => {
    expect(found((bytes) => (bytes.length > 5 ? new Uint8Array(200 * 1_024 * 1_024) : null))).toContain('MiB');
  });

  it('generates the same cases for the same seed', () => {
    const target = ofBytes('bytes', sample, () => null);
    const shown = (): string[] =>
      [1, 2, 3, 4].map((one) => {
        let text = '';
        fuzz(
          {
            ...target,
            draw: (random) => {
              const drawn = target.draw(random);
              text += drawn.shown;
              return drawn;
            },
          },
          { seed: one, goesOn: (cases) => cases < 5 },
        );
        return text;
      });
    expect(shown()).toEqual(shown());
    expect(new Set(shown()).size).toBe(4);
  });
});
