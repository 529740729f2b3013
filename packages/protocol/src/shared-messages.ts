import { encodingOf, isSharedList, type Answer } from '@skerry/api';
import type { ByteWriter } from '@skerry/base';
import { answerLayout, answerTag } from './layouts.ts';
import type { AnswerMessage, ClientMessage, ServerMessage } from './messages.ts';
import { packWire, writeArrayHead, writeWire, type Wire } from './wire.ts';

/* Responses whose entries or events are shared with other callers. That list is packed once, and copied into each frame. */

/** The list is the first field of these responses, after the tag. */
const listAt = 1;
const answerLength = 3;

export function hasSharedList(message: ClientMessage | ServerMessage): message is AnswerMessage {
  const items = message.kind === 'answer' ? listOf(message.answer) : null;
  return items !== null && isSharedList(items);
}

/** For a message that {@link hasSharedList}. */
export function writeShared(writer: ByteWriter, { requestId, answer }: AnswerMessage): void {
  // A view would keep the memory of other frames.
  const pack = (): Uint8Array => new Uint8Array(packWire(fieldsOf(answer)[listAt] as Wire));
  const list = encodingOf(listOf(answer) as readonly unknown[], 'native', pack);
  const fields = fieldsOf('events' in answer ? { ...answer, events: [] } : ({ ...answer, entries: [] } as Answer));
  writeWire(writeArrayHead(writer, answerLength).u8(answerTag), requestId);
  writeArrayHead(writer, fields.length);
  for (const [at, field] of fields.entries()) {
    if (at === listAt) writer.raw(list);
    else writeWire(writer, field);
  }
}

function listOf(answer: Answer): readonly unknown[] | null {
  if (answer.kind === 'watch' || answer.kind === 'changes') return answer.events;
  return answer.kind === 'list' || answer.kind === 'range' ? answer.entries : null;
}

function fieldsOf(answer: Answer): readonly Wire[] {
  return answerLayout.write(answer) as readonly Wire[];
}
