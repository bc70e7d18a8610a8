// Builds the "Config Override" JSON with which OBS sends multitrack video to a custom RTMP server.
// The format is GoLiveApi::Config in OBS's frontend/utility/models/multitrack-video.hpp.

/** OBS's H.264 encoders by ID, with the settings that turn off B-frames, which WebRTC cannot play. */
export const encoders = {
  // Keyframes at scene changes would differ between the tracks. OBS prevents them for NVENC, but not for x264.
  obs_x264: { name: "x264", settings: { preset: "veryfast", tune: "zerolatency", x264opts: "scenecut=0" } },
  obs_nvenc_h264_tex: { name: "NVIDIA NVENC", settings: { bf: 0 } },
  h264_texture_amf: { name: "AMD (Windows)", settings: { bf: 0 } },
  obs_qsv11_v2: { name: "Intel Quick Sync", settings: { bframes: 0 } },
  "com.apple.videotoolbox.videoencoder.ave.avc": { name: "Apple silicon", settings: { bframes: false } },
};

export type Encoder = keyof typeof encoders;

// Bit rates are in kbit/s. Widths are multiples of 4, like those of OBS's own output.
const sizes = {
  1080: { width: 1920, bitrate: 4500 },
  720: { width: 1280, bitrate: 2500 },
  480: { width: 852, bitrate: 1200 },
  360: { width: 640, bitrate: 700 },
  240: { width: 428, bitrate: 350 },
};
const audioBitRate = 128;

export type Heights = readonly (keyof typeof sizes)[];

/** The first track is the main rendition, so each set starts with its largest size. */
export const qualitySets = [
  [720, 360],
  [720, 480, 240],
  [1080, 480],
  [1080, 720, 360],
  [480, 240],
] as const satisfies Heights[];

/** Returns the bit rate of all tracks together, in kbit/s. */
export function totalBitRate(heights: Heights): number {
  return heights.reduce((sum, height) => sum + sizes[height].bitrate, audioBitRate);
}

/**
 * The result has no server or key, because OBS takes those from its stream settings. It has no "meta"
 * either, whose ID OBS would append to the key.
 */
export function configOverride(encoder: Encoder, heights: Heights): string {
  const config = {
    encoder_configurations: heights.map((height) => ({
      type: encoder,
      width: sizes[height].width,
      height,
      framerate: { numerator: 30, denominator: 1 },
      canvas_index: 0,
      settings: { rate_control: "CBR", bitrate: sizes[height].bitrate, keyint_sec: 2, ...encoders[encoder].settings },
    })),
    audio_configurations: { live: [{ codec: "aac", track_id: 0, channels: 2, settings: { bitrate: audioBitRate } }] },
  };
  return JSON.stringify(config, null, 2);
}
