import { statSync } from 'node:fs';
import { CliError, type secretSettings } from '@skerry/processes';
import { readTextFile, settingsBytesMax } from '../base/text-file.ts';
import type { CredentialSettings } from './credentials.ts';

type Environment = Readonly<Record<string, string | undefined>>;

type SecretVariable = (typeof secretSettings)[number] | 'SKERRY_ACCESS_TOKEN';

/** The value of the variable, or else the contents of the file that `NAME_FILE` names; '' if neither is set. */
export function readSecret(env: Environment, name: SecretVariable): string {
  const [value = '', path = ''] = [env[name], env[`${name}_FILE`]];
  if (value !== '' || path === '') return value;
  let text: string;
  try {
    text = readTextFile(path, settingsBytesMax).trim();
  } catch (error) {
    // A text that does not look like a path may be the secret itself, in the wrong variable. A token has at least 16 characters.
    const shown = path.length < 16 || /[/\\.]/.test(path) ? path : 'the file that it names';
    throw new CliError(`${name}_FILE: cannot read ${shown}: ${(error as Error).message}`);
  }
  // Treating it as unset would start a node without access control.
  if (text === '') throw new CliError(`${name}_FILE: ${path} is empty; write the secret to it, or unset the variable`);
  return text;
}

/** The token of the environment. A file is read again for each use, because Kubernetes and CI systems replace it before it expires. */
export function accessTokenIn(env: Environment): Pick<CredentialSettings, 'accessToken' | 'rereadToken'> {
  const read = (): string => readSecret(env, 'SKERRY_ACCESS_TOKEN');
  const accessToken = read();
  const path = env['SKERRY_ACCESS_TOKEN'] ? '' : (env['SKERRY_ACCESS_TOKEN_FILE'] ?? '');
  // Opening a pipe again would block.
  return { accessToken, rereadToken: path !== '' && statSync(path).isFile() ? read : undefined };
}
