// The moments at which phones allow a media element to start.

/** iOS lets a script start an element only if that element was once loaded or played during a tap. */
export function unlockOnTap(element: HTMLMediaElement): void {
  const unlock = () => {
    if (element.paused) element.load();
  };
  document.addEventListener("click", unlock, { capture: true, once: true });
}

/** Calls resume whenever audio that the phone has paused or refused may start again. */
export function onResumable(resume: () => void): void {
  document.addEventListener("click", resume);
  document.addEventListener("visibilitychange", () => {
    if (!document.hidden) resume();
  });
  // On iOS, starting an unmuted video pauses the page's audio elements, but not the reverse.
  for (const type of ["play", "playing"]) document.addEventListener(type, resume, { capture: true });
}

/**
 * Starts an element, and calls retry if the start was aborted. WebKit does that when the page is hidden
 * before the audio has begun. Any other refusal needs a tap.
 */
export function playOrRetry(element: HTMLMediaElement, retry: () => void): void {
  element.play().catch((error: DOMException) => {
    if (error.name === "AbortError") setTimeout(retry, 250);
  });
}
