// Phase is what a viewer is to be told. Whether the video is paused is the video's own matter.
import type { Barrier } from "./pass.ts";

export type Phase =
  | "connecting"
  | "waiting"
  | "playing"
  | "buffering"
  | "interrupted"
  | "unreachable"
  | "ended"
  | "offered" // the live that was seen here has ended, and its replay can be begun
  | "gone"
  | "missing" // the video exists, but its media cannot be reached
  | "unsupported"
  | "full"
  | Barrier;
