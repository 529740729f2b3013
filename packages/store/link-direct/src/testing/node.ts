import { regionId, type RegionId } from '@skerry/base';
import { RecordedEvents, until } from './events.ts';
import type { DirectEndpoint, DirectHarness, StartOptions } from './harness.ts';

export const region1: RegionId = regionId('region-1');
export const region2: RegionId = regionId('region-2');

/** A test node. Its remote region is region-2 if it belongs to region-1, and region-1 otherwise. */
export interface TestNode extends DirectEndpoint {
  readonly events: RecordedEvents;
  /** Configures the remote region with the addresses of these nodes. */
  know(...contacts: readonly { readonly url: string }[]): void;
  send(...frames: readonly string[]): void;
  up(): boolean;
}

export async function startNode(
  harness: DirectHarness,
  region: number,
  options: Partial<StartOptions> = {},
): Promise<TestNode> {
  const events = new RecordedEvents();
  const endpoint = await harness.start({ region: regionId(`region-${region}`), node: 'n1', ...options, events });
  const other = region === 1 ? region2 : region1;
  return {
    ...endpoint,
    events,
    know: (...contacts) => endpoint.link.setRegions([{ region: other, urls: contacts.map(({ url }) => url) }]),
    send: (...frames) => {
      for (const frame of frames) endpoint.link.send(other, Buffer.from(frame));
    },
    up: () => events.up.has(other),
  };
}

/** Makes `a` dial one of `contacts`. The contacts know its region but have no address for it, so they do not dial. */
export async function connect(a: TestNode, ...contacts: readonly TestNode[]): Promise<void> {
  for (const contact of contacts) contact.know();
  a.know(...contacts);
  await until('connected', () => a.up());
}
