// The parts of the studio that load after its title, status and source are on the screen.
import { Basics } from "./basics.ts";
import type { Dock } from "./dock.ts";
import { HallAdvice } from "./hall.ts";
import { Health } from "./health.ts";
import { showInternet } from "./internet.ts";
import type { Change } from "./poll.ts";
import { Promises } from "./promises.ts";
import { Settings } from "./settings.ts";
import { Sharing } from "./sharing.ts";
import { isOpen } from "./status.ts";
import { StudioTab } from "./studio-tab.ts";
import { Summary } from "./summary.ts";
import { Tiles } from "./tiles.ts";

export class Details {
  readonly summary = new Summary();
  private readonly sharing = new Sharing();
  private readonly promises: Promises;
  private readonly health: Health;
  private readonly tab: StudioTab;
  private readonly hall: HallAdvice;
  private readonly tiles: Tiles;
  private readonly basics: Basics;
  private readonly settings: Settings;

  /**
   * @param refresh reloads the studio's data
   * @param redraw shows the last data again
   */
  constructor(ref: string, admin: boolean, dock: Dock, refresh: () => Promise<unknown>, redraw: () => void) {
    this.promises = new Promises(ref, dock, redraw);
    this.health = new Health(this.promises.problems);
    this.tab = new StudioTab(ref, this.promises);
    this.hall = new HallAdvice(ref);
    this.tiles = new Tiles(admin);
    this.basics = new Basics(() => refresh().then(() => this.sharing.refresh()));
    this.settings = new Settings(ref, refresh);
  }

  show(change: Change, radio: boolean, after: boolean): void {
    const { studio } = change;
    this.promises.show(studio, after);
    this.tab.show(change);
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
