import type { ComponentChildren, JSX } from 'preact';
import { route } from '../io/route.ts';
import { Store, useStore } from '../io/store.ts';
import { State } from './state.tsx';

/** The secret keys whose values the user has asked to see. Any navigation hides them again. */
const revealed = new Store<readonly string[]>([]);
route.listen(() => revealed.set([]));

interface SecretProps {
  /** The key that the children show values of. */
  readonly name: string;
  readonly isSecret: boolean;
  readonly children: ComponentChildren;
}

/** Hides the values of a secret key, and renders a button that reveals them throughout the page. */
export function Secret({ name, isSecret, children }: SecretProps): JSX.Element {
  const names = useStore(revealed);
  const isRevealed = names.includes(name);
  const toggle = (): void => revealed.set(isRevealed ? names.filter((each) => each !== name) : [...names, name]);
  return (
    <>
      {isSecret && (
        <p class="buttons">
          <button type="button" onClick={toggle}>
            {isRevealed ? 'Hide secret value' : 'Show secret value'}
          </button>
        </p>
      )}
      {(!isSecret || isRevealed) && children}
    </>
  );
}

/** Like {@link Secret}, with a badge in place of the button, for one line of a list. */
export function InlineSecret({ name, isSecret, children }: SecretProps): JSX.Element {
  const isRevealed = useStore(revealed).includes(name);
  return <>{isSecret && !isRevealed ? <State tone="quiet">hidden</State> : children}</>;
}
