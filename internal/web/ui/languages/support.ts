// What a browser needs in order to delay a language until it matches the video.

/** iPhones have only ManagedMediaSource, and before iOS 17.1 neither. */
export const mediaSource: typeof MediaSource | undefined =
  Reflect.get(globalThis, "MediaSource") ?? Reflect.get(globalThis, "ManagedMediaSource");

/** The MIME type under which the browser accepts Opus. Safari spells it with a capital. */
export const opusType = ['audio/mp4; codecs="opus"', 'audio/mp4; codecs="Opus"'].find((type) =>
  mediaSource?.isTypeSupported(type),
);
