import { describe, expect, test } from 'vitest';
import { hasHelm, notes } from './chart.ts';

const published = ['tls.secret=certs', 'external.domain=north.example.com', 'external.serviceType=LoadBalancer'];
const warning = /WARNING: .* without an access token/;

describe.skipIf(!hasHelm)('the install notes of the chart (skipped without helm)', () => {
  test.each([[[]], [['access.operatorTokenSecret=ops']]])(
    'warn of load balancers that require no token, with %j',
    (values) => {
      expect(notes([...published, ...values])).toMatch(warning);
    },
  );

  test.each([
    'external.serviceType=ClusterIP',
    'access.bootstrapTokenSecret=bootstrap',
    'env.SKERRY_BOOTSTRAP_TOKEN_FILE=/secrets/bootstrap/token',
    'args={--secure}',
  ])('do not warn with %s', (value) => {
    const text = notes([...published, value]);
    expect(text).toContain('Region north has 3 nodes');
    expect(text).not.toMatch(warning);
  });
});
