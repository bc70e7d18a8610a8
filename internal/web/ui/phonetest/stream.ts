// Plays a built-in clip through Media Source Extensions, as live streams are played.
import { mediaSource } from "../languages/support.ts";
import { loadClip } from "../pocket/clip.ts";

const timeout = 20_000; // ms

/**
 * Downloads a clip from the server and plays it to its end. It returns how the clip was played, and
 * rejects with the cause of a failure.
 */
export async function playClip(element: HTMLMediaElement, path: string, type: string): Promise<string> {
  const clip = await loadClip(path, { cache: "no-store", signal: AbortSignal.timeout(timeout) });
  const data = new Uint8Array(await clip.arrayBuffer());
  const source = mediaSource && new mediaSource();
  URL.revokeObjectURL(element.src);
  // compat: HTMLMediaElement.disableRemotePlayback matters only to ManagedMediaSource
  element.disableRemotePlayback = true;
  element.src = URL.createObjectURL(source ?? clip);
  await new Promise((resolve, reject) => {
    setTimeout(() => reject(new Error(`playback stopped at ${element.currentTime.toFixed(1)} s`)), timeout);
    element.onended = resolve;
    element.onerror = () => reject(new Error(`media error ${element.error?.code}: ${element.error?.message}`));
    if (source) append(source, type, data).catch(reject);
    element.play().catch(reject);
  });
  return `${mediaSource?.name ?? "file"}, ${type}`;
}

async function append(source: MediaSource, type: string, data: BufferSource): Promise<void> {
  await nextEvent(source, "sourceopen");
  const buffer = source.addSourceBuffer(type);
  buffer.appendBuffer(data);
  await nextEvent(buffer, "updateend");
  source.endOfStream();
}

export function nextEvent(target: EventTarget, type: string): Promise<Event> {
  return new Promise((resolve) => target.addEventListener(type, resolve, { once: true }));
}
