import { type RefObject } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';

/** Tracks an element's width in CSS pixels. The width is `first` until it has been measured. */
export function useWidth<E extends HTMLElement>(first: number): readonly [RefObject<E | null>, number] {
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
