// Keeps a page running on a locked phone while its listener waits for audio.
import { showPlaying } from "./lockscreen.ts";
import { onResumable, playOrRetry, unlockOnTap } from "./permission.ts";
import { inaudibleTone } from "./tone.ts";

/**
 * KeepAlive loops an inaudible tone. Without audio, Android freezes a hidden page after a minute and
 * iOS after 10 s. The tone also brings up Android's media controls, which WebRTC audio does not.
 */
export class KeepAlive {
  private readonly audio = new Audio();
  private on = false;

  constructor() {
    this.audio.loop = true;
    unlockOnTap(this.audio);
    onResumable(() => this.resume());
  }

  set(on: boolean): void {
    if (on === this.on) return;
    this.on = on;
    if (on) this.resume();
    else this.audio.pause();
    showPlaying(on);
  }

  private resume(): void {
    if (!this.on || !this.audio.paused) return;
    this.audio.src ||= URL.createObjectURL(inaudibleTone());
    playOrRetry(this.audio, () => this.resume());
  }
}
