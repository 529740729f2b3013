import type { LoginIssuer } from '@skerry/protocol';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { signOut, takeToken } from '../io/access.ts';
import type { Nodes } from '../io/nodes.ts';
import { beginSignIn, readIssuers } from '../io/sign-in.ts';
import { useAsked, whyOf } from './asked.ts';
import { fieldOf } from './field.ts';

/** Offers the cluster's identity providers, and prompts for a token. */
export function TokenForm({ problem }: { readonly problem: string | null }): JSX.Element {
  const asked = useAsked(readIssuers, [], { everyMs: 5_000 });
  const issuers = asked.state === 'here' ? asked.value : [];
  const [failure, setFailure] = useState<string | null>(null);
  const signIn = (issuer: LoginIssuer): void =>
    void beginSignIn(issuer).catch((error: unknown) => setFailure(`Signing in failed: ${whyOf(error)}.`));
  return (
    <section class="card" aria-labelledby="token">
      <h1 id="token">Authentication required</h1>
      {(failure ?? problem) !== null && (
        <p class="wrong" role="alert">
          {failure ?? problem}
        </p>
      )}
      {issuers.length > 0 && (
        <p class="buttons">
          {issuers.map((issuer) => (
            <button key={issuer.name} type="button" class="main" onClick={() => signIn(issuer)}>
              Sign in with {issuer.name}
            </button>
          ))}
        </p>
      )}
      <p>
        {issuers.length > 0 ? 'Or enter' : 'Enter'} an access token. It is stored in this browser tab and sent only to
        the nodes of this cluster.
      </p>
      <form
        class="buttons"
        onSubmit={(event) => {
          event.preventDefault();
          takeToken(fieldOf(event.currentTarget, 'token').trim());
        }}
      >
        <label>
          Access token <input name="token" type="password" required autocomplete="off" />
        </label>
        <button type="submit" class={issuers.length > 0 ? undefined : 'main'}>
          {issuers.length > 0 ? 'Use token' : 'Sign in'}
        </button>
      </form>
    </section>
  );
}

/** Shows who is signed in; nothing while access control is off. */
export function SignedInAs({ nodes }: { readonly nodes: Nodes }): JSX.Element | null {
  const read = (): Promise<{ readonly author: string | null }> => nodes.readClientApi('v1/access/self');
  const self = useAsked(read, [], { everyMs: 60_000 });
  if (self.state !== 'here' || self.value.author === null) return null;
  return (
    <span class="who">
      <span>
        <span class="unseen">Signed in as </span>
        {self.value.author}
      </span>
      <button type="button" onClick={() => void signOut()}>
        Sign out
      </button>
    </span>
  );
}
