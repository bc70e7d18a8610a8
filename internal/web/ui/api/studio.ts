// What the owner of a live sees of it.
import { call, path } from "./call.ts";
import type { Live, Privacy, State } from "./lives.ts";
import type { Reply } from "./types.ts";

export type Severity = "info" | "warning" | "error";

export interface Finding {
  code: string;
  severity: Severity;
  since: string;
  values: Record<string, number> | null;
  /** The codec or pixel format at fault. */
  format?: string;
  /** What a check's problem is about, such as restream targets or language codes. */
  items?: string[];
  /** What it means and what to do, in English. */
  text: string;
}

export interface Sample {
  /** Unix time in ms. */
  t: number;
  /** bit/s */
  bitRate: number;
  frames: number;
}

/** How to publish or play the stream with a protocol other than RTMP. */
export interface Endpoint {
  protocol: string;
  fields: {
    name: "url" | "server" | "host" | "port" | "mount" | "user" | "password" | "key" | "token" | "streamid" | "passphrase" | "play" | "listen";
    value: string;
    secret: boolean;
  }[];
}

export interface Studio {
  live: Live;
  /** Set while the node is cut off from its cluster. */
  noQuorum?: boolean;
  rtmpUrl: string;
  rtmpUrls: string[];
  /** The other nodes that accept encoders. */
  backupServers?: { name: string; rtmpUrls: string[] }[];
  /** Absent if the response came from a node that has not been upgraded. */
  endpoints?: Endpoint[];
  streamKey: string;
  state: State;
  since: string | null;
  encoder: string;
  protocol: string;
  session: { start: string; seconds: number } | null;
  recording: { on: boolean; bytes: number; seconds: number; error: string; rewindOnly?: boolean; freeBytes?: number };
  viewers: number;
  /** Absent if the response came from a node that has not been upgraded. */
  delivery?: { hls: number; whep: number; webTransport: number; webSocket: number; mesh: number; icecast: number; rtsp: number; freezing?: number; savedBitRate: number; whepUnavailable?: "disabled" | "b_frames" | "ffmpeg" | "codec" | "full" };
  bitRate: number;
  frameRate: number;
  /** Seconds. */
  keyInterval: number;
  samples: Sample[] | null;
  findings: Finding[] | null;
  takeover: number;
  permanent: boolean;
  saveReplay: boolean;
  replayPrivacy: Privacy;
  replayFollowsStream: boolean;
  replayMorePublic: boolean;
  /** Set up by the configuration of the node: only that changes it. */
  declared: boolean;
  /** These are absent if the response came from a node that has not been upgraded. */
  status?: Reply<"getStudio">["status"];
  internet?: Reply<"getStudio">["internet"];
  fallback?: boolean;
  paused?: boolean;
  rehearsal?: boolean;
  rehearsing?: boolean;
  rehearsalRunning?: boolean;
  /** Seconds. */
  absenceTimeout?: number;
  schedules?: { startAt: string }[];
}

export function getStudio(ref: string): Promise<Studio> {
  return call("GET", path`/api/v1/shoal/studio/${ref}`);
}

export function endBroadcast(ref: string): Promise<void> {
  return call("POST", path`/api/v1/shoal/studio/${ref}/end`, { patience: 20_000 });
}

export function rotateKey(ref: string): Promise<{ streamKey: string }> {
  return call("POST", path`/api/v1/shoal/studio/${ref}/key`);
}
