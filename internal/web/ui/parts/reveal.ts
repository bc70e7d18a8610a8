/** Opens every collapsed section around an element, and the element if it is one. */
export function reveal(element: Element): void {
  for (let parent: Element | null = element; parent; parent = parent.parentElement) {
    if (parent instanceof HTMLDetailsElement) parent.open = true;
  }
}
