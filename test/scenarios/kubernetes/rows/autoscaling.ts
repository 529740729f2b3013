import { Release } from '../release.ts';
import type { Row } from '../trial.ts';

/** A rollback after autoscaling, zones, service links and larger volumes. */
export const autoscaling: Row = {
  name: 'autoscaling',
  async run(trial) {
    const north = new Release(trial, 'autoscaling');
    await trial.shell('kubectl create namespace autoscaling');
    // With service links, this would set SKERRY_CLIENT_PORT to a URL.
    await north.kubectl('create service clusterip skerry-client --tcp=7110');
    await north.follow('Autoscaling', (script) => script.replace(/tls\.secret=\S+/, 'insecure=true'));
    await north.untilRolledOut();
    const load = await north.startLoad();

    // There is no metrics adapter here, so this makes the autoscaler's change.
    await north.kubectl('scale statefulset north --replicas=4');
    await north.untilRolledOut(4);
    const pods = north.podIds();
    const environment = await north.kubectl(`exec north-1 -- sh -c 'cat /proc/$(cat $POD_PID_FILE)/environ'`);
    trial.expect.holds('north-1 does not know its zone', environment.split('\0').includes('SKERRY_ZONE=zone-1'));

    await north.upgrade('--set autoscaling.idleSeconds=900');
    await north.helm('rollback north 1');
    trial.expect.equal('the replica count after the rollback', (await north.statefulSet())?.spec.replicas, 4);
    await trial.measure(load, 'in a scale-up and helm rollback');

    await trial.expectRefusal(north.upgrade('--set storage.size=20Gi'), 'Grow the volumes');
    await north.follow('Grow the volumes');
    await north.untilRolledOut(4);
    const claims = [...trial.cluster.kubelet.claims.values()].filter(
      ({ metadata }) => metadata.namespace === north.namespace,
    );
    trial.expect.equal(
      'the size of the claims',
      claims.map(({ spec }) => spec.resources.requests.storage),
      Array(4).fill('20Gi'),
    );
    trial.expect.equal('the list of pods after the rollback and the growth', north.podIds(), pods);
    await north.expectVoters(4);

    await north.kubectl('scale statefulset north --replicas=3');
    await north.untilRolledOut(3);
    await north.expectVoters(3);
    await trial.measure(load, 'while volumes grow, and in a scale-down');
  },
};
