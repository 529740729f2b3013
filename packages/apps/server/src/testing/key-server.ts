import type { RequestListener } from 'node:http';
import { listen, makeServer, type ServerTls } from '@skerry/sockets';
import { TestKey } from '../../../node/src/testing/test-issuers.ts';

/** An identity provider on loopback that only publishes its keys. The test signs the tokens. */
export class KeyServer {
  url = '';
  keys: readonly TestKey[] = [];
  /** The number of requests for the keys. */
  fetches = 0;
  /** Responds to requests for the keys instead, if set. */
  misbehave: RequestListener | null = null;
  stop: () => void = () => {};

  static async start(tls: ServerTls | null = null): Promise<KeyServer> {
    const provider = new KeyServer();
    const server = makeServer((request, response) => {
      const { url, keys, misbehave } = provider;
      if (request.url !== '/keys') return void response.end(JSON.stringify({ issuer: url, jwks_uri: `${url}/keys` }));
      provider.fetches++;
      if (misbehave !== null) return misbehave(request, response);
      response.end(JSON.stringify({ keys: keys.map(({ jwk }) => jwk) }));
    }, tls);
    provider.keys = [await TestKey.create('first')];
    provider.url = `${tls === null ? 'http' : 'https'}://127.0.0.1:${await listen(server, { host: '127.0.0.1', port: 0 })}`;
    provider.stop = () => server.close().closeAllConnections();
    return provider;
  }

  /** The claims of a valid token for a member of the group `shop`. */
  claims(changes: object = {}): object {
    return { iss: this.url, aud: 'skerry', sub: 'alice', groups: ['shop'], exp: Date.now() / 1_000 + 600, ...changes };
  }

  sign(changes: object = {}): Promise<string> {
    return (this.keys[0] as TestKey).sign(this.claims(changes));
  }
}
