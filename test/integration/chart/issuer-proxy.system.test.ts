import { describe, expect, test } from 'vitest';
import { hasHelm, render } from './chart.ts';

function proxyVariables(values: readonly string[]): object[] | undefined {
  const objects = render(values) as {
    StatefulSet: { spec: { template: { spec: { containers: { env: { name: string }[] }[] } } } };
  };
  return objects.StatefulSet.spec.template.spec.containers[0]?.env.filter(({ name }) => name.includes('PROXY'));
}

describe.skipIf(!hasHelm)("the chart's issuerProxy (skipped without helm)", () => {
  test('sets the proxy from a Secret, and its exceptions', () => {
    expect(proxyVariables(['issuerProxy.urlSecret=proxy', 'issuerProxy.bypass={.svc,10.0.0.0/8}'])).toEqual([
      { name: 'SKERRY_ISSUER_PROXY', valueFrom: { secretKeyRef: { name: 'proxy', key: 'url' } } },
      { name: 'SKERRY_ISSUER_PROXY_BYPASS', value: '.svc,10.0.0.0/8' },
    ]);
  });

  test('is off by default, and takes either a URL or a Secret', () => {
    const url = 'issuerProxy.url=http://proxy:3128';
    expect([proxyVariables([]), proxyVariables(['issuerProxy=null'])]).toEqual([[], []]);
    expect(proxyVariables([url])).toEqual([{ name: 'SKERRY_ISSUER_PROXY', value: 'http://proxy:3128' }]);
    expect(() => render([url, 'issuerProxy.urlSecret=proxy'])).toThrow('set only one of');
  });
});
