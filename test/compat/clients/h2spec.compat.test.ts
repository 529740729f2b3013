import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect } from 'vitest';
import { Http2Connection } from '../../../packages/shared/sockets/src/http2/connection.ts';
import { encodeHeaders, type Http2Stream } from '../../../packages/shared/sockets/src/index.ts';
import { programPath } from '../lib/programs.ts';
import { compatTest } from '../lib/scenario.ts';

/** h2spec expects a server that responds to every complete request with a body. */
function greet(stream: Http2Stream): void {
  const onInputEnd = (): void => {
    stream.respond(encodeHeaders({ ':status': 200 }));
    if (stream.headers.get(':method') !== 'HEAD') stream.write(Buffer.from('hello, h2spec'));
    stream.end();
  };
  stream.listener = { onData: () => {}, onInputEnd, onClose: () => {} };
}

const row = { client: 'h2spec', scenario: 'finds no violation of HTTP/2 or HPACK', needs: ['h2spec'] };

compatTest(row, 'skerry', async (sandbox) => {
  const defects: unknown[] = [];
  const onDefect = (error: unknown): void => void defects.push(error);
  // This port serves only HTTP/2. A `DualServer` takes h2spec's invalid preface for HTTP/1.1, and responds with status 400.
  const server = createServer(
    { noDelay: true },
    (socket) => new Http2Connection(socket, { streamsMax: 100, onStream: greet, onDefect }),
  );
  try {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    const options = ['--host', '127.0.0.1', '--port', String(port), '--timeout', '10', '--strict'];
    const output = await sandbox.run([programPath('h2spec'), ...options, 'generic', 'http2', 'hpack']);
    const [summary = ''] = /\d+ tests, .*/.exec(output) ?? [];
    sandbox.report(summary);
    expect([summary, defects]).toEqual([expect.stringMatching(/^(\d+) tests, \1 passed, 0 skipped, 0 failed/), []]);
  } finally {
    server.close();
  }
});
