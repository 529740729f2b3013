import type { JSX } from 'preact';
import { takeToken } from '../io/access.ts';
import { fieldOf } from './field.ts';

/** Prompts for a token when access rules are enabled. */
export function TokenForm(): JSX.Element {
  return (
    <section class="card" aria-labelledby="token">
      <h1 id="token">Authentication required</h1>
      <p>Enter an access token. It is stored in this browser tab and sent only to the nodes of this cluster.</p>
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
        <button type="submit" class="main">
          Sign in
        </button>
      </form>
    </section>
  );
}
