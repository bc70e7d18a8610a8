// Playback events for code outside the player, such as plugins. Events are plain data without URLs
// or tokens, so they can be posted to another frame.

import type { Player } from "./player.ts";
import type { Phase } from "./session/phase.ts";

export interface PlaybackState {
  phase: Phase;
  /** Whether a live stream is playing, as opposed to a replay or an upload. */
  live: boolean;
  paused: boolean;
  muted: boolean;
  /** From 0 to 1. */
  volume: number;
  /** Seconds from the start of the video. For a live stream, it is estimated from the local clock. */
  time: number;
  /** In seconds; 0 for a live stream. */
  duration: number;
}

const mediaEvents = ["play", "pause", "seeked", "timeupdate", "ended", "volumechange"] as const;

export interface PlayerEvent extends PlaybackState {
  type: "phase" | (typeof mediaEvents)[number];
}

export function playbackState(player: Player): PlaybackState {
  const { video, live, phase, replaying } = player;
  const elapsed = live?.startedAt ? (Date.now() - Date.parse(live.startedAt)) / 1000 : 0;
  return {
    phase,
    live: !replaying,
    paused: video.paused,
    muted: video.muted,
    volume: video.volume,
    time: replaying ? video.currentTime : Math.max(0, elapsed - (player.position()?.delay ?? 0)),
    duration: replaying ? (live?.duration ?? 0) : 0,
  };
}

/** Calls listener for each event until signal is aborted. An exception in it does not reach the player. */
export function onPlayerEvent(player: Player, listener: (event: PlayerEvent) => void, signal?: AbortSignal): void {
  const emit = (type: PlayerEvent["type"]) => {
    const event = { type, ...playbackState(player) };
    queueMicrotask(() => signal?.aborted || listener(event));
  };
  for (const type of mediaEvents) player.video.addEventListener(type, () => emit(type), signal && { signal });
  let { phase } = player;
  const stop = player.onChange(() => {
    if (player.phase === phase) return;
    phase = player.phase;
    emit("phase");
  });
  signal?.addEventListener("abort", stop);
}
