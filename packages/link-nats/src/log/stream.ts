import {
  DiscardPolicy,
  JetStreamApiCodes,
  JetStreamApiError,
  RetentionPolicy,
  StorageType,
  type JetStreamManager,
  type StreamConfig,
} from '@nats-io/jetstream';
import type { LinkContext } from '../context.ts';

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
/** The smallest useful stream size. */
const streamBytesMin = 1024 * 1024;

function apiCode(error: unknown): number | null {
  return error instanceof JetStreamApiError ? error.code : null;
}

export function isStreamMissing(error: unknown): boolean {
  return apiCode(error) === JetStreamApiCodes.StreamNotFound;
}

export function isTooLarge(error: unknown): boolean {
  return apiCode(error) === messageTooLarge || (error instanceof Error && /max.*payload/i.test(error.message));
}

export function isLackOfRoom(error: unknown): boolean {
  const code = apiCode(error);
  if (code === noPeers) return /storage|resource/i.test((error as Error).message);
  return code !== null && lacksRoom.includes(code);
}

/** Returns the desired configuration of this region's stream. */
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
 * Creates this region's stream, or updates it to the configured limits. If JetStream has too little storage, it halves
 * the size until the stream fits. Other JetStream errors are rethrown.
 */
export async function ensureStream(manager: JetStreamManager, context: LinkContext): Promise<void> {
  const wanted = streamConfig(context);
  for (let bytes = wanted.max_bytes; ; bytes = Math.floor(bytes / 2)) {
    try {
      await addOrUpdate(manager, { ...wanted, max_bytes: bytes });
      if (bytes < wanted.max_bytes)
        context.logger.warn(
          { bytes },
          'the NATS stream is smaller than requested because JetStream has too little storage',
        );
      return;
    } catch (error) {
      if (!isLackOfRoom(error) || bytes / 2 < streamBytesMin) throw error;
    }
  }
}

async function addOrUpdate(manager: JetStreamManager, wanted: ReturnType<typeof streamConfig>): Promise<void> {
  try {
    const { config } = await manager.streams.info(wanted.name);
    const { name, storage: _storage, retention: _retention, ...changeable } = wanted;
    const differs = Object.entries(changeable).some(
      ([field, value]) => value !== 0 && JSON.stringify(config[field as keyof StreamConfig]) !== JSON.stringify(value),
    );
    if (differs) await manager.streams.update(name, changeable);
  } catch (error) {
    if (!isStreamMissing(error)) throw error;
    await manager.streams.add(wanted);
  }
}

function nanos(ms: number): number {
  return ms * 1_000_000;
}
