import { readFileSync } from 'node:fs';
import type { AccessToken, CallerTls } from '@skerry/sockets';
import { CliError } from './exit-code.ts';

/** The caller's certificates and token, and the CA that it trusts. */
export interface Credentials {
  readonly tls?: CallerTls | undefined;
  /** A function if the token can change while the command runs. */
  readonly accessToken?: AccessToken | undefined;
}

/** The credential settings as they appear in flags and in the config file. */
export interface CredentialSettings {
  readonly tlsCa?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly accessToken?: string;
  /** Reads `accessToken` again from its file. */
  readonly rereadToken?: (() => string) | undefined;
}

type CredentialField = Exclude<keyof CredentialSettings, 'rereadToken'>;

export const credentialFields: readonly CredentialField[] = ['tlsCa', 'tlsCert', 'tlsKey', 'accessToken'];

/** Takes each setting from the first source that has it, and reads the PEM files. */
export function readCredentials(sources: readonly CredentialSettings[]): Credentials {
  const named = (field: CredentialField): string | undefined =>
    sources.map((source) => source[field]).find((value) => value !== undefined && value !== '');
  const [ca, cert, key] = [named('tlsCa'), named('tlsCert'), named('tlsKey')];
  if ((cert === undefined) !== (key === undefined))
    throw new CliError('--tls-cert and --tls-key must be used together');
  const source = sources.find(({ accessToken = '' }) => accessToken !== '');
  const token = source === undefined ? {} : { accessToken: tokenOf(source) };
  if (ca === undefined && cert === undefined) return token;
  return { ...token, tls: { ca: readPem(ca), cert: readPem(cert), key: readPem(key) } };
}

function tokenOf({ accessToken = '', rereadToken }: CredentialSettings): AccessToken {
  let last = oneLine(accessToken);
  if (rereadToken === undefined) return last;
  return async () => {
    try {
      last = oneLine(rereadToken());
    } catch {
      // The file is being rewritten, so keep the last token. The node reports an error if that token has expired.
    }
    return last;
  };
}

function oneLine(token: string): string {
  // `fetch` would quote the whole header, and so the token, in its error.
  if (/[\r\n]/.test(token.trim())) throw new CliError('the access token has several lines: give only the token');
  return token.trim();
}

function readPem(path: string | undefined): string | undefined {
  if (path === undefined) return undefined;
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    throw new CliError(`cannot read ${path}: ${(error as Error).message}`);
  }
  if (!text.includes('-----BEGIN ')) throw new CliError(`${path} is not a PEM file`);
  return text;
}
