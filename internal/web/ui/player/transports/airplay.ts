// AirPlay needs a URL, which a MediaSource lacks. WebKit offers it if an HLS <source> follows the MediaSource's, and
// switches the element to that source when the viewer picks a receiver.
// https://webkit.org/blog/15036/how-to-use-media-source-extensions-with-airplay/

export class AirPlay {
  private readonly alternative = document.createElement("source");
  private url: string | undefined;

  /** @param switched is called when the element has begun to load the playlist itself */
  constructor(
    private readonly video: HTMLVideoElement,
    switched: (url: string) => void,
  ) {
    if (!("WebKitPlaybackTargetAvailabilityEvent" in window)) return;
    this.alternative.type = "application/vnd.apple.mpegurl";
    // Any earlier, the element could fall back to the playlist, or refuse to open a ManagedMediaSource.
    video.addEventListener("loadedmetadata", () => {
      const first = video.querySelector("source");
      if (this.active) switched(this.alternative.src);
      else if (this.url && first?.src === video.currentSrc) {
        this.alternative.src = this.url;
        first.after(this.alternative);
        video.disableRemotePlayback = false; // compat: HTMLMediaElement.disableRemotePlayback WebKit has it
      }
    });
  }

  /** Whether the element has left its MediaSource for the playlist. */
  get active(): boolean {
    return !!this.alternative.parentNode && this.video.currentSrc === this.alternative.src;
  }

  /** Sets the playlist of the source that is being opened. */
  offer(url: string): void {
    this.url = url;
  }

  /** Removes the playlist. An element that has switched to it keeps playing. */
  withdraw(): void {
    if (this.active) this.video.querySelector("source")?.remove(); // the closed MediaSource
    this.alternative.remove();
    this.url = undefined;
  }
}
