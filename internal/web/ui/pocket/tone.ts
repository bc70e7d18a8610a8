// A tone that browsers count as audio, but that is too low and too quiet to hear.

const sampleRate = 8000; // Hz
const frequency = 20; // Hz
/** This is -54 dBFS. Chromium treats digital silence as no audio. */
const amplitude = 65;
/** Android shows no media controls for a clip of 5 s or less. */
const seconds = 10;
const headerSize = 44;

/** Returns a 16-bit mono WAV file that loops without a click. */
export function inaudibleTone(): Blob {
  const samples = sampleRate * seconds;
  const file = new Uint8Array(headerSize + 2 * samples);
  file.set(new TextEncoder().encode("RIFF....WAVEfmt ....................data"));
  const view = new DataView(file.buffer);
  view.setUint32(4, file.length - 8, true);
  view.setUint32(16, 16, true); // size of the format chunk
  view.setUint16(20, 1, true); // PCM
  view.setUint16(22, 1, true); // channels
  view.setUint32(24, sampleRate, true);
  view.setUint32(28, 2 * sampleRate, true); // bytes per second
  view.setUint16(32, 2, true); // bytes per sample
  view.setUint16(34, 16, true); // bits per sample
  view.setUint32(40, 2 * samples, true);
  for (let i = 0; i < samples; i++) {
    const sample = amplitude * Math.sin((2 * Math.PI * frequency * i) / sampleRate);
    view.setInt16(headerSize + 2 * i, Math.round(sample), true);
  }
  return new Blob([file], { type: "audio/wav" });
}
