// Counts the bytes of this process's outgoing connections. With `node --import`, it writes the total to TRAFFIC_FILE at exit.
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { writeFileSync } from 'node:fs';

/** @import { Socket } from 'node:net' */

/**
 * Counts both directions of the connections that open from now on, also after they have closed.
 * @param {(port: number) => boolean} isCounted
 */
export function countTraffic(isCounted) {
  /** @type {Socket[]} */
  const sockets = [];
  /** @param {unknown} message */
  const onSocket = (message) => {
    const { socket } = /** @type {{ socket: Socket }} */ (message);
    socket.once('connect', () => isCounted(socket.remotePort ?? 0) && sockets.push(socket));
  };
  subscribe('net.client.socket', onSocket);
  return {
    bytes: () => sockets.reduce((sum, { bytesRead, bytesWritten }) => sum + bytesRead + bytesWritten, 0),
    connections: () => sockets.length,
    stop: () => unsubscribe('net.client.socket', onSocket),
  };
}

const file = process.env['TRAFFIC_FILE'];
if (file !== undefined) {
  const { bytes } = countTraffic(() => true);
  process.on('exit', () => writeFileSync(file, String(bytes())));
}
