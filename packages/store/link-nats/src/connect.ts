import type { Socket } from 'node:net';
import { connect as connectToNats, type ConnectionOptions, type NatsConnection } from '@nats-io/transport-node';

/** The part of the library's connection that is not in its types. */
interface Internals {
  readonly protocol?: { readonly transport?: { readonly socket?: Socket } };
}

export function socketOf(connection: NatsConnection): Socket | undefined {
  return (connection as Internals).protocol?.transport?.socket;
}

/**
 * Opens a connection whose socket always has an error listener. The library removes all listeners when it closes a connection, so a
 * write that fails at that moment, as happens when the server stops, would end the process (I18).
 */
export async function connect(options: ConnectionOptions): Promise<NatsConnection> {
  const connection = await connectToNats(options);
  const socket = socketOf(connection);
  if (socket !== undefined) {
    const removeAllListeners = socket.removeAllListeners.bind(socket);
    socket.removeAllListeners = (...args) => removeAllListeners(...args).on('error', () => {});
  }
  return connection;
}
