import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { firstStartMsMax, startMachine } from './images.ts';
import { hasNoMachine, skipReason, type Machine } from './machine.ts';
import { blocksOf } from './manual.ts';
import { asRootOn, createServerNetwork, bootServer } from './servers.ts';
import { agentToken, createConfig, secrets } from './shop.ts';

const address = '10.0.0.1';
const operator = 'export SKERRY_CONFIG=/files/shop/operator.json';
const nginxConf = (status: number, greeting: string): string => `pid /run/nginx.pid;
events {}
http { server { listen 8080; location / { return ${status} ${greeting}; } } }
`;

// The name of the suite has the reason.
describe.skipIf(hasNoMachine)(`systemd${skipReason}`, () => {
  let machine: Machine;
  const onServer = (script: string): string => asRootOn(address, script);
  const propertyOf = async (unit: string, name: string): Promise<string> =>
    (await machine.run(onServer(`systemctl show --value --property ${name} ${unit}`))).trim();
  const rollOut = 'skerry apply config --prefix shop/ --stages 100% --bake 3s --deadline 3m';

  beforeAll(async () => {
    machine = await startMachine();
    // The manual's agents reach the node by two host names, so its certificate gets those too.
    await machine.run(`skerry cluster init shop --cluster shop --region north=10.0.0.1
      skerry certs create shop/ca --cluster shop --node north/north-1=10.0.0.1,north.example.com,south.example.com
      mv shop/ca/north-1*.pem shop/nodes/north-1`);
    const hosts = `--add-host north.example.com:${address} --add-host south.example.com:${address}`;
    await machine.run(createServerNetwork);
    await machine.run(bootServer(address, `${hosts} -v /files:/files:ro -v /src:/src:ro -v /cache:/cache:ro`));
    await machine.until(onServer('systemctl is-active multi-user.target'));
    await machine.run(
      onServer(`tar -xzf /cache/skerry-*.tar.gz -C /usr/local --strip-components=1
        install /cache/programs/conda/bin/sops /usr/local/bin
        /files/shop/nodes/north-1/install.sh`),
    );
    await machine.until(`${operator}; skerry kv set greeting hello`);
  }, firstStartMsMax);
  afterAll(() => machine?.stop());

  test("the node's unit reloads without a restart, restarts after a crash, and stops cleanly", async () => {
    const pid = await propertyOf('skerry', 'MainPID');
    await machine.run(`sed -i 's/^{/{"logLevel":"debug",/' shop/nodes/north-1/node.json`);
    await machine.run(onServer('/files/shop/nodes/north-1/install.sh --replace'));
    await machine.until(onServer('journalctl --unit skerry'), 'logLevel');
    expect(await propertyOf('skerry', 'MainPID')).toBe(pid);

    await machine.run(onServer('systemctl kill --signal KILL skerry'));
    await machine.until(onServer('systemctl show --property NRestarts skerry'), 'NRestarts=1');
    await machine.until(`${operator}; skerry kv get greeting`, 'hello');

    await machine.run(onServer('systemctl stop skerry'));
    expect(await propertyOf('skerry', 'Result')).toBe('success');
    expect(await propertyOf('skerry', 'ExecMainStatus')).toBe('0');
    await machine.run(onServer('systemctl start skerry'));
    await machine.until(`${operator}; skerry kv set greeting again`);
  });

  test("the manual's agent units start nginx with decrypted secrets, roll out a change, return from a bad one, and boot without Skerry", async () => {
    machine.write(
      'shop.env',
      `${blocksOf('agent.md', 'Run under systemd', 'text')[0]}SKERRY_TLS_CA=/etc/skerry/ca.pem\n`,
    );
    await createConfig(machine, { 'nginx.conf': nginxConf(200, 'first') });
    await machine.run(`${operator}; skerry apply config --prefix shop/; { ${agentToken('shop/')}; } > shop.token`);
    await machine.run(
      onServer(`cp /usr/local/share/skerry/systemd/skerry-{agent,fetch}.service /etc/systemd/system
        cp /files/shop.{env,token} /etc/skerry
        cp /files/age.key /etc/skerry/shop.key
        ln -sf /run/shop/nginx.conf /etc/nginx/nginx.conf
        systemctl enable skerry-agent
        systemctl start nginx || { journalctl --lines 30 --unit 'skerry-*' --unit nginx; exit 1; }`),
    );
    const greeting = 'curl --silent http://10.0.0.1:8080/';
    expect(await machine.run(greeting)).toBe('first');
    expect(await machine.run(onServer('cat /run/shop/{db.yaml,tls.key}'))).toBe(Object.values(secrets).join(''));
    await machine.until(onServer('journalctl --unit skerry-agent'), ': healthy');

    machine.write('config/nginx.conf', nginxConf(200, 'second'));
    expect(JSON.parse(await machine.run(`${operator}; ${rollOut} -o json`))).toMatchObject({ reason: 'passed' });
    expect(await machine.run(greeting)).toBe('second');

    machine.write('config/nginx.conf', nginxConf(500, 'broken'));
    const { stdout } = await machine.attempt(`${operator}; ${rollOut} -o json`);
    expect(JSON.parse(stdout)).toMatchObject({ reason: 'instance-failed' });
    await machine.until(greeting, 'second');

    await machine.run(onServer('systemctl stop skerry-agent nginx'));
    expect(await propertyOf('skerry-agent', 'Result')).toBe('success');
    expect(await propertyOf('skerry-agent', 'NRestarts')).toBe('0');

    // The reboot empties /run, and Skerry stays down.
    await machine.run(onServer('systemctl disable skerry; systemctl enable nginx'));
    await machine.run(`podman restart --time 120 ${address}`);
    await machine.until(greeting, 'second');
    expect(await propertyOf('skerry', 'ActiveState')).toBe('inactive');
    expect(await machine.run(onServer('cat /run/shop/db.yaml'))).toBe(secrets['db.yaml']);
  });
});
