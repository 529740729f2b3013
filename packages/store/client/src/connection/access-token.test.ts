import { renewalField } from '@skerry/protocol';
import { describe, expect, it } from 'vitest';
import { openerWithTokenFrom, type AccessTokenSource } from './access-token.ts';
import type { Client } from '../client.ts';
import { connectWith } from '../connect.ts';
import { applied, errorAnswer, FakeCluster, track } from '../testing/fake-cluster.ts';

const rejection = { kind: 'goodbye', code: 'UNAUTHENTICATED', detail: 'it was revoked' } as const;
const unauthenticated = { error: { code: 'UNAUTHENTICATED' } };

function revoke(cluster: FakeCluster): void {
  cluster.welcome = () => rejection;
  cluster.send('a', rejection);
}

describe('a revoked token', () => {
  it('fails watches, open calls and later calls with UNAUTHENTICATED', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const open = [db.watch('k').next(), db.get('k'), db.set('k', 'v')].map((call) => track<unknown>(call));
    await cluster.host.settle();
    revoke(cluster);
    await cluster.host.advance(100);
    expect(open).toMatchObject([unauthenticated, unauthenticated, { error: { definite: false } }]);
    await cluster.host.advance(30_000);
    const later = [db.watch('k').next(), db.set('k', 'v')].map((call) => track<unknown>(call));
    await cluster.host.advance(1_100);
    expect(later).toMatchObject([unauthenticated, { error: { code: 'UNAUTHENTICATED', definite: true } }]);
  });

  it.each(['dead', 'unreachable'] as const)('is reported although another node is %s', async (state) => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster[state].add('b');
    revoke(cluster);
    const call = track(db.get('k'));
    await cluster.host.advance(3_000);
    expect(call).toMatchObject(unauthenticated);
  });

  it('is not reported if a slower node accepts it', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.welcome = (node) => (node === 'a' ? rejection : cluster.welcomeOf(node));
    cluster.delaysMs.set('b', 400);
    cluster.send('a', rejection);
    cluster.onRequest = ({ node }) => (node === 'b' ? applied : undefined);
    const call = track(db.set('k', 'v'));
    await cluster.host.advance(3_000);
    expect(call).toMatchObject({ value: { outcome: 'applied' } });
  });
});

describe('a token function', () => {
  /** `tokens` receives the token of each connection. */
  function connect(cluster: FakeCluster, accessToken: AccessTokenSource, tokens: string[] = []): Promise<Client> {
    const { host } = cluster;
    const openerWith = (token: string): typeof host.openSocket => {
      tokens.push(token);
      return host.openSocket;
    };
    const { nowMs, setTimer, endOfTurn, random } = host;
    const openSocket = openerWithTokenFrom(accessToken, openerWith, nowMs);
    return connectWith({ nowMs, setTimer, endOfTurn, random, openSocket }, { endpoints: ['ws://a'], accessToken });
  }

  it('replaces a revoked token without failing a call or a watch', async () => {
    const cluster = new FakeCluster();
    const tokens: string[] = [];
    let token = 'old\n';
    const connecting = connect(cluster, async () => token, tokens);
    await cluster.host.settle();
    const db = await connecting;
    token = 'new';
    cluster.onRequest = ({ request }) => {
      if (tokens.at(-1) !== 'new') return errorAnswer('UNAUTHENTICATED');
      return request.operation.kind === 'watch' ? { kind: 'watch', events: [], cursor: 'c' } : applied;
    };
    const calls = [db.set('k', 'v'), db.watch('k').next()].map((call) => track<unknown>(call));
    await cluster.host.advance(100);
    expect(calls).toMatchObject([{ value: { outcome: 'applied' } }, { value: { value: { cursor: 'c' } } }]);
    expect(tokens).toEqual(['old', 'new']);
  });

  it.each(['call', 'watch'])('is asked with growing pauses if a node accepts it but refuses each %s', async (kind) => {
    const cluster = new FakeCluster();
    const tokens: string[] = [];
    const connecting = connect(cluster, () => 'token', tokens);
    await cluster.host.settle();
    const db = await connecting;
    cluster.onRequest = () => (tokens.length < 100 ? errorAnswer('UNAUTHENTICATED') : undefined);
    track<unknown>(kind === 'call' ? db.get('k') : db.watch('k').next());
    await cluster.host.advance(3_000);
    expect(tokens.length).toBeGreaterThan(4);
    expect(tokens.length).toBeLessThan(25);
  });

  describe('that returns JWTs', () => {
    const encode = (part: object): string => Buffer.from(JSON.stringify(part)).toString('base64url');
    const renewals = (cluster: FakeCluster): string[] =>
      cluster.frames.flat().flatMap((message) => (message.kind === 'token' ? message.token : []));

    /** The first token lasts 64 seconds by the node's clock. `next` is given the elapsed time. */
    async function run(
      cluster: FakeCluster,
      next: (elapsedMs: number) => 'same' | 'later',
      isRenewable = true,
    ): Promise<string[]> {
      const nowMs = 1_800_000_000_000;
      const jwt = (seconds: number): string => `${encode({ alg: 'x' })}.${encode({ exp: nowMs / 1_000 + seconds })}.x`;
      const startMs = cluster.host.nowMs();
      const tokens: string[] = [];
      const source = (): string =>
        jwt(tokens.length === 0 || next(cluster.host.nowMs() - startMs) === 'same' ? 64 : 1_000);
      const connecting = connect(cluster, source, tokens);
      await cluster.host.settle();
      const db = await connecting;
      if (isRenewable) cluster.send('a', { kind: 'features', features: [renewalField(nowMs)] });
      for (let second = 0; second < 63; second++) await cluster.host.advance(1_000);
      await db.close();
      expect(tokens).toEqual([jwt(64)]);
      return renewals(cluster).map((token) => (token === jwt(1_000) ? 'later' : token));
    }

    it('renews the token on the same connection, once', async () => {
      expect(await run(new FakeCluster(), () => 'later')).toEqual(['later']);
    });

    it('is called again while it fails or returns the same token', async () => {
      const asked: number[] = [];
      const next = (elapsedMs: number): 'same' | 'later' => {
        if (asked.push(Math.round(elapsedMs / 1_000)) === 1) throw new Error('the provider is down');
        return elapsedMs < 59_000 ? 'same' : 'later';
      };
      expect(await run(new FakeCluster(), next)).toEqual(['later']);
      expect(asked).toEqual([32, 48, 56, 60]);
    });

    it('sends no renewal to a node that does not support renewals', async () => {
      expect(await run(new FakeCluster(), () => 'later', false)).toEqual([]);
    });
  });

  it('may take longer than a connection attempt', async () => {
    const cluster = new FakeCluster();
    const slow = (): Promise<string> => new Promise((resolve) => void cluster.host.setTimer(2_500, () => resolve('t')));
    const connecting = track(connect(cluster, slow));
    await cluster.host.advance(4_000);
    expect(connecting.value).toBeDefined();
  });

  it('that throws is reported with its reason', async () => {
    const cluster = new FakeCluster();
    const connecting = track(connect(cluster, () => Promise.reject(new Error('the vault is sealed'))));
    await cluster.host.settle();
    expect(connecting).toMatchObject(unauthenticated);
    expect(String(connecting.error)).toContain('the vault is sealed');
  });
});
