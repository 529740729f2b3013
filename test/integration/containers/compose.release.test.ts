import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { firstStartMsMax, startMachine } from './images.ts';
import { hasNoMachine, skipReason, type Machine } from './machine.ts';

const writer = '/src/test/integration/containers/machine/writer.mjs';

interface Project {
  readonly file: string;
  readonly nodes: readonly { service: string; region: string; node: string; port: number }[];
}

interface ComposeConfig {
  readonly name: string;
  readonly services: Readonly<Record<string, { readonly environment: Readonly<Record<string, string>> }>>;
}

const projects: readonly Project[] = [
  {
    file: 'compose.yaml',
    nodes: [1, 2, 3].map((n) => ({ service: `n${n}`, region: 'north', node: `n${n}`, port: 7100 + 10 * n })),
  },
  {
    file: 'compose-regions.yaml',
    nodes: ['north', 'south', 'west'].map((region, n) => ({
      service: region,
      region,
      node: `${region}-1`,
      port: 7110 + 100 * n,
    })),
  },
];

// The name of the suite has the reason.
describe.skipIf(hasNoMachine)(`Compose${skipReason}`, () => {
  let machine: Machine;
  beforeAll(async () => {
    machine = await startMachine();
    await machine.run('podman system service --time 0 "$DOCKER_HOST" > logs/podman.log 2>&1 &');
    await machine.until('docker-compose ls');
  }, firstStartMsMax);
  afterAll(() => machine?.stop());

  describe.each(projects)('$file', ({ file, nodes }) => {
    const compose = `docker-compose -f /src/infra/containers/${file}`;
    const [first, second] = nodes as [Project['nodes'][number], Project['nodes'][number]];
    const inside = `${compose} exec -T ${second.service}`;
    /** A command on the host, and one in the project, each with one endpoint. */
    const commands = [
      `SKERRY_ENDPOINTS=ws://127.0.0.1:${first.port} skerry`,
      `${inside} env -u SKERRY_HOME SKERRY_ENDPOINTS=ws://${first.service}:${first.port} skerry`,
    ];

    beforeAll(async () => {
      await machine.run(`${compose} up --detach --no-build --pull never`);
      await machine.until(`${commands[0]} region wait --timeout 10s`);
      for (const { port } of nodes) await machine.until(`curl --fail http://127.0.0.1:${port + 2}/readyz`);
    }, 600_000);
    afterAll(() => machine.run(`${compose} down --volumes --timeout 0`));

    test('one endpoint reaches every node, from the host and from inside the project', async () => {
      const members = nodes.filter(({ region }) => region === first.region).map(({ node }) => ({ status: { node } }));
      for (const skerry of commands)
        expect(JSON.parse(await machine.run(`${skerry} status -o json`))).toMatchObject(members);
      for (const { region, node } of nodes) {
        const relayed = await machine.run(
          `curl --fail --silent http://127.0.0.1:${first.port}/nodes/${region}/${node}/status`,
        );
        expect(JSON.parse(relayed)).toMatchObject({ node });
      }
      // This command opens a WebSocket to every node.
      for (const skerry of commands) await machine.run(`${skerry} check convergence --timeout 60000`);
      expect(JSON.parse(await machine.run(`${inside} skerry status -o json`))).toContainEqual(
        expect.objectContaining({ node: second.node }),
      );
    });

    test("a browser on the host reaches every node's advertised admin address from the console", async () => {
      const origin = `http://${first.service}.localhost:${first.port + 2}`;
      for (const { node, port } of nodes) {
        const { adminUrl } = JSON.parse(await machine.run(`curl --silent http://127.0.0.1:${port + 2}/status`)) as {
          adminUrl: string;
        };
        // Like a browser, curl takes every name below `localhost` for the host.
        const response = await machine.run(
          `curl --fail --silent --include --header 'Origin: ${origin}' ${adminUrl}/status`,
        );
        expect(response).toContain(`access-control-allow-origin: ${origin}`);
        expect(response).toContain(`"node":"${node}"`);
      }
    });

    test("applications fail over, on the host with one endpoint and inside with the file's endpoints", async () => {
      const { name, services } = JSON.parse(await machine.run(`${compose} config --format json`)) as ComposeConfig;
      const endpoints = services[first.service]?.environment['SKERRY_ENDPOINTS'];
      const applications = [
        `SKERRY_ENDPOINTS=ws://127.0.0.1:${first.port} exec node ${writer} /cache/archive/lib/skerry`,
        `podman run --name writer --network ${name}_default -e SKERRY_ENDPOINTS=${endpoints} -v ${writer}:/writer.mjs:ro \\
          --entrypoint node skerry /writer.mjs /opt/skerry`,
      ];
      onTestFinished(async () => void (await machine.run('podman rm --force --ignore --time 0 writer')));
      for (const script of applications) {
        const application = machine.start(script);
        const lastNode = (): string | undefined => /at (?!undefined)(\S+)\n$/.exec(application.stdout)?.[1];
        const before = await application.until('a write', lastNode, 240_000);
        const { service, port } = nodes.find(({ node }) => node === before) ?? expect.unreachable();
        await machine.run(`${compose} stop --timeout 0 ${service}`);
        await application.until('a write at another node', () => (lastNode() ?? before) !== before, 240_000);
        await application.kill();
        await machine.run(`${compose} start ${service}`);
        await machine.until(`curl --fail http://127.0.0.1:${port + 2}/readyz`);
      }
    });
  });
});
