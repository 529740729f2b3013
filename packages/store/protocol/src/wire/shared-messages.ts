import { encodingOf, hasSameFields, isSharedList, lastMessageBytesMax, lastMessageOf, type Answer } from '@skerry/api';
import type { ByteWriter } from '@skerry/base';
import { answerLayout, answerTag } from './layouts.ts';
import type { AnswerMessage, ClientMessage, ServerMessage } from './messages.ts';
import { packWire, writeArrayHead, writeWire, type Wire } from './message-pack.ts';

/* Responses whose entries or events are shared with other callers. That list is packed once, and copied into frames. */

/** The list is the first field of these responses, after the tag. */
const listAt = 1;
const answerLength = 3;

export function hasSharedList(message: ClientMessage | ServerMessage): message is AnswerMessage {
  const items = message.kind === 'answer' ? listOf(message.answer) : null;
  return items !== null && isSharedList(items);
}

type Messages = readonly (ClientMessage | ServerMessage)[];

/**
 * Encodes a frame. If it ends with a shared list and equals the previous frame for that list, the cached bytes are
 * reused.
 */
export function sharedFrame(
  messages: Messages,
  bytes: number,
  encode: (messages: Messages, bytes: number) => Uint8Array,
): Uint8Array {
  const final = messages[messages.length - 1];
  if (final === undefined || bytes > lastMessageBytesMax || !hasSharedList(final)) return encode(messages, bytes);
  const last = lastMessageOf<Messages, Uint8Array>(listOf(final.answer) as readonly unknown[], 'native frame');
  if (last.input === null || !areSame(last.input, messages)) {
    last.input = messages;
    last.message = encode(messages, bytes);
  }
  return last.message as Uint8Array;
}

function areSame(these: Messages, those: Messages): boolean {
  if (these.length !== those.length) return false;
  for (let at = 0; at < these.length; at++) {
    const a = these[at];
    const b = those[at];
    if (a === b) continue;
    if (a?.kind !== 'answer' || b?.kind !== 'answer') return false;
    if (a.requestId !== b.requestId || !hasSameFields(a.answer, b.answer)) return false;
  }
  return true;
}

/** Writes a message for which {@link hasSharedList} is true. */
export function writeShared(writer: ByteWriter, { requestId, answer }: AnswerMessage): void {
  // Copy the bytes, because a view would keep the buffer of other frames alive.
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
