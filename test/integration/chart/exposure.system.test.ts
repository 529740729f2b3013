import { describe, expect, test } from 'vitest';
import { hasHelm, notes, render } from './chart.ts';

/** `helm upgrade --reuse-values` from 0.8 omits the value, as null does. */
const unset = 'insecure=null';
const tls = 'tls.secret=certs';
const token = 'access.bootstrapTokenSecret=bootstrap';
const proxy = 'args={--tls-proxy}';

/** The variables that decide whether a node may be open. */
function switchesOf(values: readonly string[]): string[] {
  const { StatefulSet } = render(values) as {
    StatefulSet: { spec: { template: { spec: { containers: [{ env: { name: string; value?: string }[] }] } } } };
  };
  const [{ env }] = StatefulSet.spec.template.spec.containers;
  return env.filter(({ name }) => name.endsWith('SECURE')).map(({ name, value }) => `${name}=${value}`);
}

describe.skipIf(!hasHelm)('the chart (skipped without helm)', () => {
  test.each([[['insecure=false']], [[unset]], [[unset, token]], [[unset, tls]], [[unset, proxy]]])(
    'refuses the values %j, which lack TLS or access control',
    (values) => {
      expect(() => render(values)).toThrow(/the nodes need .*set insecure=true/);
    },
  );

  test.each([token, 'access.operatorTokenSecret=ops', 'env.SKERRY_BOOTSTRAP_TOKEN_FILE=/secrets/a/token'])(
    'always requires tokens with TLS and %s',
    (access) => {
      expect(switchesOf([unset, tls, access])).toEqual(['SKERRY_SECURE=true']);
    },
  );

  test('accepts a proxy that ends TLS if there is a token', () => {
    expect(switchesOf([unset, proxy, token])).toEqual([]);
  });

  test('passes insecure as a variable, which an image of 0.8 ignores, and says so in its notes', () => {
    expect(switchesOf(['insecure=true'])).toEqual(['SKERRY_INSECURE=true']);
    expect(notes(['insecure=true'])).toContain('WARNING: insecure is set');
    expect(notes([unset, tls, token])).not.toContain('insecure');
    expect(() => render(['insecure=true', tls, 'args={--secure}'])).toThrow('cannot be combined');
  });
});
