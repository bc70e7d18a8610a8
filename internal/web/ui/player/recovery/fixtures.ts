// Situations for the recovery policy's tests.
import type { Live } from "../../api/lives.ts";
import type { Link } from "../transports/link.ts";
import type { Facts } from "./state.ts";

export const live = {
  state: "live",
  height: 720,
  heights: [360],
  audioUrl: "audio.m3u8",
  moq: { url: "/moq", webTransportUrl: "https://node/moq" },
} as Live;

export const steadyLink: Link = { webTransport: true, congested: false, roundTrip: 0.01, margin: 0 };

export const listing = (...heights: number[]) => ({ heights, choose: () => undefined });

/** A viewer who plays from a lone node over WebSocket. */
export const playing: Facts = {
  now: 100,
  random: 0.5,
  live,
  phase: "playing",
  mode: "live",
  source: { way: "websocket", pushed: true, qualities: listing(720, 360) },
  played: true,
  moving: true,
  stalledSince: undefined,
  quality: 0,
  audioOnly: false,
  requested: null,
  hlsLoaded: true,
  uplink: { holdBack: 0, withheld: [], hasVideo: true, wasSlow: false },
  servers: { clustered: false, credentials: "same-origin", prefix: "" },
};
