// NativeSource plays HLS where only the browser itself can: older iPhones, and WebKit without MediaSource. The browser
// keeps its distance to the live edge to itself and steers it alone. It also plays other instances' videos that are one file.
import type { Mode, Position, Source, SourceListener } from "./source.ts";

export class NativeSource implements Source {
  readonly way = "native";
  private readonly ended = new AbortController();

  static supported(video: HTMLVideoElement): boolean {
    return video.canPlayType("application/vnd.apple.mpegurl") !== "";
  }

  constructor(
    private readonly video: HTMLVideoElement,
    private readonly url: string,
    private readonly mode: Mode,
    listener: SourceListener,
    /** The element already plays the URL. */
    loaded = false,
  ) {
    const { signal } = this.ended;
    video.addEventListener(
      "error",
      () => {
        const code = video.error?.code;
        listener.trouble(code === MediaError.MEDIA_ERR_DECODE ? "media" : "network", `media error ${code}`);
      },
      { signal },
    );
    if (mode.kind === "replay") video.addEventListener("loadedmetadata", () => (video.currentTime = mode.start), { signal });
    if (!loaded) this.mend();
  }

  position(): Position | undefined {
    return undefined;
  }

  reach(): number | undefined {
    return undefined;
  }

  suspend(): void {
    // A paused element stops loading by itself.
  }

  resume(): void {
    if (this.video.error) this.mend();
  }

  mend(): void {
    if (this.mode.kind === "replay" && this.video.currentTime > 0) this.mode.start = this.video.currentTime;
    this.video.src = this.url;
    this.video.load();
  }

  close(): void {
    this.ended.abort();
    this.video.removeAttribute("src");
    this.video.load();
  }
}
