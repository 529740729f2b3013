import type { JSX } from 'preact';

const nodes = [
  ['leads', 'leader'],
  ['follows', 'follower'],
  ['down', 'node down'],
  ['unknown', 'unknown'],
] as const;

const links = [
  ['up', 'link up'],
  ['indirect', 'relayed'],
  ['down', 'link down'],
  ['cut', 'injected fault'],
] as const;

/** Uses the map's own classes, so that the two cannot differ. */
export function Legend({ hasLinks }: { readonly hasLinks: boolean }): JSX.Element {
  return (
    <>
      <ul class="map-legend hint" aria-label="Legend of nodes">
        {nodes.map(([kind, text]) => (
          <li key={text}>
            <svg width="18" height="18" aria-hidden="true" class={`node ${kind}`}>
              <circle cx="9" cy="9" r="7" />
            </svg>
            {text}
          </li>
        ))}
      </ul>
      {hasLinks && (
        <ul class="map-legend hint" aria-label="Legend of links">
          {links.map(([kind, text]) => (
            <li key={text}>
              <svg width="24" height="18" aria-hidden="true" class={`way ${kind}`}>
                <line x1="0" y1="9" x2="24" y2="9" />
              </svg>
              {text}
            </li>
          ))}
        </ul>
      )}
    </>
  );
}
