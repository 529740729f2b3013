import { withoutCredentials } from '@skerry/base';
import { SkerryError } from '../errors.ts';
import type { Regions } from './regions.ts';

/** Implements `Client.onWrongCluster`. The client redials without end, so only the first refusal of an outage is passed on. */
export function listenForWrongCluster(
  { onFailure, onWelcome }: Pick<Regions, 'onFailure' | 'onWelcome'>,
  listener: (error: SkerryError | null) => void,
): () => void {
  let isRefused = false;
  // An exception in the listener must not interrupt the dialing.
  const notify = (error: SkerryError | null): void => void Promise.resolve(error).then(listener);
  const failed: Parameters<typeof onFailure.add>[0] = ({ goodbye, detail }, url) => {
    if (goodbye?.code !== 'WRONG_CLUSTER' || isRefused) return;
    isRefused = true;
    notify(new SkerryError({ code: 'WRONG_CLUSTER', detail: `${withoutCredentials(url)}: ${detail}` }));
  };
  const welcomed = (): void => {
    if (isRefused) notify(null);
    isRefused = false;
  };
  onFailure.add(failed);
  onWelcome.add(welcomed);
  return () => {
    onFailure.delete(failed);
    onWelcome.delete(welcomed);
  };
}
