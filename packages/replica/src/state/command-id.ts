import type { ClientId } from '@skerry/base';
import { readClient } from './fields.ts';
import type { Field } from './record.ts';

/** The (client, sequence) of a command and how far its client has been answered. */
export interface CommandId {
  readonly client: ClientId;
  readonly sequence: number;
  readonly answeredBelow: number;
}

/** Spelled out: each node reads one for every write, and fields by their names cost several times as much. */
export const commandId: Field<CommandId> = {
  write: (w, id) => w.text(id.client).varint(id.sequence).varint(id.answeredBelow),
  read: (r) => ({ client: readClient(r), sequence: r.varint(), answeredBelow: r.varint() }),
};
