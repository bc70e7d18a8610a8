// The player's transport for shared replays. It downloads p2p-media-loader only when selected.
import type { Transport } from "../player/transports/transport.ts";

export const sharedReplay: Transport = {
  name: "swarm",
  supports: ({ player, live, mode }) =>
    mode.kind === "replay" &&
    player.sharing.wanted(live) &&
    ("MediaSource" in window || "ManagedMediaSource" in window),
  async load({ live: { swarm } }) {
    const [{ HlsSource }, { ReplaySwarm }] = await Promise.all([import("../player/hls/hls.ts"), import("./replay.ts")]);
    if (!swarm || !HlsSource.supported) return undefined;
    return ({ player, url, mode }, listener) => {
      const peers = new ReplaySwarm(swarm, player, listener);
      return new HlsSource(player.video, url, mode, listener, player.wish(), player.servers, peers);
    };
  },
};
