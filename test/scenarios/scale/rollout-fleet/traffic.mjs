// Counts the bytes of this process's outgoing connections. With `node --import`, it writes the total and its CPU time to USAGE_FILE at exit.
import { subscribe } from 'node:diagnostics_channel';
import { writeFileSync } from 'node:fs';

/** @import { Socket } from 'node:net' */

/** Counts both directions of the connections that open from now on, also after they have closed. */
export function countTraffic() {
  /** @type {Socket[]} */
  const sockets = [];
  subscribe('net.client.socket', (message) => {
    const { socket } = /** @type {{ socket: Socket }} */ (message);
    socket.once('connect', () => sockets.push(socket));
  });
  return {
    bytes: () => sockets.reduce((sum, { bytesRead, bytesWritten }) => sum + bytesRead + bytesWritten, 0),
    connections: () => sockets.length,
  };
}

const file = process.env['USAGE_FILE'];
if (file !== undefined) {
  const { bytes } = countTraffic();
  process.on('exit', () => {
    const { user, system } = process.cpuUsage();
    writeFileSync(file, JSON.stringify({ bytes: bytes(), cpuMs: (user + system) / 1_000 }));
  });
}
