/* Files with the structure that age and SOPS write, for tests that never decrypt them. */

export const ageFile: string = `-----BEGIN AGE ENCRYPTED FILE-----
YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSA4QWtRcGdSUFhUOEYvYjNM
VGZBcXU5K2poQk1BZzNtdG9sYW16M0hUWFhFCjlwOHJTQlVmMEpPaXA0aWxnSmph
b0hvbG95VExZSEdUamlFNWxJSjVhN1EKLS0tIG9YaXhrQnZhT0QvdFBkSXRuMkU4
VWRsWjdoNVpFM0t1VnpqSkpHK2FlWkUKeJP9uAoDqXazlOQZBU6qtcXYgCEF5G2q
rx9dKUtEO5Cwz+ry9HygUw==
-----END AGE ENCRYPTED FILE-----
`;

/** Matches any part of these files that is ciphertext. */
export const ciphertextPattern: RegExp = /ENC\[|AGE ENCRYPTED|YWdlLWVuY3J5cHRpb24/;

/** JSON, which is also valid under a name that ends with `.sops.yaml`. Another `data` gives another ciphertext of the same fields. */
export function sopsFile(fields: readonly string[], recipients: readonly string[], data = 'AAAA'): string {
  const value = `ENC[AES256_GCM,data:${data},iv:AAAA,tag:AAAA,type:str]`;
  const sops = { age: recipients.map((recipient) => ({ recipient, enc: ageFile })), mac: value };
  return JSON.stringify({ ...Object.fromEntries(fields.map((field) => [field, value])), sops }, null, 2);
}
