// Lock-screen and headset controls (Media Session API).
import type { Player } from "../player/player.ts";

/** In s. */
const seekStep = 15;

export function showOnLockScreen(title: string, artist: string, image?: string): void {
  if (!("mediaSession" in navigator)) return;
  const artwork = image ? [{ src: new URL(image, location.href).href }] : [];
  const shown = navigator.mediaSession.metadata;
  // Replacing equal metadata makes phones download the artwork again.
  if (shown?.title === title && shown.artist === artist && shown.artwork[0]?.src === artwork[0]?.src) return;
  navigator.mediaSession.metadata = new MediaMetadata({ title, artist, artwork });
}

/** Shows a live stream as playing, without the position of whichever element the browser has picked. */
export function showPlaying(playing: boolean): void {
  if (!("mediaSession" in navigator)) return;
  navigator.mediaSession.playbackState = playing ? "playing" : "none";
  try {
    navigator.mediaSession.setPositionState(playing ? { duration: Infinity } : undefined);
  } catch {
    // Older browsers accept only a finite duration.
  }
}

export function handleActions(handlers: Partial<Record<MediaSessionAction, MediaSessionActionHandler | null>>): void {
  if (!("mediaSession" in navigator)) return;
  for (const [action, handler] of Object.entries(handlers)) {
    try {
      navigator.mediaSession.setActionHandler(action as MediaSessionAction, handler);
    } catch {
      // This browser does not know the action.
    }
  }
}

export function handleMediaKeys(player: Player): void {
  const { video } = player;
  const seek = (to: (details: MediaSessionActionDetails) => number): MediaSessionActionHandler | null =>
    player.replaying
      ? (details) => {
          video.currentTime = to(details);
        }
      : null;
  // While the player waits for a stream, its element has no event that would report the change.
  const play = () => {
    void player.play();
    player.changed();
  };
  const pause = () => {
    player.pause();
    player.changed();
  };
  handleActions({
    play,
    pause,
    stop: pause,
    seekbackward: seek(({ seekOffset }) => video.currentTime - (seekOffset ?? seekStep)),
    seekforward: seek(({ seekOffset }) => video.currentTime + (seekOffset ?? seekStep)),
    seekto: seek(({ seekTime }) => seekTime ?? video.currentTime),
  });
}
