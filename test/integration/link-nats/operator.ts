import { nkeys } from '@nats-io/transport-node';

type KeyPair = ReturnType<typeof nkeys.createUser>;

export const seedOf = (pair: KeyPair): string => Buffer.from(pair.getSeed()).toString();

/** Returns the settings of a server that trusts a new operator, and the credentials file of a user, as `nsc` writes them. */
export function createOperator(): { readonly config: string; readonly credentials: string } {
  const [operator, system, account] = [nkeys.createOperator(), nkeys.createAccount(), nkeys.createAccount()];
  const user = nkeys.createUser();
  const unlimited = { subs: -1, data: -1, payload: -1 };
  const limits = { ...unlimited, conn: -1, mem_storage: -1, disk_storage: -1, streams: -1, consumer: -1 };
  const config = `operator: ${sign(operator, operator, { type: 'operator' })}
    system_account: ${system.getPublicKey()}
    resolver: MEMORY
    resolver_preload {
      ${system.getPublicKey()}: ${sign(operator, system, { type: 'account' })}
      ${account.getPublicKey()}: ${sign(operator, account, { type: 'account', limits })}
    }`;
  const credentials = `-----BEGIN NATS USER JWT-----
${sign(account, user, { type: 'user', ...unlimited })}
------END NATS USER JWT------

-----BEGIN USER NKEY SEED-----
${seedOf(user)}
------END USER NKEY SEED------
`;
  return { config, credentials };
}

function sign(issuer: KeyPair, subject: KeyPair, nats: object): string {
  const header = { typ: 'JWT', alg: 'ed25519-nkey' };
  const claims = { iat: 1, iss: issuer.getPublicKey(), sub: subject.getPublicKey(), nats: { ...nats, version: 2 } };
  const signed = [header, claims].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  return `${signed}.${Buffer.from(issuer.sign(Buffer.from(signed))).toString('base64url')}`;
}
