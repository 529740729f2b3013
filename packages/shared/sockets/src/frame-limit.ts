import { assert } from '@skerry/base';
import type { WebSocket } from 'ws';

/** Changes the size limit for messages that an open socket receives. */
export function limitFrames(socket: WebSocket, bytesMax: number): void {
  // ws has no public way to change maxPayload. It checks this field against each frame header, before it buffers the payload.
  const receiver = (socket as unknown as { readonly _receiver?: { _maxPayload: number } })._receiver;
  assert(typeof receiver?._maxPayload === 'number', 'an open WebSocket has a receiver with a size limit');
  receiver._maxPayload = bytesMax;
}
