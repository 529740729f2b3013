// The image's health check. It exits with 0 while the node responds, even without a quorum.
import { get as getPlain } from 'node:http';
import { get as getSecure } from 'node:https';

const { SKERRY_HOST: listenHost, SKERRY_ADMIN_PORT: port, SKERRY_TLS_CERT: certificate } = process.env;
const host = !listenHost || listenHost === '0.0.0.0' ? '127.0.0.1' : listenHost === '::' ? '::1' : listenHost;

/**
 * @param {typeof getSecure} get
 * @returns {Promise<boolean>}
 */
function isAlive(get) {
  // The certificate need not name this address. The request has no secret, and does not leave the container.
  const options = { host, port: port || 7112, path: '/livez', rejectUnauthorized: false, agent: false };
  return new Promise((resolve) => {
    get(options, ({ statusCode }) => resolve(statusCode === 200)).on('error', () => resolve(false));
  });
}

// Flags or a settings file may enable TLS too, and this process does not see them.
for (const get of certificate ? [getSecure] : [getPlain, getSecure]) if (await isAlive(get)) process.exit(0);
console.error(`the node does not respond to /livez at ${host}, port ${port || 7112}`);
process.exit(1);
