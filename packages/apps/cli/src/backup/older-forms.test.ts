import { expect, test } from 'vitest';
import { olderFormsOf } from './older-forms.ts';

const role = (...allows: string[][]): object => ({
  rules: allows.map((allow, at) => ({ prefix: `${at}/`, allow })),
  limit: { requestsPerSecond: 5 },
});

test('converting a role for older clusters drops the newer actions one release at a time, and keeps the rate limit', () => {
  const record = role(['read', 'report', 'schema'], ['schema']);
  expect(olderFormsOf({ kind: 'role', id: 'a', record })).toEqual([
    { record: role(['read', 'report']), omitted: ['the action "schema" on "0/", "1/"'], needs: '0.5' },
    {
      record: role(['read']),
      omitted: ['the action "schema" on "0/", "1/"', 'the action "report" on "0/"'],
      needs: '0.5',
    },
  ]);
});

test('a role that has only newer actions has no form for an older cluster', () => {
  expect(olderFormsOf({ kind: 'role', id: 'a', record: role(['report']) })).toMatchObject([
    { record: null, needs: '0.4' },
  ]);
});

test('an issuer that is converted for an older cluster drops only the login settings of 0.5', () => {
  const older = { url: 'https://login.example.com', audience: 'skerry', clientId: 'cli', nameClaim: 'email' };
  const record = { ...older, clientSecret: 'public', promptConsent: false };
  expect(olderFormsOf({ kind: 'issuer', id: 'a', record })).toEqual([
    { record: older, omitted: ['the setting clientSecret', 'the setting promptConsent'], needs: '0.5' },
  ]);
});
