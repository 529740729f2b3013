import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { programPath } from '../lib/programs.ts';
import { compatTest, onBothServers, type Sandbox } from '../lib/scenario.ts';

const client = { client: 'consul-template', needs: ['consul-template', 'consul'] };

const template = '{{ key "app/mode" }}:{{ range ls "app/hosts" }} {{ .Key }}={{ .Value }}{{ end }}';

/** Changes keys through `writer` while consul-template renders them through `reader`. */
async function renderChanges(sandbox: Sandbox, { reader, writer }: { reader: string; writer: string }): Promise<void> {
  const kv = (...args: string[]): Promise<string> =>
    sandbox.run([programPath('consul'), 'kv', ...args], { env: { CONSUL_HTTP_ADDR: writer } });
  const output = join(sandbox.directory, 'app.conf');
  writeFileSync(join(sandbox.directory, 'app.tpl'), template);
  const program = sandbox.start([
    programPath('consul-template'),
    `-consul-addr=${reader}`,
    '-template=app.tpl:app.conf',
  ]);
  // A blocking query lasts a minute, so a missed wake-up cannot pass within this time.
  const renders = (text: string): Promise<boolean> =>
    program.until(`the text "${text}"`, () => existsSync(output) && readFileSync(output, 'utf8') === text, 30_000);

  await kv('put', 'app/mode', 'fast');
  await renders('fast:');
  await kv('put', 'app/hosts/a', 'north');
  await kv('put', 'app/hosts/b', 'south');
  await renders('fast: a=north b=south');
  await kv('put', 'app/mode', 'slow');
  await kv('delete', 'app/hosts/a');
  await renders('slow: b=south');

  program.signal('SIGINT');
  // consul-template reports an interrupt with exit code 12.
  expect(await program.ended).toMatchObject({ code: 12, stderr: 'Cleaning up...\n' });
}

onBothServers('consul', { ...client, scenario: 'renders changes and stops on SIGINT' }, (sandbox, { endpoint }) =>
  renderChanges(sandbox, { reader: endpoint, writer: endpoint }),
);

compatTest({ ...client, scenario: 'renders changes made in another region' }, 'skerry', async (sandbox) => {
  const skerry = await sandbox.skerry({ sizes: [1, 3], protocols: ['consul'] });
  const [writer = ''] = skerry.endpoints('consul', 0);
  const [reader = ''] = skerry.endpoints('consul', 1);
  await renderChanges(sandbox, { reader, writer });
});
