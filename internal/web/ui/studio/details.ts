// The parts of the studio that load after its title, status and source are on the screen.
import type { Studio } from "../api/studio.ts";
import { Basics } from "./basics.ts";
import { HallAdvice } from "./hall.ts";
import { Health } from "./health.ts";
import { showInternet } from "./internet.ts";
import { Settings } from "./settings.ts";
import { Sharing } from "./sharing.ts";
import { isOpen } from "./status.ts";
import { Summary } from "./summary.ts";
import { Tiles } from "./tiles.ts";

export class Details {
  readonly summary = new Summary();
  private readonly health = new Health();
  private readonly sharing = new Sharing();
  private readonly hall: HallAdvice;
  private readonly tiles: Tiles;
  private readonly basics: Basics;
  private readonly settings: Settings;

  /** @param refresh reloads the studio's data */
  constructor(ref: string, admin: boolean, refresh: () => Promise<unknown>) {
    this.hall = new HallAdvice(ref);
    this.tiles = new Tiles(admin);
    this.basics = new Basics(() => refresh().then(() => this.sharing.refresh()));
    this.settings = new Settings(ref, refresh);
  }

  show(studio: Studio, radio: boolean, after: boolean): void {
    this.summary.show(studio, after);
    this.tiles.show(studio, radio);
    showInternet(studio);
    this.hall.show(!after && !isOpen(studio));
    this.health.show(studio, radio);
    this.sharing.show(studio);
    this.basics.show(studio);
    this.settings.show(studio);
  }
}
