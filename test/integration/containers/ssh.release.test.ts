// Runs the commands of docs/deploy.md on nine servers, with real SSH, sudo and systemd. Each test continues from the previous one.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { firstStartMsMax, startMachine } from './images.ts';
import { hasNoMachine, skipReason, type Machine } from './machine.ts';
import { blocksOf } from './manual.ts';
import { asRootOn, createServerNetwork, bootServer } from './servers.ts';

const commandsOf = (heading: string): string[] => blocksOf('deploy.md', heading, 'sh');
const addressesOf = (region: number): string[] => [1, 2, 3].map((node) => `10.0.${region}.${node}`);
const addresses = [1, 2, 3].flatMap(addressesOf);
const withFirstToken = 'export SKERRY_CONFIG=$PWD/shop/operator.json';
const withOwnToken = `${withFirstToken} SKERRY_ACCESS_TOKEN_FILE=$PWD/shop/ops.token`;

/** The operator is root in the first region, and needs sudo in the others. */
const sshConfig = `Host 10.0.1.*
  User root
Host *
  User deployer
  IdentityFile /files/key
  StrictHostKeyChecking accept-new
  BatchMode yes
`;
const admitOperator = `useradd --create-home deployer
  echo 'deployer ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/deployer
  for home in /root /home/deployer; do install -D -m 644 /key.pub $home/.ssh/authorized_keys; done`;

// The name of the suite has the reason.
describe.skipIf(hasNoMachine)(`a deployment over SSH${skipReason}`, () => {
  let machine: Machine;
  const processIds = (): Promise<string> =>
    machine.run(addresses.map((address) => asRootOn(address, 'systemctl show --property MainPID skerry')).join('\n'));

  beforeAll(async () => {
    machine = await startMachine();
    machine.write('ssh.conf', sshConfig);
    await machine.run(`ssh-keygen -q -t ed25519 -N '' -f key
      cp ssh.conf /etc/ssh/ssh_config.d
      cp /cache/skerry-*.tar.gz .
      ${createServerNetwork}`);
    for (const address of addresses) await machine.run(bootServer(address, '-v /files/key.pub:/key.pub:ro'));
    for (const address of addresses) {
      await machine.until(asRootOn(address, 'systemctl is-active multi-user.target'));
      await machine.run(asRootOn(address, admitOperator));
    }
  }, firstStartMsMax);
  afterAll(() => machine?.stop());

  test('deploy.sh names a server that it cannot reach, and a second run completes three regions', async () => {
    const [init = '', deploy = '', ...checks] = commandsOf('Deploy three regions');
    await machine.run(asRootOn('10.0.2.2', 'systemctl stop ssh'));
    expect(await machine.attempt(`${init}${deploy}`)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('cannot install south-2 on 10.0.2.2'),
    });

    await machine.run(asRootOn('10.0.2.2', 'systemctl start ssh'));
    expect(await machine.run(`${deploy}${checks.join('')}`)).toMatch(/regions north,south,west\nhello\n$/);
    const modes = await machine.run(asRootOn('10.0.2.2', "stat -c '%U %a' /etc/skerry/{node.json,*key.pem}"));
    expect(modes).toBe('skerry 600\nskerry 600\n');
  });

  test('replacing the first token makes every node refuse it, and restarts none', async () => {
    const before = await processIds();
    await machine.run(`${withFirstToken}\n${commandsOf('Replace the first token').join('')}`);
    for (const address of addresses) {
      const read = `skerry kv get greeting --endpoint wss://${address}:7110`;
      await machine.until(`${withFirstToken}; ! ${read} 2>&1`, 'UNAUTHENTICATED');
      expect(await machine.run(`${withOwnToken}; ${read}`)).toBe('hello\n');
    }
    expect(await processIds()).toBe(before);
  });

  test("a service's configuration and its protection survive the reboot of a whole region", async () => {
    await machine.run(`${withOwnToken}\n${commandsOf('Protect a service').join('')}`);
    expect(await machine.run('cat config/app.yaml')).toBe('timeoutMs: 500');

    await machine.run(`podman restart --time 120 ${addressesOf(1).join(' ')}`);
    await machine.until(`${withOwnToken}; skerry kv get prod/shop/app.yaml`, 'timeoutMs: 500');
    const { stderr } = await machine.attempt(`${withOwnToken}; skerry kv set prod/shop/app.yaml x`);
    expect(stderr).toContain('PROTECTED');
  });
});
