// The configuration of the stand-in applications: a greeting, a SOPS file and an age file.
import type { Machine } from './machine.ts';

export const secrets = { 'db.yaml': 'password: hunter2\n', 'tls.key': 'private key\n' } as const;

/** Writes the directory `config`, and the identity `age.key` that decrypts it. */
export async function createConfig(machine: Machine, files: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, content] of Object.entries(files)) machine.write(`config/${name}`, content);
  for (const [name, content] of Object.entries(secrets)) machine.write(name, content);
  await machine.run(`[ -e age.key ] || age-keygen -o age.key
    recipient=$(age-keygen -y age.key)
    sops encrypt --age $recipient db.yaml > config/db.sops.yaml
    age --recipient $recipient tls.key > config/tls.key.age`);
}

/** The commands that print a token for the agents of a prefix. */
export function agentToken(prefix: string): string {
  return `skerry access role set agent --allow read,watch,report:${prefix} > /dev/null; skerry access token create agent --role agent`;
}
