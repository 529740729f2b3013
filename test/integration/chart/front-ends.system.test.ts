import { describe, expect, test } from 'vitest';
import { hasHelm, render } from './chart.ts';

function exposedBy(values: readonly string[]): object {
  const objects = render(values) as {
    StatefulSet: { spec: { template: { spec: { containers: { env: { name: string }[]; ports: object[] }[] } } } };
    Service: { spec: { ports: object[] } };
  };
  const [container] = objects.StatefulSet.spec.template.spec.containers;
  return {
    env: container?.env.filter(({ name }) => /ETCD|CONSUL/.test(name)),
    pod: container?.ports.slice(3),
    service: objects.Service.spec.ports.slice(3),
  };
}

describe.skipIf(!hasHelm)('the etcd and Consul ports of the chart (skipped without helm)', () => {
  test('are closed by default', () => {
    expect(exposedBy([])).toEqual({ env: [], pod: [], service: [] });
  });

  test.each([
    ['etcd', 7113],
    ['consul', 7114],
  ])('%s.enabled opens port %i on the pods and the Services', (name, port) => {
    expect(exposedBy([`${name}.enabled=true`])).toEqual({
      env: [{ name: `SKERRY_${name.toUpperCase()}_PORT`, value: String(port) }],
      pod: [{ name, containerPort: port }],
      service: [{ name, port }],
    });
  });

  test('are refused with several partitions', () => {
    expect(() => render(['etcd.enabled=true', 'partitions=2'])).toThrow('requires a region with one partition');
  });
});
