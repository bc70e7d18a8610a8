// Creates a player's Mesh, and holds one that is being filled until the player takes it.
import type { Live } from "../api/lives.ts";
import type { PlayerContext } from "../player/transports/transport.ts";
import { Mesh } from "./loader.ts";

/** A filled Mesh leaves its swarm if the player has not taken it after this long. In ms. */
const takeTimeout = 5000;

const prefilled = new WeakMap<PlayerContext, { mesh: Mesh; ready: Promise<void> }>();

function newMesh({ video, sharing, servers }: PlayerContext, live: Live): Mesh {
  return new Mesh(live.mesh?.url ?? "", video, sharing.traffic, servers);
}

/** Resolves when the Mesh that takeMesh returns next can start to play without the node's help. */
export function prefill(player: PlayerContext, live: Live): Promise<void> {
  const started = prefilled.get(player);
  if (started) return started.ready;
  const mesh = newMesh(player, live);
  const base = new URL(player.servers.url(live.lowLatencyUrl), location.href);
  const rendition = player.audioOnly && live.audioUrl ? "audio" : "main";
  const ready = mesh.prefill(new URL(`${rendition}.m3u8`, base).href);
  prefilled.set(player, { mesh, ready });
  const abandon = () => {
    if (prefilled.get(player)?.mesh !== mesh) return;
    prefilled.delete(player);
    mesh.close();
  };
  void ready.then(() => setTimeout(abandon, takeTimeout));
  return ready;
}

/** Returns the Mesh that prefill has prepared, or a new one. The caller must close it. */
export function takeMesh(player: PlayerContext, live: Live): Mesh {
  const mesh = prefilled.get(player)?.mesh ?? newMesh(player, live);
  prefilled.delete(player);
  return mesh;
}
