import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { firstStartMsMax, startMachine } from './images.ts';
import { hasNoMachine, skipReason, type Machine } from './machine.ts';

const mebibyte = 2 ** 20;
const settings = Object.entries({
  NODE: 'n1',
  REGION: 'north',
  BOOTSTRAP: 'n1',
  INSECURE: 'true',
  ADVERTISE_CLIENT_URL: 'ws://127.0.0.1:8110',
  ADVERTISE_PEER_URL: 'ws://127.0.0.1:7111',
  ADVERTISE_ADMIN_URL: 'http://127.0.0.1:7112',
})
  .map(([name, value]) => `-e SKERRY_${name}=${value}`)
  .join(' ');

// The name of the suite has the reason.
describe.skipIf(hasNoMachine)(`the image${skipReason}`, () => {
  let machine: Machine;
  beforeAll(async () => void (machine = await startMachine()), firstStartMsMax);
  afterAll(() => machine?.stop());

  async function startNode(flags = ''): Promise<void> {
    await machine.run(`podman run -d --name node -p 127.0.0.1:8110:7110 ${settings} ${flags} skerry`);
    onTestFinished(async () => void (await machine.run('podman rm --force --volumes --time 0 node')));
    await machine.until('curl --fail http://127.0.0.1:8110/nodes/-/-/status', '"leader"');
  }

  const useDocument = `podman exec node skerry doc set note '{"title": "shopping"}' > /dev/null
    curl --fail --silent 'http://127.0.0.1:8110/v1/doc/note?raw'`;

  /** Writes to different keys over 16 connections, and rejects if a write fails. */
  async function write({ count, bytes }: { count: number; bytes: number }): Promise<void> {
    machine.write('value', 'x'.repeat(bytes));
    await machine.run(`curl --fail --fail-early --silent --parallel --parallel-max 16 -X PUT --data-binary @value \\
      'http://127.0.0.1:8110/v1/kv/load/[1-${count}]?timeout=60000' > /dev/null`);
  }

  test('runs on a machine without a route to the outside, and keeps nothing of the machine that built it', async () => {
    expect(await machine.run('ip route show table all default; ip -oneline link | cut -d: -f2')).toBe(' lo\n');
    const mounts = '/src /run/ca.pem /root/.npmrc /etc/apt/apt.conf.d/99machine';
    // Podman leaves the empty mount points.
    const list = `find ${mounts} -type f -size +0 2> /dev/null || true`;
    expect(await machine.run(`podman run --rm -u root --entrypoint sh skerry -c '${list}'`)).toBe('');
  });

  test('passes its health check, serves its own commands and documents, and stops cleanly', async () => {
    await startNode();
    // Without systemd, podman does not schedule the check.
    await machine.until('podman healthcheck run node');
    expect(await machine.run('podman exec node skerry status')).toMatch(/n1 .*leader/);
    expect(JSON.parse(await machine.run(useDocument))).toEqual({ title: 'shopping' });
    expect(await machine.run('podman exec node id -un')).toBe('node\n');
    expect(await machine.run('podman stop --time 60 node > /dev/null; podman wait node')).toBe('0\n');
  });

  test('refuses to start without TLS and access control, unless it is told to', async () => {
    const { code, stderr } = await machine.attempt(`podman run --rm ${settings} -e SKERRY_INSECURE= skerry`);
    expect([code, stderr]).toEqual([78, expect.stringContaining('--insecure')]);
  });

  test('asks for an endpoint in a container without a node', async () => {
    const { stderr } = await machine.attempt('podman run --rm --entrypoint skerry skerry status');
    expect(stderr).toContain('--endpoint or SKERRY_ENDPOINTS');
    expect(stderr).not.toContain('skerry dev');
  });

  test('names the owner of a volume that it cannot write, and a remedy that works', async () => {
    const { code, stderr } = await machine.attempt(
      `mkdir data; podman run --rm ${settings} -v /files/data:/data skerry`,
    );
    expect(code).toBe(1);
    expect(stderr).toContain('user 1000 cannot write the data directory /data, because it belongs to user 0');
    const [remedy] = /chown .*/.exec(stderr) ?? [];
    await machine.run(`podman run --rm -u root -v /files/data:/data --entrypoint '' skerry ${remedy}`);
    await startNode('-v /files/data:/data');
    const readOnly = await machine.attempt(`mkdir empty; podman run --rm ${settings} -v /files/empty:/data:ro skerry`);
    expect(readOnly.stderr).toContain('/data is on a read-only file system');
  });

  test('fits its heap and workers into 512 MiB, and survives writes, documents and validation there', async () => {
    await startNode('--memory 512m --memory-swap 512m');
    const processes = await machine.run('podman top node args');
    expect(processes).toContain('--max-old-space-size=180 --max-semi-space-size=4');
    const config = await machine.run('podman exec node skerry server --print-config');
    for (const worker of ['document', 'validation'])
      expect(config).toMatch(new RegExp(`${worker}MemoryBytesMax +${64 * mebibyte} `));

    await machine.run(`export SKERRY_ENDPOINTS=ws://127.0.0.1:8110
      echo '{"type": "object"}' > schema.json
      skerry schema set objects schema.json --keys 'checked/**'
      skerry kv set checked/small.json '{}'
      node -p 'JSON.stringify({ text: "x".repeat(400000) })' > large.json
      skerry kv set checked/large.json - < large.json`);
    await machine.run(useDocument);
    await write({ count: 10_000, bytes: 2_000 });
    const { code, stderr } = await machine.attempt('skerry status --endpoint ws://127.0.0.1:8110');
    expect(code).toBe(0);
    expect(stderr).not.toContain('of memory');
  });

  test('survives sustained writes of large values within 1 GiB', async () => {
    await startNode('--memory 1g --memory-swap 1g');
    await write({ count: 800, bytes: 400_000 });
    expect(await machine.run('podman exec node skerry status')).toMatch(/n1 .*leader/);
  });

  test('warns of a memory limit below 512 MiB in its log and its status', async () => {
    await startNode('--memory 256m --memory-swap 256m');
    const warning = 'Node n1 has only 256 MiB of memory';
    expect(await machine.run('podman logs node 2>&1')).toContain(warning);
    expect(await machine.run('skerry status --endpoint ws://127.0.0.1:8110 2>&1')).toContain(warning);
  });
});
