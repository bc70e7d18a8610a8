// Decides the studio's view, and words the server's status. It does not touch the page.
import type { Finding, Studio } from "../api/studio.ts";
import type { Key } from "../i18n.ts";

export type View = "before" | "live" | "after";

export interface Status {
  tone: "idle" | "good" | "warning" | "error";
  key: Key;
  /** When a broadcast without a source will end. */
  until?: Date;
  /** The worst finding, which completes the text. */
  problem?: Finding;
}

/** What only the page knows. */
export interface PageState {
  reachable: boolean;
  /** The user has ended a break, and the encoder has yet to send a keyframe. */
  resuming: boolean;
  summarizing: boolean;
  /** The stream goes live by itself. */
  scheduled?: boolean;
}

export function isOpen({ state }: Studio): boolean {
  return state === "live" || state === "interrupted";
}

export function isRejected({ findings }: Studio): boolean {
  return findings?.some(({ severity, code }) => severity === "error" && code.startsWith("rejected_")) ?? false;
}

/** Returns undefined while the tracks are unknown. */
export function isAudioOnly({ live }: Studio): boolean | undefined {
  return live.videoCodec || live.audioCodec ? !live.videoCodec : undefined;
}

export function viewOf(s: Studio, summarizing: boolean): View {
  if (isOpen(s)) return "live";
  if (summarizing || s.state === "replay" || (s.state === "ended" && !s.permanent)) return "after";
  return s.rehearsalRunning ? "live" : "before";
}

/** Returns a status's level, except that "good" needs every check's result and no pause in the recording. */
export function toneOf({ level, checking, recordingPause }: NonNullable<Studio["status"]>): Status["tone"] {
  return level === "good" && (checking || recordingPause) ? "idle" : level;
}

export function statusOf(s: Studio, page: PageState): Status {
  if (!page.reachable) return { tone: "error", key: "room.status.unreachable" };
  if (s.state === "replay") return { tone: "idle", key: "next.over" };
  if (!s.status) return { tone: "idle", key: `state.${s.state}` };
  const { phase, problem, recordingPause } = s.status;
  const tone = toneOf(s.status);
  const status = (key: Key): Status => ({ tone, key, ...(problem && { problem }) });
  switch (phase) {
    case "live":
      if (recordingPause === "refusal" && !problem) return status("room.status.refusal");
      if (s.status.checking && !problem) return status("room.status.checking");
      return status(problem ? "room.status.problem" : "room.status.good");
    case "starting":
      return status("room.status.silent");
    case "unrecorded":
      return status("room.status.recording");
    case "unreachable":
      return status("room.status.cutoff");
    case "fallback":
    case "schedule":
    case "pausing":
      return status(`room.status.${phase}`);
    case "break":
      return status(s.rehearsalRunning ? "room.status.paused" : "room.status.paused.offline");
    case "rehearsal":
      return status(s.rehearsing ? "event.rehearsing" : "event.starting");
    case "interrupted": {
      if (page.resuming) return { tone: "warning", key: "event.starting" };
      if (!s.live.onBreak) return status("live.health.lost");
      const until = new Date(Date.parse(s.since ?? "") + (s.absenceTimeout ?? 0) * 1000);
      return { ...status("event.onBreak"), until };
    }
    default:
      if (viewOf(s, page.summarizing) === "after") return status("next.over");
      if (s.rehearsing && page.scheduled) return status("event.scheduled");
      return status(s.rehearsing ? "event.offline" : "event.released");
  }
}

/** Returns how long the recording can continue, in seconds, or undefined if that is unknown. */
export function diskSeconds({ recording, bitRate }: Studio): number | undefined {
  // The recording's own average includes the lower qualities, and is steadier.
  const rate =
    recording.on && !recording.rewindOnly && recording.seconds >= 10
      ? recording.bytes / recording.seconds
      : bitRate / 8;
  return recording.freeBytes === undefined || rate <= 0 ? undefined : recording.freeBytes / rate;
}

/** The server shortens a WebRTC source's user agent to its product. */
export function isFromBrowser({ encoder }: Pick<Studio, "encoder">): boolean {
  return /Chrome|Edg|Firefox|Safari/.test(encoder);
}
