import { randomUUID } from 'node:crypto';
import { finished, Readable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { consistentCut } from '@skerry/protocol';
import type { FastifyInstance, FastifyReply } from 'fastify';
import { z } from 'zod';
import { markAudited } from '../http/audit-routes.ts';
import { requireOperate } from '../http/callers.ts';
import { readJson } from '../http/json.ts';
import { readParameters } from '../http/parameters.ts';
import { HttpError } from '../http/problem.ts';
import { backupPieces, type BackupHeader } from './backup-lines.ts';
import { BackupSnapshot, type BackupParts } from './backup-snapshot.ts';
import { localPieces } from './local-backup.ts';

/**
 * A backup is released after its caller has been silent for this long, because an open view keeps the storage from
 * reusing space.
 */
const idleMs = 60_000;

const index = z.int().min(0);
const stepSchema = z.discriminatedUnion('step', [
  z.strictObject({ step: z.literal('record'), partitions: z.array(index).min(1) }),
  z.strictObject({ step: z.enum(['open', 'close', 'renew', 'release']), id: z.string() }),
  z.strictObject({
    step: z.literal('read'),
    id: z.string(),
    prefix: z.string(),
    access: z.boolean(),
    cut: z.array(z.strictObject({ partition: index, upTo: index, completed: z.array(z.string()) })),
  }),
]);

interface Contents {
  readonly prefix: string;
  /** Include roles and token hashes. */
  readonly access: boolean;
  /** The partitions of a partial backup, or undefined for a complete one. */
  readonly partitions: readonly number[] | undefined;
}

/**
 * `GET /admin/backup` returns all keys with a prefix. It includes every write that was acknowledged before the request,
 * and no partial transaction. With `consistent=false` it returns what this node has, including its pending writes,
 * even without a quorum.
 * `partitions=1,4` selects a part.
 * `POST /admin/backup/cut` runs the steps of {@link BackupSnapshot} one by one, so that parts from several nodes share
 * one cut.
 */
export function addBackupRoutes(app: FastifyInstance, parts: BackupParts): void {
  app.get('/admin/backup', async (request, reply) => {
    // A backup contains all keys, regardless of the caller's read rights.
    requireOperate(request.raw);
    const asked = readParameters(request.url, ['prefix', 'consistent', 'partitions', 'access']);
    const { prefix = '', consistent = true, access = false, partitions } = asked;
    const snapshot = new BackupSnapshot(parts, partitions ?? (consistent ? 'all' : 'hosted'));
    finished(reply.raw, () => snapshot.release());
    if (!consistent)
      return send(reply, snapshot, await localPieces(snapshot, headerOf(snapshot, { prefix, access, partitions })));
    snapshot.record();
    await snapshot.open();
    const cut = consistentCut(await snapshot.close());
    return send(reply, snapshot, backupPieces(snapshot.at(cut), headerOf(snapshot, { prefix, access, partitions })));
  });

  const openBackups = new Map<
    string,
    Pick<Contents, 'partitions'> & { snapshot: BackupSnapshot; timer: NodeJS.Timeout }
  >();
  const take = (id: string): BackupSnapshot | undefined => {
    const found = openBackups.get(id);
    openBackups.delete(id);
    clearTimeout(found?.timer);
    return found?.snapshot;
  };
  app.addHook('onClose', async () => {
    for (const id of openBackups.keys()) take(id)?.release();
  });
  app.post('/admin/backup/cut', async (request, reply) => {
    const body = readJson(request.headers['content-type'], request.body, stepSchema);
    // Only the `read` step reveals data, so the other steps are not audited.
    if (body.step !== 'read') markAudited(request.raw);
    if (body.step === 'record') {
      const id = randomUUID();
      const snapshot = new BackupSnapshot(parts, body.partitions);
      snapshot.record();
      const partitions = new Set(body.partitions).size < snapshot.count ? body.partitions : undefined;
      openBackups.set(id, { snapshot, partitions, timer: setTimeout(() => take(id)?.release(), idleMs).unref() });
      return { id, count: snapshot.count };
    }
    const found = openBackups.get(body.id);
    if (found === undefined)
      throw new HttpError('BAD_REQUEST', 'the backup has expired, or the node has restarted; retry the backup');
    const { snapshot, partitions, timer } = found;
    timer.refresh();
    if (body.step === 'open') await snapshot.open();
    else if (body.step === 'close') return { histories: await snapshot.close() };
    else if (body.step === 'release') take(body.id)?.release();
    else if (body.step === 'read') {
      take(body.id);
      finished(reply.raw, () => snapshot.release());
      return send(reply, snapshot, backupPieces(snapshot.at(body.cut), headerOf(snapshot, { ...body, partitions })));
    }
    return {};
  });

  function headerOf({ count }: BackupSnapshot, { prefix, access, partitions }: Contents): BackupHeader {
    const part = partitions && { partitions, of: count };
    return { ...parts.origin, prefix, timeMs: Date.now(), ...(access && { access }), ...part };
  }
}

function send(reply: FastifyReply, snapshot: BackupSnapshot, pieces: Iterable<string>): FastifyReply {
  reply.raw.setTimeout(idleMs, () => reply.raw.destroy());
  reply.header('content-disposition', 'attachment; filename="skerry-backup.jsonl"');
  return reply.type('application/x-ndjson').send(Readable.from(pacePieces(pieces, snapshot)));
}

/** Lets the event loop run between pieces. The view must not be read once it is released. */
async function* pacePieces(
  pieces: Iterable<string>,
  snapshot: BackupSnapshot,
): AsyncGenerator<string, void, undefined> {
  if (snapshot.isReleased) return;
  for (const piece of pieces) {
    yield piece;
    await setImmediate();
    if (snapshot.isReleased) return;
  }
}
