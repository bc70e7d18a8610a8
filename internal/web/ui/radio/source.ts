// Plays /listen in the media element itself.
import { NativeSource } from "../player/transports/native.ts";
import type { Open } from "../player/transports/transport.ts";
import { listenUrl } from "./listen.ts";

export const openListen: Open = ({ player: { video, servers }, live, mode }, listener) => {
  const url = listenUrl(live);
  url.searchParams.set("heartbeat", "1"); // the page already reports this listener
  return new NativeSource(video, servers.url(url.href), mode, {
    ...listener,
    trouble: (trouble, detail) => (video.currentTime > 0 ? listener.trouble(trouble, detail) : listener.failed(detail)),
  });
};
