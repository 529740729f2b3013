import { generateKeyPairSync, sign } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startCli } from '../../support/harness/cli.ts';
import { outputOf } from '../../support/harness/program.ts';
import type { Region } from '../../support/harness/region.ts';
import type { Author } from './feature-load.ts';

/** A build's `skerry` command, and the token with which it runs. */
export interface Operator {
  readonly bin: string;
  readonly accessToken: string;
}

const issuer = 'https://login.example.com';

/** The flags with which a command runs against the region. */
export function flagsOf({ nodes }: Region, { accessToken }: Operator): string[] {
  return ['--endpoint', nodes.map(({ clientUrl }) => clientUrl).join(), '--access-token', accessToken];
}

/** Runs a command in the region's directory, and resolves to its standard output. */
export async function runAs(region: Region, operator: Operator, line: string): Promise<string> {
  const args = [...line.split(' '), ...flagsOf(region, operator)];
  return outputOf(startCli(args, { bin: operator.bin, cwd: region.folder, isAttached: true }));
}

/** Writes the directory `config`, whose only file becomes the key `shop/app.json`. */
export function writeRelease({ folder }: Region, release: number): void {
  mkdirSync(join(folder, 'config'), { recursive: true });
  writeFileSync(join(folder, 'config', 'app.json'), JSON.stringify({ release }));
}

/**
 * Adds an issuer with a fixed key, and a schema that requires an integer `release` in `shop/app.json` and under `checked/`.
 * Applies release 1 with a JWT of that issuer, and resolves to the JWT and its name in the history.
 */
export async function setUpDelivery(region: Region, operator: Operator): Promise<Author> {
  const { jwk, accessToken } = signedToken();
  writeFileSync(join(region.folder, 'keys.json'), JSON.stringify({ keys: [jwk] }));
  writeFileSync(join(region.folder, 'schema.json'), JSON.stringify({ properties: { release: { type: 'integer' } } }));
  for (const line of [
    'upgrade finalize',
    'access role set all --allow read,write,watch:',
    `access issuer set corp --url ${issuer} --audience skerry --jwks-file keys.json`,
    'access binding set deployers --issuer corp --claim team=deploy --role all',
    'schema set app schema.json --keys shop/app.json --keys checked/*',
  ])
    await runAs(region, operator, line);
  writeRelease(region, 1);
  const user = { ...operator, accessToken };
  await runAs(region, user, 'apply config --prefix shop/ -m first');
  const { name } = JSON.parse(await runAs(region, user, 'access self -o json')) as { name: string };
  return { name, accessToken };
}

/** The private key is discarded, so the token is valid only where this key is set. */
function signedToken(): { readonly jwk: object; readonly accessToken: string } {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const header = { alg: 'ES256', kid: 'only' };
  const claims = { iss: issuer, aud: 'skerry', sub: 'pipeline', team: 'deploy', exp: 8e9 };
  const signed = [header, claims].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  const signature = sign('sha256', Buffer.from(signed), { key: privateKey, dsaEncoding: 'ieee-p1363' });
  return {
    jwk: { ...publicKey.export({ format: 'jwk' }), ...header },
    accessToken: `${signed}.${signature.toString('base64url')}`,
  };
}
