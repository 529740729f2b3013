import { parseJson } from '../../shared/base/json.ts';
import { readTextFile, settingsBytesMax, settingsIn } from '../../shared/base/text-file.ts';
import { visible } from '../../shared/output/format.ts';

const remedy =
  '--jwks-file takes a JSON Web Key Set, {"keys": [...]}: save the document at the provider\'s jwks_uri (for Kubernetes: kubectl get --raw /openid/v1/jwks), or omit the flag so that the nodes fetch it';

/** Reads the file of `--jwks-file`. Errors do not include the path. */
export function readKeySetFile(path: string): object {
  return parseKeySet(withRemedy(() => readTextFile(path, settingsBytesMax)));
}

/** Checks the shape of a key set, and keeps a private key from being sent. The node checks the keys. */
export function parseKeySet(text: string): object {
  return withRemedy(() => {
    const value = parseJson(text);
    if (Array.isArray(value)) throw new Error('it is a list: write it as {"keys": LIST}');
    const set = settingsIn(value, 'a JSON object');
    const problem = problemOf(set, text);
    if (problem !== null) throw new Error(problem);
    return set;
  });
}

function withRemedy<Result>(read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    throw new Error(`${(error as Error).message}. ${remedy}`, { cause: error });
  }
}

function problemOf(set: Readonly<Record<string, unknown>>, text: string): string | null {
  const { keys, jwks_uri: keysUrl } = set;
  if ([set, keys].flat().some(isSecretKey))
    return 'it has a private or symmetric key, which must stay with the provider';
  if (Array.isArray(keys)) return null;
  if ('kty' in set) return 'it is a single key: write it as {"keys": [KEY]}';
  if (typeof keysUrl === 'string') return `it is a discovery document, whose jwks_uri is ${visible(keysUrl)}`;
  return text.includes('-----BEGIN ') ? 'it has keys or certificates in PEM format' : 'it has no list "keys"';
}

function isSecretKey(key: unknown): boolean {
  return typeof key === 'object' && key !== null && 'kty' in key && ('d' in key || 'k' in key);
}
