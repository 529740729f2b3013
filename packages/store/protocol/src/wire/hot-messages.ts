import type { ByteWriter } from '@skerry/base';
import type { Answer, Operation, WriteId } from '@skerry/api';
import * as codecs from './hot-codecs.ts';
import { hotLayouts, shapeOf } from './hot-layouts.ts';
import { Refusal } from './layout.ts';
import { answerTag, requestIdLayout, requestTag, timeoutLayout } from './layouts.ts';
import type { AnswerMessage, ClientMessage, RequestMessage, ServerMessage } from './messages.ts';
import { writeArrayHead, writeWire, type WireReader } from './message-pack.ts';

/*
 * Plain gets and sets and their responses use the generated codecs, which convert directly between objects and bytes
 * without intermediate arrays. The generic layouts handle every other message, and report the error in an invalid one.
 */

/** The generator imports this package, so outdated codecs must not keep it from working. `npm run check` reports them. */
const areCodecsCurrent = Object.entries(hotLayouts).every(
  ([name, layout]) => codecs.generatedShapes[name] === shapeOf(layout),
);

const getTag = hotLayouts.Get.alternative?.tag;
const setTag = hotLayouts.Set.alternative?.tag;
const keyAnswerTag = hotLayouts.KeyAnswer.alternative?.tag;
const requestLength = 6;
const answerLength = 3;
/** The nesting depth of a message's elements: they are inside the frame's array and the message's array. */
const depth = 2;

export function isHot(message: ClientMessage | ServerMessage): message is RequestMessage | AnswerMessage {
  if (!areCodecsCurrent) return false;
  if (message.kind === 'answer') return message.answer.kind === 'key';
  if (message.kind !== 'request' || message.after !== undefined || message.regions !== undefined) return false;
  return message.operation.kind === 'get' || message.operation.kind === 'set';
}

/** Writes a message for which {@link isHot} is true. */
export function writeHot(writer: ByteWriter, message: RequestMessage | AnswerMessage): void {
  if (message.kind === 'answer') {
    writeWire(writeArrayHead(writer, answerLength).u8(answerTag), message.requestId);
    return codecs.writeKeyAnswer(writer, message.answer);
  }
  writeWire(writeArrayHead(writer, requestLength).u8(requestTag), message.requestId);
  writeWire(writer, message.timeoutMs);
  if (message.id === undefined) writeWire(writer, null);
  else codecs.writeWriteId(writer, message.id);
  if (message.operation.kind === 'get') codecs.writeGet(writer, message.operation);
  else codecs.writeSet(writer, message.operation);
  writeWire(writer, null);
}

/** The next message, if `read` accepts it. Otherwise null, and the message is left unread. */
export function readHot<T>(reader: WireReader, read: (reader: WireReader) => T | null): T | null {
  const { at: start, objectsLeft } = reader;
  try {
    const message = areCodecsCurrent ? read(reader) : null;
    if (message !== null) return message;
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
  }
  reader.at = start;
  reader.objectsLeft = objectsLeft;
  return null;
}

export function hotRequest(reader: WireReader): RequestMessage | null {
  if (reader.arrayHead() !== requestLength || reader.value(depth) !== requestTag) return null;
  const requestId = requestIdLayout.read(reader.value(depth));
  const timeoutMs = timeoutLayout.read(reader.value(depth));
  const idLength = reader.arrayHead();
  const id = (idLength < 0 ? null : codecs.readWriteId(reader, idLength)) as WriteId | null;
  if (id === null && (idLength >= 0 || reader.value(depth) !== null)) return null;
  const count = reader.arrayHead() - 1;
  if (count < 0 || reader.value(depth + 1) !== (id === null ? getTag : setTag)) return null;
  const operation = (id === null ? codecs.readGet(reader, count) : codecs.readSet(reader, count)) as Operation | null;
  if (operation === null || reader.value(depth) !== null) return null;
  return id === null
    ? { kind: 'request', requestId, operation, timeoutMs }
    : { kind: 'request', requestId, operation, id, timeoutMs };
}

export function hotAnswer(reader: WireReader): AnswerMessage | null {
  if (reader.arrayHead() !== answerLength || reader.value(depth) !== answerTag) return null;
  const requestId = requestIdLayout.read(reader.value(depth));
  const count = reader.arrayHead() - 1;
  if (count < 0 || reader.value(depth + 1) !== keyAnswerTag) return null;
  const answer = codecs.readKeyAnswer(reader, count) as Answer | null;
  return answer === null ? null : { kind: 'answer', requestId, answer };
}
