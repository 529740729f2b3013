/**
 * Why a node or region of 0.1 or 0.2 is rejected. The other side receives the text as a WebSocket close reason, which leaves 105 bytes
 * after the code.
 */
export function unsupportedVersion(subject: 'node' | 'region', version: '0.1' | '0.2'): string {
  const steps = version === '0.1' ? 'upgrade it to 0.2 and 0.3 in turn' : 'do a rolling upgrade to 0.3 first';
  return `the ${subject} runs version ${version}: ${steps}, or stop all nodes and start them on 0.4`;
}
