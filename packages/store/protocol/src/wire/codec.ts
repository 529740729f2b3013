import { ByteWriter } from '@skerry/base';
import { hotAnswer, hotRequest, isHot, readHot, writeHot } from './hot-messages.ts';
import { ProtocolError } from './protocol-error.ts';
import { Refusal } from './layout.ts';
import {
  afterLayout,
  answerLayout,
  answerTag,
  clientControlLayout,
  operationLayout,
  regionCountLayout,
  requestIdLayout,
  requestTag,
  serverControlLayout,
  timeoutLayout,
  writeIdLayout,
} from './layouts.ts';
import {
  frameBytesMaxDefault,
  type ClientMessage,
  type RefusedRequest,
  type RequestMessage,
  type ServerMessage,
} from './messages.ts';
import { programWrites, type ControlOperation, type Operation } from '@skerry/api';
import { hasSharedList, sharedFrame, writeShared } from './shared-messages.ts';
import { packWire, WireReader, writeArrayHead, writeWire, type Wire } from './message-pack.ts';

/**
 * Encodes a frame: one binary WebSocket message that carries all messages of one event-loop iteration, in order. Each
 * message is an array of its tag and its positional fields. See packages/store/protocol/README.md. `bytes` is an estimate of
 * the frame's size, if the caller has one.
 */
export function encodeFrame(messages: readonly (ClientMessage | ServerMessage)[], bytes = 0): Uint8Array {
  return sharedFrame(messages, bytes, encodeMessages);
}

function encodeMessages(messages: readonly (ClientMessage | ServerMessage)[], bytes: number): Uint8Array {
  if (!messages.some(isHot) && !messages.some(hasSharedList)) return packWire(messages.map(writeMessage), bytes);
  const writer = writeArrayHead(new ByteWriter(bytes), messages.length);
  for (const message of messages) {
    if (isHot(message)) writeHot(writer, message);
    else if (hasSharedList(message)) writeShared(writer, message);
    else writeWire(writer, writeMessage(message));
  }
  return writer.finish();
}

/** A refusal costs far more than its three bytes, and a client has only 1,024 requests open by default. */
const refusedPerFrameMax = 8_192;

/**
 * Decodes a frame from a client. An invalid request becomes a {@link RefusedRequest}, and the server responds with its
 * error. An invalid frame throws {@link ProtocolError}, and the server closes the connection.
 *
 * Byte arrays in the result are views of the frame. The node checks the limits on keys, values and counts later. Here,
 * only the cost of decoding is bounded.
 */
export function decodeClientFrame(
  bytes: Uint8Array,
  frameBytesMax: number = frameBytesMaxDefault,
): (ClientMessage | RefusedRequest)[] {
  // The densest valid request is the restore of a set, with two objects for each element, for which a client reserves over 16 bytes.
  const objectsMax = Math.floor(Math.max(frameBytesMax, frameBytesMaxDefault) / 8);
  let refusedCount = 0;
  const other = (wire: readonly Wire[], isCut: boolean): ClientMessage | RefusedRequest => {
    const excess = isCut
      ? new Refusal('LIMIT_EXCEEDED', `a message can have at most ${objectsMax} lists and values`)
      : null;
    if (wire[0] !== requestTag) {
      if (excess !== null) throw excess;
      return clientControlLayout.read(wire);
    }
    const request = excess === null ? readRequest(wire) : refused(requestIdLayout.read(wire[1]), excess);
    if (request.kind === 'refused' && ++refusedCount > refusedPerFrameMax)
      throw new Refusal('LIMIT_EXCEEDED', `the frame has more than ${refusedPerFrameMax} invalid requests`);
    return request;
  };
  return decodeFrame(bytes, frameBytesMax, { hot: hotRequest, other, objectsMax });
}

/** Decodes a frame from a server. Throws {@link ProtocolError} if it is invalid. Byte arrays are views of the frame. */
export function decodeServerFrame(bytes: Uint8Array, frameBytesMax: number = Number.MAX_SAFE_INTEGER): ServerMessage[] {
  return decodeFrame(bytes, frameBytesMax, { hot: hotAnswer, other: readServerMessage });
}

function readServerMessage(wire: readonly Wire[]): ServerMessage {
  if (wire[0] !== answerTag) return serverControlLayout.read(wire);
  if (wire.length !== 3) throw new Refusal('UNKNOWN_FIELD', `a response must have 3 elements, got ${wire.length}`);
  return { kind: 'answer', requestId: requestIdLayout.read(wire[1]), answer: answerLayout.read(wire[2]) };
}

/** Throws the error that a node would return if it could not decode the operation. */
export function checkOperation(operation: Operation | ControlOperation): void {
  try {
    operationLayout.read(operationLayout.write(operation));
  } catch (error) {
    if (error instanceof Refusal) throw new ProtocolError(error.code, error.message);
    throw error;
  }
}

/** True if the operation needs a write ID, because it goes through the log and must take effect at most once. */
export function isWrite(operation: Operation | ControlOperation): boolean {
  switch (operation.kind) {
    case 'set':
    case 'delete':
    case 'update':
    case 'expire':
    case 'restore':
    case 'swap':
    case 'txn':
    case 'purge':
    case 'compact':
    case 'leaseGrant':
    case 'leaseKeepAlive':
    case 'leaseRevoke':
      return true;
    case 'program':
      return programWrites(operation.steps);
    default:
      return false;
  }
}

/** True if the request may carry a plain causality record in `after`. */
export function isRead(operation: Operation | ControlOperation): boolean {
  switch (operation.kind) {
    case 'get':
    case 'read':
    case 'list':
    case 'conflicts':
      return true;
    default:
      return false;
  }
}

interface MessageReaders<T> {
  readonly hot: (reader: WireReader) => T | null;
  /** `isCut` means that the message exceeds `objectsMax`, so `wire` has only its first elements. */
  readonly other: (wire: readonly Wire[], isCut: boolean) => T;
  /** The limit on the arrays and byte strings of one message. */
  readonly objectsMax?: number;
}

function decodeFrame<T>(
  bytes: Uint8Array,
  frameBytesMax: number,
  { hot, other, objectsMax = Infinity }: MessageReaders<T>,
): T[] {
  if (bytes.length > frameBytesMax)
    throw new ProtocolError(
      'FRAME_TOO_LARGE',
      `${bytes.length} bytes, the limit is ${frameBytesMax}; to allow more, raise clientLimits.frameBytesMax on the node`,
    );
  const reader = new WireReader(bytes);
  const count = reader.arrayHead();
  if (count < 0) throw new ProtocolError('MALFORMED_FRAME', 'a frame must be an array of messages');
  const messages: T[] = [];
  while (messages.length < count) {
    reader.objectsLeft = objectsMax;
    messages.push(readHot(reader, hot) ?? readOther(reader, other));
  }
  reader.end();
  return messages;
}

function readOther<T>(reader: WireReader, read: MessageReaders<T>['other']): T {
  const wire = reader.value(1);
  if (!Array.isArray(wire)) throw new ProtocolError('MALFORMED_FRAME', 'a message must be an array');
  try {
    return read(wire, reader.objectsLeft < 0);
  } catch (error) {
    if (error instanceof Refusal) throw new ProtocolError('MALFORMED_FRAME', `${error.code}: ${error.message}`);
    throw error;
  }
}

function readRequest(wire: readonly Wire[]): RequestMessage | RefusedRequest {
  const requestId = requestIdLayout.read(wire[1]);
  try {
    if (wire.length > 7) throw new Refusal('UNKNOWN_FIELD', `a request must have 6 or 7 elements, got ${wire.length}`);
    if (wire.length === 7) {
      const regions = regionCountLayout.read(wire[6]);
      const plain = readRequest(wire.slice(0, 6));
      return plain.kind === 'request' ? { ...plain, regions } : plain;
    }
    const timeoutMs = timeoutLayout.read(wire[2]);
    const operation = operationLayout.read(wire[4]);
    const write = isWrite(operation);
    if ((wire[3] !== null) !== write)
      throw new Refusal('BAD_REQUEST', write ? 'a write requires an id' : 'id is allowed only on writes');
    if (wire[5] !== null) {
      const after = afterLayout.read(wire[5]);
      if (!('partitions' in after) && !isRead(operation))
        throw new Refusal('BAD_REQUEST', 'a causality record is allowed only on reads');
      return {
        kind: 'request',
        requestId,
        operation,
        timeoutMs,
        after,
        ...(write && { id: writeIdLayout.read(wire[3]) }),
      };
    }
    if (!write) return { kind: 'request', requestId, operation, timeoutMs };
    return { kind: 'request', requestId, operation, id: writeIdLayout.read(wire[3]), timeoutMs };
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    return refused(requestId, error);
  }
}

function refused(requestId: number, { code, message }: Refusal): RefusedRequest {
  return { kind: 'refused', requestId, code, detail: message };
}

function writeMessage(message: ClientMessage | ServerMessage): Wire {
  switch (message.kind) {
    case 'request': {
      const wire = [
        requestTag,
        message.requestId,
        message.timeoutMs,
        message.id === undefined ? null : writeIdLayout.write(message.id),
        operationLayout.write(message.operation),
        message.after === undefined ? null : afterLayout.write(message.after),
      ];
      return message.regions === undefined ? wire : [...wire, regionCountLayout.write(message.regions)];
    }
    case 'answer':
      return [answerTag, message.requestId, answerLayout.write(message.answer)];
    case 'hello':
    case 'cancel':
    case 'ping':
    case 'dropped':
    case 'token':
    case 'piece':
    case 'mark':
    case 'ack':
      return clientControlLayout.write(message);
    case 'welcome':
    case 'members':
    case 'seen':
    case 'goodbye':
    case 'pong':
    case 'features':
    case 'credit':
    case 'rejected':
    case 'parked':
      return serverControlLayout.write(message);
  }
}
