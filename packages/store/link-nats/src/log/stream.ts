import {
  DiscardPolicy,
  JetStreamApiCodes,
  JetStreamApiError,
  RetentionPolicy,
  StorageType,
  type StreamConfig,
} from '@nats-io/jetstream';
import type { LinkContext } from '../context.ts';
import type { JetStreamApi } from './api.ts';

/**
 * The JetStream error codes for too little storage to reserve the stream's size: on the server (10047, 10023), in the
 * account (10002), or under the account's limit per stream (10122).
 */
const lacksRoom = [10047, 10023, 10002, 10122];
/**
 * The error code when a cluster finds no server for the stream. Only the message text shows whether storage was the
 * cause.
 */
const noPeers = 10005;
/** The error code for a message that exceeds the stream's size limit. */
const messageTooLarge = 10054;
/** The error code when another node has just created the stream, with other settings. */
const nameInUse = 10058;
/** The error code when the stream or the account allows no further consumer. */
const outOfConsumers = 10026;
/** From 2.15, a server allows only 1,000 consumers for a stream without a limit of its own. Each region needs one for each partition. */
const consumersMax = 100_000;
/** The smallest useful stream size. */
const streamBytesMin = 1024 * 1024;

function apiCode(error: unknown): number | null {
  return error instanceof JetStreamApiError ? error.code : null;
}

function isStreamMissing(error: unknown): boolean {
  return apiCode(error) === JetStreamApiCodes.StreamNotFound;
}

export function isTooLarge(error: unknown): boolean {
  return apiCode(error) === messageTooLarge || (error instanceof Error && /max.*payload/i.test(error.message));
}

export function isOutOfConsumers(error: unknown): boolean {
  return apiCode(error) === outOfConsumers;
}

export function isLackOfRoom(error: unknown): boolean {
  const code = apiCode(error);
  if (code === noPeers) return /storage|resource/i.test((error as Error).message);
  return code !== null && lacksRoom.includes(code);
}

/** Returns the configuration with which this region's stream is created. */
function streamConfig({ names, region, limits }: LinkContext) {
  return {
    name: names.stream(region),
    subjects: [names.logs(region)],
    storage: StorageType.File,
    retention: RetentionPolicy.Limits,
    discard: DiscardPolicy.Old,
    max_bytes: limits.streamBytesMax,
    max_age: nanos(limits.streamAgeMsMax),
    // Zero lets the server choose.
    duplicate_window: nanos(Math.min(limits.duplicateWindowMs ?? 0, limits.streamAgeMsMax)),
    num_replicas: limits.streamReplicas,
  } satisfies Partial<StreamConfig>;
}

/**
 * Creates this region's stream, or updates it to the configured size. If JetStream has too little storage, it halves
 * the size until the stream fits. Other JetStream errors are rethrown.
 */
export async function ensureStream(api: JetStreamApi, context: LinkContext): Promise<void> {
  const wanted = streamConfig(context);
  const current = await configOf(api, wanted.name);
  // A stream that cannot grow keeps its size.
  const bytesMin = Math.min(wanted.max_bytes, Math.max(streamBytesMin, current?.max_bytes ?? 0));
  for (let bytes = wanted.max_bytes; ; bytes = Math.max(bytesMin, Math.floor(bytes / 2))) {
    try {
      const config = await addOrUpdate(api, { ...wanted, max_bytes: bytes }, current);
      // Storage may have become free after the larger sizes were refused.
      if (bytes < wanted.max_bytes && bytes > (current?.max_bytes ?? 0)) return await ensureStream(api, context);
      if (bytes < wanted.max_bytes)
        context.logger.warn(
          { bytes, natsStreamBytesMax: wanted.max_bytes },
          "the NATS stream is smaller than requested because JetStream has too little storage; lower natsStreamBytesMax in all regions, or raise JetStream's max_file_store",
        );
      if (config.max_consumers <= 0) void raiseConsumerLimit(api, wanted.name);
      return;
    } catch (error) {
      if (apiCode(error) === nameInUse && current === null && (await configOf(api, wanted.name)) !== null)
        return ensureStream(api, context);
      if (!isLackOfRoom(error) || bytes === bytesMin) throw error;
    }
  }
}

/**
 * Keeps a new stream in the NATS cluster of this node's server. Without a placement, JetStream takes any other cluster that
 * has more storage, and the region's writes then depend on that datacenter. A server without JetStream, such as a plain leaf
 * node, uses the streams of another cluster.
 */
function placementOf({ connection: { info } }: JetStreamApi): Pick<Partial<StreamConfig>, 'placement'> {
  return info?.jetstream === true && info.cluster ? { placement: { cluster: info.cluster, tags: [] } } : {};
}

/** Returns null if the stream does not exist. */
async function configOf(api: JetStreamApi, name: string): Promise<StreamConfig | null> {
  try {
    return (await api.call(({ streams }) => streams.info(name))).config;
  } catch (error) {
    if (isStreamMissing(error)) return null;
    throw error;
  }
}

async function addOrUpdate(
  api: JetStreamApi,
  wanted: ReturnType<typeof streamConfig>,
  current: StreamConfig | null,
): Promise<StreamConfig> {
  if (current === null)
    return (await api.call(({ streams }) => streams.add({ ...wanted, ...placementOf(api) }))).config;
  // Replication needs these, or a setting gives them. The operator may change all others, such as the number of replicas.
  const { name, subjects, discard, max_bytes } = wanted;
  const owned = { subjects, discard, max_bytes };
  const differs = Object.entries(owned).some(
    ([field, value]) => JSON.stringify(current[field as keyof StreamConfig]) !== JSON.stringify(value),
  );
  return differs ? (await api.call(({ streams }) => streams.update(name, owned))).config : current;
}

/**
 * A refusal is expected from a server before 2.12.5, which has no default limit, and from an account with a limit of its own.
 * A reader that reaches a limit reports it.
 */
async function raiseConsumerLimit(api: JetStreamApi, name: string): Promise<void> {
  const change: Partial<StreamConfig> = { max_consumers: consumersMax };
  await api.call(({ streams }) => streams.update(name, change)).catch(() => {});
}

function nanos(ms: number): number {
  return ms * 1_000_000;
}
