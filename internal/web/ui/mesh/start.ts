// Joins a player's swarm, and holds the membership while its buffer fills, until the player takes it.
import type { Live } from "../api/lives.ts";
import type { Open, PlayerContext } from "../player/transports/transport.ts";
import { AudioFeed } from "./audio-feed.ts";
import { MeshAudioSource } from "./audio-source.ts";
import { Mesh } from "./loader.ts";

/** A filled membership leaves its swarm if the player has not taken it after this long. In ms. */
const takeTimeout = 5000;

/** Holds at most one membership for each player. */
class Prefilled<T extends { close(): void }> {
  private readonly held = new WeakMap<PlayerContext, { member: T; ready: Promise<void> }>();

  start(player: PlayerContext, join: () => { member: T; ready: Promise<void> }): Promise<void> {
    const started = this.held.get(player);
    if (started) return started.ready;
    const joined = join();
    this.held.set(player, joined);
    const abandon = () => {
      if (this.held.get(player) === joined) this.take(player)?.close();
    };
    void joined.ready.then(() => setTimeout(abandon, takeTimeout));
    return joined.ready;
  }

  take(player: PlayerContext): T | undefined {
    const member = this.held.get(player)?.member;
    this.held.delete(player);
    return member;
  }
}

const meshes = new Prefilled<Mesh>();
const feeds = new Prefilled<AudioFeed>();

function newMesh({ video, sharing, servers }: PlayerContext, live: Live): Mesh {
  return new Mesh(live.mesh?.url ?? "", video, sharing.traffic, servers);
}

function newFeed({ sharing, servers }: PlayerContext, live: Live): AudioFeed {
  return new AudioFeed(`${servers.origin.replace("http", "ws")}${live.mesh?.url}/main`, sharing.traffic);
}

/** Resolves when the Mesh that takeMesh returns next can start to play without the node's help. */
export function prefill(player: PlayerContext, live: Live): Promise<void> {
  return meshes.start(player, () => {
    const mesh = newMesh(player, live);
    const base = new URL(player.servers.url(live.lowLatencyUrl), location.href);
    const rendition = player.audioOnly && live.audioUrl ? "audio" : "main";
    return { member: mesh, ready: mesh.prefill(new URL(`${rendition}.m3u8`, base).href) };
  });
}

/** Returns the Mesh that prefill has prepared, or a new one. The caller must close it. */
export function takeMesh(player: PlayerContext, live: Live): Mesh {
  return meshes.take(player) ?? newMesh(player, live);
}

/** Is like prefill, for openAudio. */
export function prefillAudio(player: PlayerContext, live: Live): Promise<void> {
  return feeds.start(player, () => {
    const feed = newFeed(player, live);
    return { member: feed, ready: feed.ready };
  });
}

/** Plays a stream without video from the mesh. */
export const openAudio: Open = ({ player, live, url }, listener) => {
  const feed = feeds.take(player) ?? newFeed(player, live);
  const source = new MeshAudioSource(player.video, feed, listener, () => player.wish().holdBack ?? 0);
  // The server admits or refuses a viewer when it is asked for this playlist.
  fetch(url, { credentials: player.servers.credentials })
    .then((response) => response.ok || source.restart(`status ${response.status}`))
    .catch(() => source.restart("no reply"));
  return source;
};
