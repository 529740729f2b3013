/**
 * Why a node or region older than the previous release is rejected. The other side receives the text as a WebSocket
 * close reason, which leaves 105 bytes after the code.
 */
export function unsupportedVersion(subject: 'node' | 'region', version: string): string {
  const steps = version === '0.5' ? 'do a rolling upgrade to 0.6 first' : 'upgrade one release at a time';
  return `the ${subject} runs version ${version}: ${steps}, or stop all nodes and start them on 0.7`;
}
