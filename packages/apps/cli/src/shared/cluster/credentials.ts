import { readFileSync, statSync } from 'node:fs';
import { placeholderProblem, type TlsPolicy } from '@skerry/base';
import type { AccessToken, CallerTls } from '@skerry/sockets';
import { CliError } from '@skerry/processes';

/** The caller's certificates and token, and the CA and cluster that it trusts. */
export interface Credentials {
  /** Nodes of a cluster with another name are rejected. If absent, any cluster is accepted. */
  readonly cluster?: string | undefined;
  readonly tls?: CallerTls | undefined;
  /** Accepts an endpoint without TLS although `tls` is set. */
  readonly allowPlaintext?: boolean | undefined;
  /** A function if the token can change while the command runs. */
  readonly accessToken?: AccessToken | undefined;
  /** The advertised addresses that may receive these credentials. If absent, the connected endpoint decides. */
  readonly tlsPolicy?: TlsPolicy | undefined;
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

/** A certificate or key file cannot be used now. */
export class CredentialFileError extends CliError {}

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
  const tls: CallerTls = {};
  for (const [name, path] of Object.entries({ ca, cert, key }))
    if (path !== undefined) Object.defineProperty(tls, name, { enumerable: true, get: pemReader(path) });
  return { ...token, tls };
}

/** Reads the file now and again for each connection, because an agent or a watch outlives its certificate. */
function pemReader(path: string): () => string {
  let last = readPem(path);
  return () => {
    try {
      // A pipe can be read only once.
      if (statSync(path).isFile()) last = readPem(path);
    } catch {
      // The file is being replaced, so keep the last contents.
    }
    return last;
  };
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
  const problem = placeholderProblem(token);
  if (problem !== null) throw new CliError(`the access token ${problem}`);
  return token.trim();
}

function readPem(path: string): string {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    throw new CredentialFileError(`cannot read ${path}: ${(error as Error).message}`);
  }
  if (!text.includes('-----BEGIN ')) throw new CredentialFileError(`${path} is not a PEM file`);
  return text;
}
