import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { exportJWK, generateKeyPair, SignJWT, type CryptoKey, type JWK } from 'jose';

const tokenLifeMs = 3_600_000;

/** An identity provider on loopback that publishes one signing key, and signs JWTs for the group `shop`. */
export class MockIssuer {
  readonly #server: Server;
  #key: { readonly jwk: JWK & { readonly kid: string }; readonly privateKey: CryptoKey } | null = null;
  #rotations = 0;

  private constructor() {
    this.#server = createServer(({ url }, response) => {
      const discovery = { issuer: this.url, jwks_uri: `${this.url}/keys` };
      response.end(JSON.stringify(url === '/keys' ? { keys: [this.#key?.jwk] } : discovery));
    });
  }

  static async start(): Promise<MockIssuer> {
    const issuer = new MockIssuer();
    await issuer.rotate();
    await once(issuer.#server.listen(0, '127.0.0.1'), 'listening');
    return issuer;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Replaces the signing key, and withdraws the old one. */
  async rotate(): Promise<void> {
    const { publicKey, privateKey } = await generateKeyPair('ES256');
    this.#key = { jwk: { ...(await exportJWK(publicKey)), kid: `key-${++this.#rotations}`, alg: 'ES256' }, privateKey };
  }

  sign(subject: string, lifeMs: number = tokenLifeMs): Promise<string> {
    if (this.#key === null) throw new Error('the issuer has no key');
    const exp = (Date.now() + lifeMs) / 1_000;
    return new SignJWT({ iss: this.url, aud: 'skerry', sub: subject, groups: ['shop'], exp })
      .setProtectedHeader({ alg: 'ES256', kid: this.#key.jwk.kid })
      .sign(this.#key.privateKey);
  }

  stop(): void {
    this.#server.close().closeAllConnections();
  }
}
