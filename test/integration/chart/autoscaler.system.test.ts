import { describe, expect, test } from 'vitest';
import { hasHelm, render, scaling } from './chart.ts';

describe.skipIf(!hasHelm)('the autoscaler of the chart (skipped without helm)', () => {
  test('does not exist unless it is enabled, and pods may only read their replica count', () => {
    const { HorizontalPodAutoscaler, ClusterRole, Role } = render([]);
    expect([HorizontalPodAutoscaler, ClusterRole]).toEqual([undefined, undefined]);
    expect(Role).toMatchObject({
      rules: [{ resources: ['statefulsets/scale'], resourceNames: ['north'], verbs: ['get'] }],
    });
  });

  test.each([
    ['1.35.0', '400m', '750m'],
    ['1.34.2', '600m', undefined],
  ])('on Kubernetes %s targets a load of %s, and removes one pod at a time', (version, aim, tolerance) => {
    const { HorizontalPodAutoscaler, StatefulSet } = render(scaling, version);
    expect(HorizontalPodAutoscaler).toMatchObject({
      spec: {
        minReplicas: 3,
        maxReplicas: 7,
        metrics: [{ pods: { metric: { name: 'skerry_load' }, target: { averageValue: aim } } }],
        behavior: { scaleDown: { policies: [{ type: 'Pods', value: 1, periodSeconds: 660 }] } },
      },
    });
    const { spec } = HorizontalPodAutoscaler as { spec: { behavior: { scaleUp: { tolerance?: string } } } };
    expect(spec.behavior.scaleUp.tolerance).toBe(tolerance);
    expect(StatefulSet).toMatchObject({ spec: { template: { spec: { terminationGracePeriodSeconds: 4_260 } } } });
  });

  test.each([
    ['replication=0', 'set replication=3'],
    ['replication=5', 'fewer nodes than the replication factor'],
    ['partitions=1', 'partitions=70'],
    ['autoscaling.maxNodes=2', 'maxNodes is below nodes'],
    ['autoscaling.drainSeconds=1800', '/autoscaling/drainSeconds'],
  ])('fails to render with %s', (value, why) => {
    expect(() => render([...scaling, value])).toThrow(why);
  });
});
