import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { nkeys } from '@nats-io/transport-node';
import { connect } from '@skerry/client';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startCli } from '../../support/harness/cli.ts';
import { startNodeProgram } from '../../support/harness/node.ts';
import { outputOf } from '../../support/harness/program.ts';
import { singleNode } from '../../support/harness/settings.ts';
import { hasNatsServer, NatsServer, removeServers } from './nats-server.ts';
import { seedOf } from './operator.ts';

afterEach(removeServers);

const eventually = { timeout: 60_000, interval: 50 };

async function output(args: readonly string[], env: Record<string, string> = {}): Promise<string> {
  const command = killedAtEnd(startCli(args, { env }));
  await outputOf(command);
  return command.output;
}

// Needs a real nats-server.
test.skipIf(!hasNatsServer)(
  'regions whose NKey allows only the subjects "skerry.>" connect without --peer, replicate, and report that JetStream is denied (skipped without nats-server)',
  async () => {
    const [directory, user] = [temporaryDirectory(), nkeys.createUser()];
    const server = await NatsServer.start({
      config: `port: $NATS_PORT, host: 127.0.0.1, jetstream { store_dir: $NATS_STORE }
        authorization { users: [{ nkey: ${user.getPublicKey()}, permissions: { publish: "skerry.>", subscribe: "skerry.>" } }] }`,
    });
    const file = join(directory, 'user.nk');
    writeFileSync(file, seedOf(user));
    const link = { SKERRY_LINK: 'nats', SKERRY_NATS_SERVERS: server.url, SKERRY_NATS_CREDENTIALS_FILE: file };
    const start = async (region: string) => {
      const env = { ...singleNode(directory, region), ...link };
      const node = killedAtEnd(startNodeProgram([], { env }));
      await node.prints('node started');
      const [, endpoint = ''] = /"clientUrl":"([^"]+)"/.exec(node.output) ?? [];
      const db = await connect({ endpoints: [endpoint], failover: false });
      onTestFinished(() => db.close());
      await db.set(region, 'ready');
      return { node, env, endpoint, db };
    };
    const [north, south] = await Promise.all([start('north'), start('south')]);
    await south.db.addRegion('north', []);
    await output(['region', 'add', 'south', '--endpoint', north.endpoint]);

    const large = Array.from({ length: 6_000 }, () => crypto.randomUUID()).join('');
    await north.db.set('large', large);
    await expect.poll(async () => (await south.db.get('large')).value === large, eventually).toBe(true);

    const status = await output(['status', '--endpoint', north.endpoint]);
    expect(status).toContain('Link error: Permissions Violation for Publish to "$JS.API');
    const settings = await output(['server', '--print-config'], north.env);
    expect(settings).toContain(file);
    expect(status + settings + north.node.output).not.toContain(seedOf(user));
  },
);

test('a node does not start with an unusable credentials file', async () => {
  const directory = temporaryDirectory();
  const env = {
    ...singleNode(directory),
    SKERRY_LINK: 'nats',
    SKERRY_NATS_SERVERS: 'nats://127.0.0.1:1',
  };
  const node = killedAtEnd(startNodeProgram(['--nats-credentials-file', directory], { env }));
  expect((await node.ended).code).toBe(78);
  expect(node.output).toContain(`natsCredentialsFile: cannot use the NATS credentials in ${directory}`);
});
