import type { FailedCondition, Idempotency } from '@skerry/api';
import { assertPresent, type ByteReader, type ClientId } from '@skerry/base';
import { readClient } from './fields.ts';
import { noteLayout, type Note } from './history/note.ts';
import { count, oneOf, record, text, type Field } from './record.ts';

/** The (client, sequence) of a command and how far its client has been answered. */
export interface CommandId {
  readonly client: ClientId;
  readonly sequence: number;
  readonly answeredBelow: number;
  /** Needs the feature `idempotency`. */
  readonly idempotency?: Idempotency | undefined;
  /** The write's author and message, which need the feature `revisions`. */
  readonly note?: Note | undefined;
}

/** These precede the optional fields. The client ID begins with its length, which is larger. */
const idempotencyMark = 0;
const noteMark = 1;

const idempotencyFields = record<Omit<Idempotency, 'failure'>>({
  name: text,
  fingerprint: text,
  keepMs: count,
  mode: oneOf('idempotency mode', ['write', 'lookup', 'mark', 'fail']),
});
export const failureLayout: Field<FailedCondition> = record<FailedCondition>({
  code: oneOf('error code', ['PATCH_CONFLICT', 'PRECONDITION_FAILED']),
  detail: text,
});

const idempotencyLayout: Field<Idempotency> = {
  write(w, idempotency) {
    idempotencyFields.write(w, idempotency);
    if (idempotency.mode === 'fail')
      failureLayout.write(w, assertPresent(idempotency.failure, 'the mode has a failure'));
  },
  read(r) {
    const fields = idempotencyFields.read(r);
    return fields.mode === 'fail' ? { ...fields, failure: failureLayout.read(r) } : fields;
  },
};

/** Spelled out: each node reads one for every write, and fields by their names cost several times as much. */
export const commandId: Field<CommandId> = {
  write(w, id) {
    if (id.idempotency !== undefined) idempotencyLayout.write(w.u8(idempotencyMark), id.idempotency);
    if (id.note !== undefined) noteLayout.write(w.u8(noteMark), id.note);
    w.text(id.client).varint(id.sequence).varint(id.answeredBelow);
  },
  read: (r) => (r.skipU8(idempotencyMark) ? { idempotency: idempotencyLayout.read(r), ...readNoted(r) } : readNoted(r)),
};

function readNoted(r: ByteReader): CommandId {
  if (!r.skipU8(noteMark)) return readPlain(r);
  const note = noteLayout.read(r);
  return { client: readClient(r), sequence: r.varint(), answeredBelow: r.varint(), note };
}

function readPlain(r: ByteReader): CommandId {
  return { client: readClient(r), sequence: r.varint(), answeredBelow: r.varint() };
}

/** The part of a write's ID that goes into the log. */
export function commandIdOf({ client, sequence, answeredBelow, idempotency, note }: CommandId): CommandId {
  return idempotency === undefined && note === undefined
    ? { client, sequence, answeredBelow }
    : { client, sequence, answeredBelow, idempotency, note };
}
