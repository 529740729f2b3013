import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { outputOf, type Program } from '../../support/harness/program.ts';
import { programPath } from '../lib/programs.ts';
import { onBothServers, type Sandbox } from '../lib/scenario.ts';

/** The resource is built in, so OpenTofu downloads no provider. Creating it blocks until the test writes the file `release`. */
const configuration = `
terraform {
  backend "consul" {
    path = "tofu/app"
  }
}

resource "terraform_data" "app" {
  input = "created"
  provisioner "local-exec" {
    command = "until [ -e ../release ]; do sleep 0.05; done"
  }
}

output "status" {
  value = terraform_data.app.output
}
`;

async function checkOut(sandbox: Sandbox, user: string, endpoint: string): Promise<(...args: string[]) => Program> {
  const cwd = join(sandbox.directory, user);
  mkdirSync(cwd);
  writeFileSync(join(cwd, 'main.tf'), configuration);
  const tofu = (...args: string[]): Program =>
    sandbox.start([programPath('tofu'), ...args], {
      cwd,
      env: { CONSUL_HTTP_ADDR: endpoint, TF_CLI_ARGS: '-no-color', TF_INPUT: '0' },
    });
  await outputOf(tofu('init'));
  return tofu;
}

const row = { client: 'OpenTofu', scenario: 'locks and shares its state', needs: ['tofu'] };

onBothServers('consul', row, async (sandbox, { endpoint, endpoints }) => {
  const first = await checkOut(sandbox, 'first', endpoint);
  const second = await checkOut(sandbox, 'second', endpoints.at(-1) ?? endpoint);
  const apply = first('apply', '-auto-approve');
  await apply.prints('Provisioning with');
  expect(await second('plan').ended).toMatchObject({ code: 1, stderr: expect.stringContaining('OperationTypeApply') });

  writeFileSync(join(sandbox.directory, 'release'), '');
  await outputOf(apply);
  expect(await outputOf(second('plan', '-lock-timeout=60s'))).toContain('No changes');
  expect(await outputOf(second('output', '-raw', 'status'))).toBe('created');
});
