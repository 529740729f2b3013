import { renameSync } from 'node:fs';
import { expect } from 'vitest';
import { endpointOf, skerry, startRegion } from '../../support/harness/in-process.ts';

export interface TwoClusters {
  readonly endpoint: string;
  /** Stops the cluster at the endpoint, and starts the other one there. */
  readonly switchTo: (cluster: 'prod' | 'test') => Promise<void>;
}

/** The clusters `prod` and `test` take turns at one endpoint, beginning with `prod`. `shop/db` holds each cluster's name. */
export async function twoClusters(): Promise<TwoClusters> {
  const region = await startRegion(['a'], { cluster: 'test' });
  const [endpoint, { dataFolder }] = [endpointOf(region, 'a'), region.node('a')];
  await skerry(endpoint, ['set', 'shop/db', 'test']);
  await region.kill('a');
  renameSync(dataFolder, `${dataFolder}.test`);
  await region.found({ a: { cluster: 'prod' } });
  await skerry(endpoint, ['set', 'shop/db', 'prod']);
  const switchTo = async (cluster: 'prod' | 'test'): Promise<void> => {
    await region.kill('a');
    await region.startNode('a', {
      bootstrap: ['a'],
      cluster,
      ...(cluster === 'test' && { dataFolder: `${dataFolder}.test` }),
    });
    // Until its election, a node that was killed just after a write serves watches from the state before that write.
    expect((await skerry(endpoint, ['get', 'shop/db'])).out.trim()).toBe(cluster);
  };
  return { endpoint, switchTo };
}
