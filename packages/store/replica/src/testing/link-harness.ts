import type { RegionId } from '@skerry/base';
import type { LinkEvents, RegionLink } from '../ports/link.ts';

/**
 * The harness that a link implementation provides to `describeLink`: endpoints on its real transport, and the faults
 * that only that transport can produce. The suite itself injects the generic faults (duplicated, delayed, reordered or
 * lost frames and batches) between the link and its listener.
 */
export interface LinkHarness {
  /** The largest frame that the link accepts. Configure small limits, so that tests reach them quickly. */
  readonly frameBytesMax: number;
  /** The highest value that `link_unsent_bytes` may reach for one region. */
  readonly unsentBytesMax: number;
  /** Starts one node's endpoint. It knows no other region until `setRegions` is called. */
  start(options: LinkEndpointOptions): Promise<LinkEndpoint>;
  readonly faults: LinkFaults;
  /** Stops everything that is still running, including brokers. */
  close(): Promise<void>;
}

export interface LinkEndpointOptions {
  readonly region: RegionId;
  /** The node's name, unique within the region. */
  readonly node: string;
  readonly events: LinkEvents;
  /** A crashed endpoint whose address the new one reuses. If absent, the endpoint gets a new address. */
  readonly inPlaceOf?: LinkEndpoint;
}

/** One node's end of the link. */
export interface LinkEndpoint {
  readonly region: RegionId;
  readonly link: RegionLink;
  /** The address that other regions list in `RegionContacts.urls`. */
  readonly url: string;
  /** Stops the endpoint as a process crash would: peers get no notice, and buffered data is lost. */
  crash(): Promise<void>;
}

export interface LinkFaults {
  /** Sends malformed data to `to`, over the same channel as frames. Resolves once it has been sent. */
  garbage(to: LinkEndpoint): Promise<void>;
  /** Makes `of` read so slowly that its senders' buffers fill up, until the returned function is called. */
  slowReader(of: LinkEndpoint): () => void;
  /** Faults of the link's log. Present only if the link has a log. */
  readonly log?: {
    /**
     * Stops the delivery of published batches until the returned function is called. They may or may not be
     * acknowledged.
     */
    stall(): Promise<() => Promise<void>>;
    /** Deletes all entries of the log of `region`. Its numbering continues. */
    purge(region: RegionId): Promise<void>;
    /** Deletes the log of `region` and re-creates it empty. Its numbering restarts. */
    recreate(region: RegionId): Promise<void>;
  };
}

/**
 * The metrics that every link must report in `metrics()`. A link may add others.
 *
 * - `link_frames_sent_total`: frames passed to the transport
 * - `link_frames_received_total`: frames delivered
 * - `link_frames_dropped_total`: frames passed to `send` that did not reach the transport, for any reason
 * - `link_malformed_total`: received messages that were neither a frame nor a batch
 * - `link_unsent_bytes`: bytes that the link currently buffers for sending
 */
export const linkMetricNames = [
  'link_frames_sent_total',
  'link_frames_received_total',
  'link_frames_dropped_total',
  'link_malformed_total',
  'link_unsent_bytes',
] as const;
