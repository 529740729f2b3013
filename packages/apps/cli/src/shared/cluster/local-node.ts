import { usesTls, withTls } from '@skerry/base';

/**
 * The client address of the node that these variables configure, for a command that runs beside that node. Null if they
 * configure none, as in the container of an agent, or of a node that takes its settings from flags.
 */
export function localNodeEndpoint(env: Readonly<Record<string, string | undefined>>): string | null {
  const advertised = env['SKERRY_ADVERTISE_CLIENT_URL'];
  if (!advertised) return null;
  const port = env['SKERRY_CLIENT_PORT'] || '7110';
  // A certificate names the advertised host. The node's port then requires TLS, even if it is advertised without (I17).
  if (env['SKERRY_TLS_CERT']) return withTls(advertised);
  // Without a certificate, the node's own port is better, because a published port works only outside.
  if (usesTls(advertised) || !/^[1-9]\d*$/.test(port)) return advertised;
  const host = env['SKERRY_HOST'] || '0.0.0.0';
  const reachable = host === '0.0.0.0' ? '127.0.0.1' : host === '::' ? '::1' : host;
  return `ws://${reachable.includes(':') ? `[${reachable}]` : reachable}:${port}`;
}
