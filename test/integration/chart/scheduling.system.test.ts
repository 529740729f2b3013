import { describe, expect, test } from 'vitest';
import { hasHelm, render } from './chart.ts';

function podSpecOf(values: readonly string[]): object {
  return (render(values)['StatefulSet'] as { spec: { template: { spec: object } } }).spec.template.spec;
}

describe.skipIf(!hasHelm)('the pods of the chart (skipped without helm)', () => {
  test('get SKERRY_VOTING only in a non-voting region, because earlier images reject that setting', () => {
    expect(JSON.stringify(podSpecOf([]))).not.toContain('SKERRY_VOTING');
    expect(JSON.stringify(podSpecOf(['voting=false']))).toContain('{"name":"SKERRY_VOTING","value":"false"}');
  });

  test('have pull secrets and scheduling constraints only if the values set them', () => {
    const plain = podSpecOf([]);
    for (const name of ['imagePullSecrets', 'nodeSelector', 'tolerations', 'affinity'])
      expect(plain).not.toHaveProperty(name);
    expect(
      podSpecOf([
        'imagePullSecrets[0].name=registry',
        'nodeSelector.disk=ssd',
        'tolerations[0].operator=Exists',
        'affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].topologyKey=rack',
      ]),
    ).toEqual({
      ...plain,
      imagePullSecrets: [{ name: 'registry' }],
      nodeSelector: { disk: 'ssd' },
      tolerations: [{ operator: 'Exists' }],
      affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: 'rack' }] } },
    });
  });
});
