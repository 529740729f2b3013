import { messageOf } from '@skerry/base';
import { isLackOfRoom, isOutOfConsumers } from './stream.ts';

/** Why JetStream does not carry a log, in two sentences for an operator. */
export interface StreamProblem {
  readonly what: string;
  readonly todo: string;
}

const effect = 'Regions fetch these changes from each other instead, which needs both to be up.';

/** Describes why this region cannot create its stream, or write to it. */
export function streamProblemOf(error: unknown, stream: string): StreamProblem {
  const reason = messageOf(error);
  if (isLackOfRoom(error))
    return {
      what: `JetStream has no storage left for the stream ${stream} (${reason}). ${effect}`,
      todo: "Lower natsStreamBytesMax in all regions, or raise JetStream's max_file_store and the account's limits.",
    };
  return {
    what: `This region cannot write to its NATS stream ${stream} (${reason}). ${effect}`,
    todo: "Check that JetStream is enabled and has a quorum, and check the account's limits and the NATS server's log.",
  };
}

/** Returns null unless the stream has reached its limit of consumers. */
export function consumerProblemOf(error: unknown, stream: string): StreamProblem | null {
  if (!isOutOfConsumers(error)) return null;
  return {
    what: `The NATS stream ${stream} allows no further consumer, so this node cannot read it. ${effect}`,
    todo: 'Raise max_consumers of the stream and of the account: each region needs two for each partition.',
  };
}

/** Describes why a reader keeps failing although the region that owns the stream is up. */
export function readProblemOf(
  reason: string,
  { region, stream, domain }: { readonly region: string; readonly stream: string; readonly domain: string | null },
): StreamProblem {
  const place = domain === null ? '' : ` in the JetStream domain ${domain}`;
  const usual = "Check that JetStream has a quorum, and check the NATS user's permissions and the NATS server's log.";
  return {
    what: `${region} is up, but this node cannot read its NATS stream ${stream}${place} (${reason}). ${effect}`,
    todo:
      domain === null
        ? usual
        : `If gateways join the NATS servers, remove domain from their jetstream blocks. ${usual}`,
  };
}
