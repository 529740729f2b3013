import type { LoginIssuer } from '@skerry/protocol';
import type { JSX } from 'preact';
import { useContext } from 'preact/hooks';
import { signOut, takeToken } from '../io/access.ts';
import { drafts, expectReturn } from '../io/drafts.ts';
import { beginSignIn, readIssuers } from '../io/sign-in.ts';
import { useAction } from './action.ts';
import { useAsked, whyOf } from './asked.ts';
import { fieldOf } from './field.ts';
import { RightsContext } from './rights.ts';

/** Offers the cluster's identity providers, and prompts for a token. */
export function TokenForm({ problem }: { readonly problem: string | null }): JSX.Element {
  const asked = useAsked(readIssuers, [], { everyMs: 5_000 });
  const issuers = asked.state === 'here' ? asked.value : [];
  const { error, run } = useAction();
  const failure = error === null ? null : `Signing in failed: ${whyOf(error)}.`;
  const signIn = (issuer: LoginIssuer): void =>
    run(() => {
      expectReturn();
      return beginSignIn(issuer);
    });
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
          expectReturn();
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
export function SignedInAs(): JSX.Element | null {
  const rights = useContext(RightsContext);
  if (typeof rights === 'string' || rights.author === null) return null;
  // The next user of this tab must not find the drafts.
  const leave = (): void => {
    if (Object.keys(drafts.value).length > 0 && !confirm('Sign out, and discard your unsaved text?')) return;
    drafts.set({});
    void signOut();
  };
  return (
    <span class="who">
      <span>
        <span class="unseen">Signed in as </span>
        {rights.author}
      </span>
      <button type="button" onClick={leave}>
        Sign out
      </button>
    </span>
  );
}
