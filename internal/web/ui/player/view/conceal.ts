// Hides the video during a break, because its last frame may be the reason for that break.
import { isOnBreak } from "../../rooms/state.ts";
import type { Player } from "../player.ts";

/** How far playback must move before another frame is certain to be shown, in s. */
const minProgress = 0.3;

interface VideoOfIPhone extends HTMLVideoElement {
  webkitDisplayingFullscreen?: boolean;
  webkitExitFullscreen?: () => void;
}

export class Concealer {
  /** The playhead at the hidden frame, or undefined while the video is shown. */
  private hiddenAt: number | undefined;

  constructor(private readonly player: Player) {}

  get isActive(): boolean {
    return this.hiddenAt !== undefined;
  }

  /** The frame stays hidden after the break, until other video has replaced it. */
  update(): void {
    const { live, phase, rewind, video } = this.player;
    const isPlaying = phase === "playing";
    const hasRewound = isPlaying && rewind.held;
    if (isOnBreak(live)) this.hiddenAt = hasRewound ? undefined : video.currentTime;
    else if (isPlaying && Math.abs(video.currentTime - (this.hiddenAt ?? 0)) > minProgress) this.hiddenAt = undefined;
    if (this.isActive) leaveNativeViews(video);
  }
}

/** The browser's own windows show the frame whatever the page's style. */
function leaveNativeViews(video: VideoOfIPhone): void {
  // compat: Document.pictureInPictureElement is undefined where there is no picture-in-picture
  if (document.pictureInPictureElement === video) document.exitPictureInPicture?.().catch(console.error);
  if (video.webkitDisplayingFullscreen) video.webkitExitFullscreen?.();
}
