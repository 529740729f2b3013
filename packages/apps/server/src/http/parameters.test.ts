import { expect, test } from 'vitest';
import { readParameters } from './parameters.ts';

const nineUtcMs = Date.UTC(2027, 11, 24, 9);

test.each([
  '2027-12-24T09:00Z',
  '2027-12-24t09:00:00z',
  '2027-12-24 09:00:00+00:00',
  '2027-12-24 09:00:00+00',
  '2027-12-24 09:00:00 UTC',
  '2027-12-24T04:00:00-0500',
  '2027-12-24T14:30+05:30',
  '2027-12-24 10:00:00 +0100',
  '2027-12-24 10:00:00.000 +0100 CET',
  '2027-12-24T10:00:00,000000000+01:00',
  '2027-12-24T10:00+01:00[Europe/Berlin]',
])('the query takes the timestamp %s, whether or not its plus sign is encoded', (text) => {
  for (const given of [encodeURIComponent(text), text.replaceAll(' ', '%20'), text.replaceAll(' ', '+')])
    expect(readParameters(`/?expiresAt=${given}&since=${given}&time=${given}`, ['expiresAt', 'since', 'time'])).toEqual(
      {
        expiresAt: { kind: 'at', ms: nineUtcMs },
        since: nineUtcMs,
        time: nineUtcMs,
      },
    );
});

test.each([
  '2027-12-24',
  '2027-12-24 09:00',
  '2027-12-24T09:00:00',
  '2027-12-24 09:00:00 CET',
  '2027-12-24 09:00 PM',
  '2027-02-30T09:00Z',
  '2027-12-24T09:00+25:00',
])('the query refuses %s, which names no single moment', (text) => {
  for (const name of ['expiresAt', 'since'] as const)
    expect(() => readParameters(`/?${name}=${encodeURIComponent(text)}`, [name])).toThrow('with a zone');
});

test.each([
  ['1500ms', 1_500],
  ['7d', 604_800_000],
  ['1h30m', 5_400_000],
  ['1.5s', 1_500],
])('every parameter that takes a duration reads %s alike', (text, ms) => {
  const beforeMs = Date.now();
  const names = ['ttl', 'expiresIn', 'since', 'time'] as const;
  const { since, time, ...rest } = readParameters(`/?${names.map((name) => `${name}=${text}`).join('&')}`, names);
  expect(rest).toEqual({ ttl: ms, expiresIn: { kind: 'in', ms } });
  for (const atMs of [since, time])
    expect(atMs).toSatisfy((at: number) => at + ms >= beforeMs && at + ms <= Date.now());
});

test('a ttl without a unit is in milliseconds', () => {
  expect(readParameters('/?ttl=600000', ['ttl'])).toEqual({ ttl: 600_000 });
});

test.each(['0', '0s', '1.5', '1h30', '-1s', '', '366d1ms'])('the ttl "%s" is refused', (text) => {
  expect(() => readParameters(`/?ttl=${text}`, ['ttl'])).toThrow(/ttl: must be/);
});
