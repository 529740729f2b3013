/* Files with the structure that age and SOPS write, for tests that run neither program. No key decrypts them. */

export const encryptedValue = 'ENC[AES256_GCM,data:c2VjcmV0,iv:aXY=,tag:dGFn,type:str]';
export const encryptedComment: string = encryptedValue.replace('type:str', 'type:comment');

const x25519Stanza = `-> X25519 ${'A'.repeat(43)}\n${'B'.repeat(43)}\n`;

/** The payload of an empty plaintext has 32 bytes. */
export function ageSample({ stanzas = x25519Stanza, payloadBytes = 40 } = {}): Buffer {
  const header = `age-encryption.org/v1\n${stanzas}--- ${'C'.repeat(43)}\n`;
  return Buffer.concat([Buffer.from(header), Buffer.alloc(payloadBytes, 0xfe)]);
}

export function armoredSample(binary: Buffer = ageSample()): string {
  const lines = binary.toString('base64').replaceAll(/.{1,64}/g, '$&\n');
  return `-----BEGIN AGE ENCRYPTED FILE-----\n${lines}-----END AGE ENCRYPTED FILE-----\n`;
}

/** `data` is the text of the fields, and `rule` is the line of the metadata that says which of them are encrypted. */
export function sopsYamlSample(
  data = `password: ${encryptedValue}\n`,
  rule = 'unencrypted_suffix: _unencrypted',
): string {
  const metadata = [
    'age:',
    '    - recipient: age1one',
    '      enc: key',
    `mac: ${encryptedValue}`,
    rule,
    'version: 3.13.1',
  ];
  return `${data}sops:\n${metadata.map((line) => `    ${line}\n`).join('')}`;
}

export function sopsJsonSample(data: object = { data: encryptedValue }, metadata: object = {}): string {
  const sops = { age: [{ recipient: 'age1one', enc: 'key' }], mac: encryptedValue, version: '3.13.1', ...metadata };
  return JSON.stringify({ ...data, sops }, null, '\t');
}

const flatMetadata = ['age__list_0__map_enc=key', 'age__list_0__map_recipient=age1one', `mac=${encryptedValue}`];

export function sopsDotenvSample(data = `PASSWORD=${encryptedValue}\n`): string {
  return data + flatMetadata.map((line) => `sops_${line}\n`).join('');
}

export function sopsIniSample(data = `[db]\npassword = ${encryptedValue}\n`): string {
  return `${data}[sops]\n${flatMetadata.map((line) => `${line.replace('=key', '="""a\nb\n"""')}\n`).join('')}`;
}
