import { connect } from '@skerry/client';
import { decodeServerFrame, encodeFrame, protocolVersion } from '@skerry/protocol';
import { WebSocket } from 'ws';
import { expect, onTestFinished, test, vi } from 'vitest';
import { socketOpener } from '../../../packages/store/client/src/socket-browser.ts';
import { SecureRegion } from '../../../packages/apps/server/src/testing/secure-region.ts';
import { skerry } from '../../support/harness/in-process.ts';

test.each(['base64/with+padding==, "quoted" and blanks', 'schlüssel-für-alles', '合言葉 は\t秘密 🔑 voilà voilà'])(
  'the bootstrap token %j works with the client, the CLI, a browser and curl',
  async (accessToken) => {
    const secure = await SecureRegion.start(['a'], { bootstrapToken: accessToken });
    onTestFinished(() => secure.region.stop());
    const endpoint = secure.server.clientUrl;
    const db = await connect({ endpoints: [endpoint], accessToken });
    onTestFinished(() => db.close());
    await db.set('k', 'v');

    for (const command of ['get k', 'access ls'])
      expect(await skerry(endpoint, [...command.split(' '), '--access-token', accessToken])).toMatchObject({ code: 0 });

    const asCurlSends = Buffer.from(accessToken).toString('latin1');
    expect((await secure.fetch('GET /v1/status', { token: asCurlSends })).status).toBe(200);
    expect((await secure.fetch('GET /v1/status', { token: `${asCurlSends} x` })).status).toBe(401);

    vi.stubGlobal('WebSocket', WebSocket);
    onTestFinished(() => void vi.unstubAllGlobals());
    const greeting = await new Promise<Uint8Array>((resolve) => {
      const socket = socketOpener({ accessToken })(endpoint, {
        onOpen: () => socket.send(encodeFrame([{ kind: 'hello', protocolVersion, cluster: null }])),
        onFrame: resolve,
        onClose: () => {},
      });
      onTestFinished(() => socket.close());
    });
    expect(decodeServerFrame(greeting)[0]).toMatchObject({ kind: 'welcome' });
  },
);
