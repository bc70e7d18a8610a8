// Loads the clips that are part of the bundle.

/** Downloads a clip whole, because Safari plays a URL only with range requests, which assets lack. */
export async function loadClip(path: string, init?: RequestInit): Promise<Blob> {
  const response = await fetch(new URL(path, import.meta.url), init);
  if (!response.ok) throw new Error(`HTTP ${response.status}`);
  return response.blob();
}
