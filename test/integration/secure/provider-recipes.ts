import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import type { SecureRegion } from '../../../packages/apps/server/src/testing/secure-region.ts';
import { freePorts } from '../../support/ports.ts';
import { asAdmin } from './login-cluster.ts';
import { clientId, clientSecret, MockProvider, tenantId, type Vendor } from './login-mocks.ts';

const manual = readFileSync(new URL('../../../docs/security.md', import.meta.url), 'utf8');
const headings = { entra: 'Entra ID', google: 'Google', okta: 'Okta', keycloak: 'Keycloak' } as const;

/** Runs the administrator's commands of a recipe in the manual, with the mock's origin, and returns its login command. */
export async function followRecipe(
  secure: SecureRegion,
  vendor: keyof typeof headings,
): Promise<{ mock: MockProvider; login: string }> {
  const mock = await MockProvider.start(vendor);
  const [port] = await freePorts(1);
  const section = manual.split(/^### /m).find((text) => text.startsWith(`${headings[vendor]}\n`)) ?? '';
  const recipe = section.replaceAll('8400', String(port));
  const commands = (/```sh\n(.*?)\n```/s.exec(recipe)?.[1] ?? '')
    .replaceAll(/https:\/\/[^/\s]+/g, new URL(mock.url).origin)
    .replaceAll('$TENANT_ID', tenantId)
    .replaceAll('$CLIENT_ID', clientId)
    .replaceAll('$CLIENT_SECRET', clientSecret)
    .split('\n')
    .map((line) => line.replace(/^skerry /, ''));
  mock.redirectUri = /http:\/\/127\.0\.0\.1:\d+\/callback/.exec(recipe)?.[0] ?? null;
  const login = commands.pop() ?? '';
  for (const command of commands) expect(await asAdmin(secure, command)).toMatchObject({ code: 0 });
  return { mock, login };
}

/** Trusts the mock as the issuer `corp`. */
export async function trust(secure: SecureRegion, vendor: Vendor, ...flags: string[]): Promise<MockProvider> {
  const mock = await MockProvider.start(vendor);
  const issuer = `access issuer set corp --url ${mock.url} --audience ${clientId} --client-id ${clientId} --name-claim email`;
  expect(await asAdmin(secure, [issuer, ...flags].join(' '))).toMatchObject({ code: 0 });
  await asAdmin(secure, 'access binding set corp --issuer corp --claim sub=alice --role admin');
  return mock;
}
