import { isBroken, ledBy, type LinkView, type NodeView, type RegionView } from '@skerry/diagnosis';
import type { JSX, RefObject } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { numberText } from '../../model/text.ts';
import { linkStates } from './links.tsx';

interface Point {
  readonly x: number;
  readonly y: number;
}

const islandRadius = 44;
const heightOf = (width: number, count: number): number => (count < 3 ? 150 : width < 480 ? 290 : 270);

/** Draws each region as a circle with its nodes, and each link as a line. The tables contain the same information. */
export function Chart({
  regions,
  links,
}: {
  readonly regions: readonly RegionView[];
  readonly links: readonly LinkView[];
}): JSX.Element {
  const [frame, width] = useWidth<HTMLDivElement>(640);
  const height = heightOf(width, regions.length);
  const places = around(regions.length, {
    middle: { x: width / 2, y: height / 2 - 2 },
    rx: Math.min(190, width / 2 - islandRadius - 14),
    ry: height / 2 - islandRadius - 26,
  });
  const placeOf = (name: string): Point =>
    places[regions.findIndex((region) => region.name === name)] ?? { x: 0, y: 0 };
  return (
    <div ref={frame} class="chart">
      <svg
        width={width}
        height={height}
        role="img"
        aria-label={`Map of ${regions.map(({ name }) => name).join(', ')}. The tables below contain the same information.`}
      >
        {links
          .filter(({ from, to }) => from < to)
          .map((link) => {
            const back = links.find(({ from, to }) => from === link.to && to === link.from) ?? link;
            return (
              <Way
                key={`${link.from} ${link.to}`}
                link={link}
                back={back}
                ends={[placeOf(link.from), placeOf(link.to)]}
              />
            );
          })}
        {regions.map((region) => (
          <Island
            key={region.name}
            region={region}
            at={placeOf(region.name)}
            isOnTop={regions.length > 2 && region === regions[0]}
          />
        ))}
      </svg>
    </div>
  );
}

interface WayProps {
  readonly link: LinkView;
  readonly back: LinkView;
  readonly ends: readonly [Point, Point];
}

function Way({ link, back, ends: [a, b] }: WayProps): JSX.Element {
  const [from, to] = between(a, b, islandRadius + 6);
  const both = [link, back];
  const worst = both.find(isBroken) ?? both.find(({ state }) => state !== 'up') ?? link;
  const text = worst.state === 'up' ? backlogText(both) : linkStates[worst.state].word;
  return (
    <g class={`way ${worst.state}`}>
      <line x1={from.x} y1={from.y} x2={to.x} y2={to.y} />
      <text x={(from.x + to.x) / 2} y={(from.y + to.y) / 2 + 4}>
        {text}
      </text>
    </g>
  );
}

function backlogText(links: readonly LinkView[]): string {
  if (links.some(({ unconfirmed }) => unconfirmed === null)) return 'up';
  const writes = links.reduce((sum, { unconfirmed }) => sum + (unconfirmed ?? 0), 0);
  return writes === 0 ? 'in sync' : `${numberText(writes)} unconfirmed`;
}

export const nodeTitles = { leads: 'leader', follows: 'follower', down: 'down', unknown: 'unknown' } as const;

export function kindOf(node: NodeView, region: RegionView): keyof typeof nodeTitles {
  if (node.presence === 'up') return ledBy(region, node.name) > 0 ? 'leads' : 'follows';
  return node.presence === 'down' ? 'down' : 'unknown';
}

interface IslandProps {
  readonly region: RegionView;
  readonly at: Point;
  /** The name goes above the circle, away from the links. */
  readonly isOnTop: boolean;
}

function Island({ region, at, isOnTop }: IslandProps): JSX.Element {
  const dots = around(region.nodes.length, { middle: at, rx: 23, ry: region.nodes.length === 3 ? 18 : 23 });
  return (
    <g class={`island ${region.state}`}>
      <circle cx={at.x} cy={at.y} r={islandRadius} />
      {region.nodes.map((node, i) => {
        const kind = kindOf(node, region);
        const { x, y } = dots[i] ?? at;
        return (
          <g key={node.name} class={`node ${kind}`}>
            <title>{`${node.name}: ${nodeTitles[kind]}`}</title>
            <circle cx={x} cy={y} r={kind === 'leads' ? 11 : 8} />
          </g>
        );
      })}
      <text x={at.x} y={isOnTop ? at.y - islandRadius - 7 : at.y + islandRadius + 17}>
        {region.name}
      </text>
    </g>
  );
}

/** Places `count` points on an ellipse, starting at the top. Two points are placed side by side. */
function around(
  count: number,
  { middle, rx, ry }: { readonly middle: Point; readonly rx: number; readonly ry: number },
): Point[] {
  if (count === 1) return [middle];
  const from = count === 2 ? Math.PI : -Math.PI / 2;
  const angles = Array.from({ length: count }, (_, i) => from + (2 * Math.PI * i) / count);
  // With an odd count, no point is at the bottom, so the ellipse is stretched to fill its box.
  const lowest = count === 2 ? 1 : Math.max(...angles.map(Math.sin));
  return angles.map((angle) => ({
    x: middle.x + rx * Math.cos(angle),
    y: middle.y + ry * (((Math.sin(angle) + 1) / (lowest + 1)) * 2 - 1),
  }));
}

/** The line from `a` to `b`, shortened by `gap` at both ends. */
function between(a: Point, b: Point, gap: number): readonly [Point, Point] {
  const length = Math.hypot(b.x - a.x, b.y - a.y);
  const part = Math.min(0.5, gap / length);
  const at = (share: number): Point => ({ x: a.x + (b.x - a.x) * share, y: a.y + (b.y - a.y) * share });
  return [at(part), at(1 - part)];
}

/** Tracks an element's width in CSS pixels. The width is `first` until it has been measured. */
function useWidth<E extends HTMLElement>(first: number): readonly [RefObject<E | null>, number] {
  const element = useRef<E>(null);
  const [width, setWidth] = useState(first);
  useEffect(() => {
    if (element.current === null) return undefined;
    const observer = new ResizeObserver(([entry]) => setWidth(Math.round(entry?.contentRect.width ?? first)));
    observer.observe(element.current);
    return () => observer.disconnect();
  }, []);
  return [element, width];
}
