import type { FailedCondition, Idempotency } from '@skerry/api';
import { assertPresent, type ByteReader, type ClientId } from '@skerry/base';
import { readClient } from '../encoding/fields.ts';
import { noteLayout, type Note } from '../history/note.ts';
import { count, oneOf, record, text, type Field } from '../encoding/record.ts';

/** Identifies a client's command by client ID and sequence number, so that retries can be deduplicated. */
export interface CommandId {
  readonly client: ClientId;
  readonly sequence: number;
  /** The client has received the responses to all lower sequence numbers, so their results can be dropped. */
  readonly answeredBelow: number;
  /** Needs the feature `idempotency`. */
  readonly idempotency?: Idempotency | undefined;
  /** The write's author and message, which need the feature `revisions`. */
  readonly note?: Note | undefined;
}

/**
 * Markers that precede the optional fields. They cannot be confused with the client ID, which begins with its larger
 * length.
 */
const idempotencyMarker = 0;
const noteMarker = 1;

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

/**
 * Written by hand, because every node decodes an ID for every write, and the generic `record` codec is several times
 * slower.
 */
export const commandId: Field<CommandId> = {
  write(w, id) {
    if (id.idempotency !== undefined) idempotencyLayout.write(w.u8(idempotencyMarker), id.idempotency);
    if (id.note !== undefined) noteLayout.write(w.u8(noteMarker), id.note);
    w.text(id.client).varint(id.sequence).varint(id.answeredBelow);
  },
  read: (r) =>
    r.skipU8(idempotencyMarker) ? { idempotency: idempotencyLayout.read(r), ...readIdWithNote(r) } : readIdWithNote(r),
};

function readIdWithNote(r: ByteReader): CommandId {
  if (!r.skipU8(noteMarker)) return readBareId(r);
  const note = noteLayout.read(r);
  return { client: readClient(r), sequence: r.varint(), answeredBelow: r.varint(), note };
}

function readBareId(r: ByteReader): CommandId {
  return { client: readClient(r), sequence: r.varint(), answeredBelow: r.varint() };
}

/** The part of a write's ID that goes into the log. */
export function commandIdOf({ client, sequence, answeredBelow, idempotency, note }: CommandId): CommandId {
  return idempotency === undefined && note === undefined
    ? { client, sequence, answeredBelow }
    : { client, sequence, answeredBelow, idempotency, note };
}
